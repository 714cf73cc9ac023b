// The placement leader's backups and pruning, as its Timetable decides. One thread uses it, and
// blocks.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <vector>

#include "client/backup/location/location_backup.h"
#include "client/backup/schedule/backup_host.h"
#include "client/backup/schedule/timetable.h"

namespace decree::bulk {

class BackupSchedule {
 public:
  BackupSchedule(BackupHost& host, const ScheduleOptions& options);

  // Does what is due, and returns how long nothing more is. A leader that is deposed meanwhile
  // finishes its backup, so that frequent elections cannot prevent all.
  std::chrono::milliseconds Step();
  void OnNotLeading() { timetable_.ListAgain(); }
  // Makes a backup now, reports it, and records it in the placement group.
  Result<LocationBackupReport> BackUp(const Repository& repository,
                                      std::chrono::milliseconds reread_limit);
  // Records a backup that holds the store as it had this ReadContentDigest.
  void Record(std::uint64_t time_ms, std::uint64_t content);
  // Runs `job` at the location, and reports its result. A store retries for minutes, or hangs, so
  // the report also has its outages meanwhile, or says so once `slow_after` has passed.
  Status Attempt(std::chrono::milliseconds slow_after,
                 const std::function<Status(const objects::Location&)>& job);
  void PruneIfDueAtStop();

 private:
  // Of this cluster's backups.
  Result<std::optional<BackupId>> NewestReadable(const Repository& repository,
                                                 const std::vector<ListedBackup>& backups) const;
  Status BackUpIfDue(const objects::Location& location);
  bool PruneAndReport(bool is_full);  // false: it has failed

  BackupHost& host_;
  const ScheduleOptions& options_;
  const std::uint64_t started_ms_;  // by the wall clock
  Timetable timetable_;
  StoreStatus store_;      // at the last Step
  bool recorded_ = false;  // the placement group knows this node's schedule
};

}  // namespace decree::bulk
