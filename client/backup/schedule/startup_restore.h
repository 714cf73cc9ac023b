// --restore-if-new. While the cluster awaits a restore, its placement leader claims the location,
// restores the newest backup, and continues that store's backups. A successor resumes the same
// backup. One thread uses it, and blocks.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "client/backup/copy/cluster_store.h"
#include "client/backup/location/owner.h"
#include "client/backup/schedule/backup_schedule.h"

namespace decree::bulk {

class StartupRestore {
 public:
  // `on_claimed` starts the heartbeat.
  StartupRestore(BackupHost& host, const ScheduleOptions& options, BackupSchedule& schedule,
                 std::function<void()> on_claimed);

  // Success without the end of the wait: another node is to restore. kLocked: the location's owner
  // still runs. kNotFound: the location was never created.
  Status Step(const objects::Location& location);

 private:
  Status Begin(const Repository& repository, const RestoreFact& seen);
  Status Resume(const Repository& repository, const RestoreFact& seen);
  // Without a `generation`, another cluster has taken the location since the restore began.
  Status Run(const Repository& repository, const BackupIndex& index, const RestoreFact& seen,
             std::optional<std::uint64_t> generation);
  Status ContinueBackups(const Repository& repository, const BackupIndex& index);

  BackupHost& host_;
  const ScheduleOptions& options_;
  BackupSchedule& schedule_;
  const std::function<void()> on_claimed_;
  Claimant claimant_;
};

}  // namespace decree::bulk
