// The placement leader's backups and pruning. The location itself says when a backup is due, so a
// new leader needs nothing from the last one. One thread uses it, and blocks.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <vector>

#include "client/backup/location/location_backup.h"
#include "client/backup/schedule/backup_host.h"

namespace decree::bulk {

class BackupSchedule {
 public:
  BackupSchedule(BackupHost& host, const ScheduleOptions& options)
      : host_(host), options_(options) {}

  // Makes a backup if one is due. Returns how long after its start to call it again. A leader that
  // is deposed meanwhile finishes its backup, so that frequent elections cannot prevent all.
  std::chrono::milliseconds Step();
  // Makes a backup now, reports it, and records it in the placement group.
  Result<LocationBackupReport> BackUp(const Repository& repository,
                                      std::chrono::milliseconds reread_limit);
  // Records a backup that holds the store as it had this ReadContentDigest.
  void Record(std::uint64_t time_ms, std::uint64_t content);
  // Runs `job` at the location, and reports its result. A store retries for minutes, or hangs, so
  // the report also has its outages meanwhile, or says so once `slow_after` has passed.
  Status Attempt(std::chrono::milliseconds slow_after,
                 const std::function<Status(const objects::Location&)>& job);

 private:
  using Clock = std::chrono::steady_clock;

  // Of this cluster's backups.
  Result<std::optional<BackupId>> NewestReadable(const Repository& repository,
                                                 const std::vector<ListedBackup>& backups) const;
  // Returns the time until the next one.
  Result<std::chrono::milliseconds> BackUpIfDue(const Repository& repository);
  void PruneIfDue(const Status& backup);

  BackupHost& host_;
  const ScheduleOptions& options_;
  bool recorded_ = false;             // the placement group knows this node's schedule
  std::optional<BackupId> own_last_;  // made by the previous Step
  Clock::time_point own_last_started_;
  Clock::time_point prune_at_ = Clock::time_point::min();
  Clock::time_point prune_after_failure_at_ = Clock::time_point::min();
  std::chrono::milliseconds retry_after_{0};
};

}  // namespace decree::bulk
