// The placement leader's backups and pruning. The location itself says when a backup is due, so a
// new leader needs nothing from the last one. One thread uses it, and blocks.
#pragma once

#include <chrono>
#include <optional>
#include <vector>

#include "client/backup/location/repository.h"
#include "decree/node_options.h"
#include "server/embedded/backup_host.h"

namespace decree {

class BackupSchedule {
 public:
  BackupSchedule(BackupHost& host, objects::Location location, const NodeOptions& options);

  // Makes a backup if one is due. Returns how long after its start to call it again. A leader that
  // is deposed meanwhile finishes its backup, so that frequent elections cannot prevent all.
  std::chrono::milliseconds Step();

 private:
  using Clock = std::chrono::steady_clock;

  // Of this cluster's backups.
  Result<std::optional<bulk::BackupId>> NewestReadable(
      const bulk::Repository& repository, const std::vector<bulk::ListedBackup>& backups) const;
  // Returns the time until the next one.
  Result<std::chrono::milliseconds> BackUpIfDue(const bulk::Repository& repository);
  void PruneIfDue(const bulk::Repository& repository);

  BackupHost& host_;
  const objects::Location location_;
  const std::chrono::milliseconds every_;
  const std::chrono::milliseconds keep_all_;
  const std::chrono::milliseconds keep_;
  std::optional<bulk::BackupId> own_last_;  // made by the previous Step
  Clock::time_point own_last_started_;
  Clock::time_point prune_at_ = Clock::time_point::min();
  std::chrono::milliseconds retry_after_{0};
};

}  // namespace decree
