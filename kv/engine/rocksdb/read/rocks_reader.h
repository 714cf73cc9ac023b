// Rows in a directory of files, to be read and nothing else: of a backup.
#pragma once

#include <memory>
#include <span>
#include <string>

#include "kv/engine/engine.h"

namespace decree::store {

// Changes nothing in the directory. The view holds the database, and outlives its cursors.
// `files` are the names in the checkpoint that was copied there. kCorruption: RocksDB's manifest
// does not list one of their tables.
Result<std::unique_ptr<RowView>> OpenRocksReadOnly(const std::string& path,
                                                   std::span<const std::string> files = {});

}  // namespace decree::store
