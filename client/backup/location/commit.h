// Commits a backup by storing its index. Blocks.
#pragma once

#include <string>

#include "client/backup/location/repository.h"

namespace decree::bulk {

// Returns the index's object if it may be stored: it is readable, its packs are there, it is in
// time, and its cluster still owns the location.
Result<std::string> PrepareCommit(const Repository& repository, const BackupIndex& index);
// After the object was stored. On success, every later owner finds the backup.
Status ConfirmCommit(const Repository& repository, const BackupIndex& index);

}  // namespace decree::bulk
