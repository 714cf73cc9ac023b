// The node as the threads of its scheduled backups see it.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "client/backup/objects/location.h"
#include "client/src/node_caller.h"
#include "decree/client.h"
#include "decree/log.h"
#include "kv/api/backup_state.h"
#include "kv/api/restore.h"

namespace decree::bulk {

inline constexpr std::chrono::milliseconds kHostTimeout{10'000};  // of each request

// Of a heartbeat or a look at one, if its period is shorter.
inline constexpr std::chrono::milliseconds kMinOwnershipTimeout{5'000};

// As in NodeOptions.
struct ScheduleOptions {
  objects::Location location;
  std::chrono::milliseconds every{0};
  std::chrono::milliseconds keep_all{0};
  std::chrono::milliseconds keep{0};
  std::chrono::milliseconds stop_timeout{0};
  bool restore_if_new = false;
  std::vector<std::string> data_directories;  // a restore downloads into the first
};

// Thread-safe. Those threads may hang in a file system and outlive the node, so after Disconnect
// the calls do nothing, or fail.
class BackupHost {
 public:
  virtual ~BackupHost() = default;

  virtual void Disconnect() = 0;  // returns when no call uses the node any more

  virtual ClusterId cluster() const = 0;
  virtual NodeId node() const = 0;
  virtual StoreStatus store() const = 0;  // as of the node's shard map
  virtual bool HasPeers() const = 0;
  virtual bool LeadsPlacement() const = 0;
  virtual bool AwaitsRestore() const = 0;
  // For good. Blocks until the requests under way have ended, or `grace` is over. A sole node
  // then acknowledges no further write.
  virtual void RefuseClients(std::chrono::milliseconds grace) = 0;

  // The node serves both while it refuses other clients.
  virtual Client NewClient() const = 0;
  virtual client::NodeCaller& calls() = 0;

  virtual void Log(LogLevel level, const std::string& line) const = 0;
  // Changes the state that the node reports.
  virtual void Update(const std::function<void(BackupState&)>& change) = 0;
};

}  // namespace decree::bulk
