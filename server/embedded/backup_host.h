// The node as the thread of its scheduled backups sees it. That thread may hang in a file system
// and outlive the node, so after Disconnect these calls do nothing. Thread-safe.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "client/backup/location/location_backup.h"
#include "decree/client.h"
#include "server/embedded/local_backend.h"
#include "server/net/server.h"

namespace decree {

class BackupHost {
 public:
  explicit BackupHost(net::Server& server);  // which has started

  void Disconnect();  // returns when no call uses the node any more

  ClusterId cluster() const { return cluster_; }
  bool LeadsPlacement() const;
  bool AwaitsRestore() const;
  bool NeverAdmittedClients() const;
  Status EndRestoreWait();  // blocks
  Client NewClient() const;
  void Log(LogLevel level, const std::string& line) const;

  // Changes the state that the node reports.
  void Update(const std::function<void(node::BackupState&)>& change);
  // Runs `attempt`. If that takes longer than `slow_after`, the reported error says so meanwhile: a
  // store that hangs gives its own error only after minutes.
  Status ReportIfSlow(const std::string& location, std::chrono::milliseconds slow_after,
                      const std::function<Status()>& attempt);
  // Makes a backup, and reports its time and its bytes.
  Result<bulk::LocationBackupReport> BackUp(const bulk::Repository& repository, bool take_over);

 private:
  void WithCore(const std::function<void(node::NodeCore&)>& use) const;

  net::Server& server_;  // valid only inside the gate
  const std::shared_ptr<NodeGate> gate_ = std::make_shared<NodeGate>();
  const ClusterId cluster_;
  std::mutex mutex_;
  node::BackupState state_;
};

}  // namespace decree
