// Writes the heartbeat of the location's owner while this node leads the placement group. It has a
// thread of its own, because a backup or a restore can take hours.
#pragma once

#include <atomic>
#include <chrono>
#include <optional>

#include "client/backup/location/repository.h"
#include "client/backup/schedule/backup_host.h"
#include "client/bulk/backup_threads.h"

namespace decree::bulk {

class HeartbeatSender {
 public:
  HeartbeatSender(BackupHost& host, const ScheduleOptions& options)
      : host_(host), options_(options) {}

  // A cluster that awaits a restore sends none until this call: it must first wait for the owner.
  // Any thread.
  void OnClaimed() { claimed_ = true; }
  // Sends heartbeats while the result lives. Only one may live at a time.
  [[nodiscard]] PeriodicJob Start();
  // Lets a successor begin at once. Call it after the heartbeats have ended.
  Status Release() const;
  // Then the last heartbeat may have overwritten another node's release.
  bool sent_during_shutdown() const { return sent_during_shutdown_; }

 private:
  using Clock = std::chrono::steady_clock;

  void SendIfDue();
  Status Send(std::chrono::milliseconds period);

  BackupHost& host_;
  const ScheduleOptions& options_;
  std::atomic<bool> claimed_{false};
  bool sent_during_shutdown_ = false;
  std::optional<Repository> repository_;  // kept while it works, with its connections
  Clock::time_point due_ = Clock::time_point::min();
};

}  // namespace decree::bulk
