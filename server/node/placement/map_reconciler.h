// Compares the replicas that nodes report with the shard map, on the placement leader. It destroys
// replicas that moves left behind, and updates the map after an unsafe recovery of a shard.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <tuple>

#include "kv/base/scope.h"
#include "server/node/common/node_rpc.h"
#include "server/node/placement/placement_port.h"

namespace decree::node {

class MapReconciler {
 public:
  MapReconciler(PlacementPort& port, const std::map<NodeId, ReceivedReport>& reports)
      : port_(port), reports_(reports) {}

  // Call when a leadership begins or ends.
  void Reset();
  // `changed`: its replicas differ from those of the node's previous report.
  void OnReport(const NodeReport& report, bool changed);
  // No move may start meanwhile.
  bool updates_map() const { return !updating_.empty(); }

 private:
  // The map's version, the last audit record and the number of active moves.
  using StateVersion = std::tuple<std::uint64_t, rebalance::DecreeKey, std::size_t>;

  // These three return whether the report agrees with the map.
  bool RemoveOrphans(const NodeReport& report);
  bool FollowLogs(const NodeReport& report);
  bool AddLostChildren(const NodeReport& report);
  void FollowLog(ShardId shard, const RpcResponse& response);
  bool IsLeftoverTwin(const ReplicaReport& replica) const;
  std::optional<ReplicaPlace> FindPlace(ReplicaKey key, NodeId node) const;

  PlacementPort& port_;
  const std::map<NodeId, ReceivedReport>& reports_;
  Instant started_;
  Scope scope_;  // of one leadership
  std::set<ShardId> updating_;
  std::map<ShardId, Instant> unlisted_since_;   // children that the map lacks
  std::map<NodeId, StateVersion> agreed_with_;  // for the nodes whose last report agreed
};

}  // namespace decree::node
