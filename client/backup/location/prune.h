// Removes the expired backups of a location, and the packs that no backup needs. It is safe beside
// running backups and other prunes, and may be killed at any point (repository.h). Blocks.
#pragma once

#include <chrono>
#include <cstdint>
#include <vector>

#include "client/backup/location/repository.h"

namespace decree::bulk {

struct Retention {
  std::chrono::milliseconds keep_all = kPruneDelay;        // every backup; at least kPruneDelay
  std::chrono::milliseconds keep = std::chrono::days(30);  // each store's last of a day, in UTC
  // Time counts only up to a day after the newest backup that is a day old. A clock that jumps
  // ahead, or the first backup after a long pause, then does not expire all others at once.
  bool unattended = false;
  // Deletes what unfinished backups have stored, however young it is. They fail if they still run,
  // and the next attempt starts again. Set it after a backup has failed with kNoSpace.
  bool discard_unfinished = false;
};

struct PruneReport {
  std::uint64_t kept_backups = 0;
  std::uint64_t deleted_backups = 0;
  std::uint64_t deleted_packs = 0;
  std::uint64_t deleted_bytes = 0;
  // Kept backups that are damaged, and foreign objects among the indexes. Unless all that is wrong
  // is missing packs, no pack was deleted.
  std::vector<Error> problems;
  std::vector<BackupId> lost;  // those damaged backups, the newest first

  Status status() const;  // the first problem, and how many there are
};

// After an error of the store, a part of the work may be done.
Result<PruneReport> Prune(const Repository& repository, const Retention& retention);

}  // namespace decree::bulk
