// The system's file system, for directories that backups are written to.
#pragma once

#include <memory>

#include "kv/fs/files.h"

namespace decree::store {

// Like SystemFiles, except that syncing a directory succeeds where the file system has no such
// operation, as on some network shares. Any other failure of a sync is still an error. A node's own
// data must not use it.
std::shared_ptr<Files> BackupTargetFiles();

}  // namespace decree::store
