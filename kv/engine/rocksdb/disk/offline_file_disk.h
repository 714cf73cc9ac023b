// The OfflineDisk of a real directory. It never opens a database for writing before it has been
// asked to change it, because RocksDB then deletes the tables that a cut manifest does not list.
#pragma once

#include <memory>
#include <string>

#include "kv/engine/offline_disk.h"
#include "kv/fs/posix_file.h"

namespace decree::store {

// kInvalidArgument: the directory holds no store. kLocked: it is in use. Damage is no error.
Result<std::unique_ptr<OfflineDisk>> OpenOfflineDisk(const std::string& path,
                                                     std::shared_ptr<Files> files = SystemFiles());

}  // namespace decree::store
