// What the placement leader's work needs from its node. A seam for tests; PlacementDesk is the only
// product implementation. Worker 0 only.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "kv/api/command.h"
#include "kv/api/rpc.h"
#include "kv/base/executor.h"
#include "kv/base/log_sink.h"
#include "rebalance/placement/placement.h"
#include "server/node/clock/clock_monitor.h"
#include "server/node/common/node_config.h"
#include "server/node/common/node_figures.h"

namespace decree::node {

struct CheckedShard;

// What comparisons and restored disks have revealed about the replicas.
struct ReplicaFindings {
  struct Alarm {
    std::string kind;
    NodeId node;  // 0: it concerns no single node
    std::optional<ShardId> shard;
    std::string reason;
  };
  std::vector<Alarm> alarms;
  std::set<ShardId> differing;
  std::size_t stale_replicas = 0;
};

class PlacementPort {
 public:
  virtual ~PlacementPort() = default;
  virtual Executor& executor() = 0;
  virtual NodeId self() const = 0;
  // The time that a decree proposed now would bear. What decrees noted is compared with this, never
  // with a wall clock: the next leader's may be an hour off. Only while this node leads.
  virtual WallMs Time() = 0;
  // The placement group's stored clock offset, and the clocks as this node has sampled them.
  virtual std::int64_t ClockOffset() { return 0; }
  virtual ClockReport Clocks() { return {.cluster = {.from_majority = false}}; }
  virtual const NodeConfig& config() const = 0;
  // The state of the placement replica on this node; null when it has none. Look again after each
  // event: it moves when a snapshot is installed.
  virtual const rebalance::PlacementState* state() = 0;
  // Proposes a change in the placement group. Answered when it is applied, or with kNotLeader,
  // kOutcomeUnknown... when this node does not lead (any more). Never answers inside the call.
  virtual void Propose(rebalance::PlacementChange change,
                       std::function<void(CommandResult)> done) = 0;
  // One call to a node (this one too). A kMark is a kWrite of a Command{kMark} without a session to
  // the node of the shard's leader; its CommandResult.version is the slot.
  virtual void CallNode(NodeId to, RpcRequest request, RpcReply reply) = 0;
  virtual void Log(LogLevel level, std::string_view line) = 0;
  // Runs the job on a thread that is no worker. Only while there is a state.
  virtual void RunInBackground(Task job) { executor().Post(std::move(job)); }

  // The replica is closed because its disk was restored from an old snapshot.
  virtual bool IsStale(ShardId /*shard*/, const ReplicaPlace& /*place*/) { return false; }
  // As in ClusterMonitor.
  virtual bool IsStuck(ShardId /*shard*/, const ReplicaPlace& /*place*/) { return false; }
  // Its node reports, but is cut off from most others or its disk hangs. It does not lead the
  // shard.
  virtual bool IsCutOff(ShardId /*shard*/, const ReplicaPlace& /*place*/) { return false; }
  virtual std::optional<std::uint64_t> DiskBytes(ShardId /*shard*/) { return std::nullopt; }
  virtual bool WantsAllShards(NodeId /*node*/) { return false; }
  virtual void OnChecked(const CheckedShard& /*checked*/) {}  // a comparison has ended
  // A leadership transfer of the planner has succeeded.
  virtual void OnHandedOver(ShardId /*shard*/, NodeId /*from*/, const RpcResponse& /*answer*/) {}
  virtual double RequestsPerSecond(NodeId /*node*/) { return 0; }  // as it last reported
  virtual ReplicaFindings Findings() { return {}; }
  virtual BackupStatus Backup() { return {}; }
};

}  // namespace decree::node
