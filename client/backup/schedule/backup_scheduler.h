// The background threads of a node with --backup-to. While the cluster awaits a restore, they do
// what --restore-if-new asks for (startup_restore.h). Otherwise they make backups while the node
// leads (backup_schedule.h), and a last one at its stop (last_backup.h).
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <thread>

#include "client/backup/schedule/backup_host.h"
#include "decree/result.h"

namespace decree::bulk {

class BackupScheduler {
 public:
  BackupScheduler(std::unique_ptr<BackupHost> host, ScheduleOptions options);
  // Must run before the node stops. It waits at most a moment, whatever the store does.
  ~BackupScheduler();
  BackupScheduler(const BackupScheduler&) = delete;
  BackupScheduler& operator=(const BackupScheduler&) = delete;

  // With restore_if_new, waits until the node admits clients. Fails at once if the restore is
  // impossible or the node has failed, and otherwise once its attempts have failed for `timeout`;
  // zero: never.
  Status AwaitRestore(const std::function<bool()>& node_failed,
                      std::chrono::milliseconds timeout) const;
  // For a clean stop, at most once. Returns the result of MakeLastBackup, which it also logs.
  Status Finish();

 private:
  class Loop;

  const std::shared_ptr<Loop> loop_;
  std::thread thread_;
};

}  // namespace decree::bulk
