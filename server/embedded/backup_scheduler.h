// The background thread of a node with --backup-to. It first does what --restore-if-new asks for
// (startup_restore.h), and then makes backups while the node leads (backup_schedule.h).
#pragma once

#include <chrono>
#include <memory>
#include <thread>

#include "decree/result.h"
#include "server/embedded/local_backend.h"
#include "server/net/server.h"

namespace decree {

class BackupScheduler {
 public:
  // `server` has become ready with these options. A restore needs scratch space in their first
  // directory. Null if they name no location.
  static Result<std::unique_ptr<BackupScheduler>> Start(net::Server& server,
                                                        const NodeOptions& options);

  // Must run before the server stops. It waits at most a moment, whatever the store does.
  ~BackupScheduler();
  BackupScheduler(const BackupScheduler&) = delete;
  BackupScheduler& operator=(const BackupScheduler&) = delete;

  // Waits until the node admits clients. Fails at once if the restore is impossible or the node
  // has failed, and otherwise once its attempts have failed for `timeout`; zero: never.
  Status AwaitRestore(const NodeGate& node_gate, std::chrono::milliseconds timeout) const;

 private:
  class Loop;
  explicit BackupScheduler(std::shared_ptr<Loop> loop);

  const std::shared_ptr<Loop> loop_;
  std::thread thread_;
};

}  // namespace decree
