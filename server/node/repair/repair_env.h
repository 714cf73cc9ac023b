// What a repair needs from the worker and the node of its replica.
#pragma once

#include <functional>
#include <memory>

#include "kv/engine/disk.h"
#include "server/node/group/replica_host.h"

namespace decree::node {

// The replicas of one worker. Call it there.
class HostTable {
 public:
  // Null if it is not open. One that has closed for a failure may have no rows any more.
  virtual std::shared_ptr<ReplicaHost> FindHost(ReplicaKey key) const = 0;
  // Closes the replica and ends its read snapshots. Its repair goes on.
  virtual void CloseHost(ReplicaKey key) = 0;
  // The same, and then waits until the disk's log holds every record that the replica has queued.
  // Only after that may the log be read. `done` runs on the worker, perhaps at once.
  virtual void CloseAndFlush(store::Disk& disk, ReplicaKey key,
                             std::function<void(const Status&)> done) = 0;

 protected:
  ~HostTable() = default;
};

// Opening replicas and failing disks is up to the control plane. These may be called on any thread,
// and must not call back into the worker before they return.
class RepairListener {
 public:
  // The replica has closed, and must be reopened with `rows` in place of its own.
  virtual void OnTransferReceived(store::Disk& disk, ReplicaKey key,
                                  std::shared_ptr<store::Staging> rows) = 0;
  // A damaged replica has closed and gets no new rows now. It must be reopened with its old ones.
  virtual void OnRepairPostponed(ReplicaKey key) = 0;
  // The replica has stopped on a storage error. kBusy is temporary; any other error fails the disk.
  virtual void OnReplicaFailed(store::Disk& disk, ReplicaKey key, const Error& error) = 0;

 protected:
  ~RepairListener() = default;
};

}  // namespace decree::node
