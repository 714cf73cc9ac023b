// Replaces the replicas of disks that were restored from old snapshots (control/restore_guard.h),
// while this node leads the placement group. Each gets a successor with a new id on the same disk.
// A shard whose other replicas differ is left as it is. Control executor only.
#pragma once

#include <functional>
#include <map>
#include <utility>

#include "kv/base/scope.h"
#include "server/node/placement/background_check.h"
#include "server/node/placement/disk_history.h"

namespace decree::node {

class StaleReplacer {
 public:
  using Reports = std::function<const std::map<NodeId, RestoreReport>&()>;

  StaleReplacer(PlacementPort& port, const PlacementLeader& leader, BackgroundCheck& check,
                Reports reports)
      : port_(port), leader_(leader), check_(check), reports_(std::move(reports)) {}

  void Start();
  void Stop();
  void AddFindings(ReplicaFindings& findings) const;

 private:
  struct Retry {
    Instant at;
    Duration pause{};
  };

  void Tick();
  void Step(NodeId node, ReplicaKey key);
  bool HasCapacity(Incarnation disk) const;
  void CancelBlockedMove(const rebalance::MoveRecord& move);
  void Replace(ShardId shard, const ReplicaPlace& place);
  void Destroy(NodeId node, ReplicaKey key);
  std::function<void()> Begin(ShardId shard, Incarnation disk);

  PlacementPort& port_;
  const PlacementLeader& leader_;
  BackgroundCheck& check_;
  const Reports reports_;
  Scope scope_;                             // of one leadership
  std::map<ShardId, Incarnation> pending_;  // a request is in flight; for a replacement, its disk
  std::map<ReplicaKey, Retry> retries_;
};

}  // namespace decree::node
