// Rows in a directory of files, to be read and nothing else: of a backup.
#pragma once

#include <memory>
#include <string>

#include "kv/engine/engine.h"

namespace decree::store {

// Changes nothing in the directory. The view holds the database, and outlives its cursors.
Result<std::unique_ptr<RowView>> OpenRocksReadOnly(const std::string& path);

}  // namespace decree::store
