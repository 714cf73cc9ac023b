#pragma once

#include <memory>

#include "kv/engine/engine.h"

namespace decree::store {

// A view whose reads all fail with this error.
std::unique_ptr<RowView> NewFailedView(Error why);

}  // namespace decree::store
