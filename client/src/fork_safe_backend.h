// Keeps a child made by fork away from a backend whose threads it does not have.
#pragma once

#include <memory>

#include "decree/client_backend.h"

namespace decree::client {

// Passes calls on to `backend`. Once that is inherited, every call gets InheritedHandleError.
std::shared_ptr<ClientBackend> MakeForkSafe(std::shared_ptr<ClientBackend> backend);

}  // namespace decree::client
