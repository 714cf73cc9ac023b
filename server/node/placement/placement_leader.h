// Runs rebalance::ClusterMonitor and rebalance::Scheduler while this node leads the placement
// group: gives them reports and the time, and carries their proposals and calls. Worker 0 only.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "kv/base/scope.h"
#include "rebalance/monitor/cluster_monitor.h"
#include "rebalance/scheduler/scheduler.h"
#include "server/node/common/node_rpc.h"
#include "server/node/placement/map_reconciler.h"
#include "server/node/placement/placement_port.h"

namespace decree::node {

class PlacementLeader {
 public:
  explicit PlacementLeader(PlacementPort& port) : port_(&port), reconciler_(port, heard()) {}

  void Start();
  void Stop();
  void OnReport(NodeReport report);
  bool running() const { return running_; }
  const rebalance::ClusterMonitor& monitor() const { return monitor_; }

  // ---- as in ClusterMonitor, at the present time ----
  const std::map<NodeId, ReceivedReport>& heard() const { return monitor_.reports(); }
  bool Alive(NodeId node) const { return monitor_.Alive(node, Now()); }
  bool Silent(NodeId node) const { return monitor_.Silent(node, Now()); }
  bool LedLately(ShardId shard) const { return monitor_.LedLately(shard, Now()); }
  std::vector<NodeId> Suspects() const;
  bool Unreachable(NodeId node) const { return monitor_.Unreachable(node, Now()); }
  bool IsUnhealthy(NodeId node) const { return monitor_.IsUnhealthy(node); }
  std::vector<NodeId> Unheard() const { return monitor_.Unheard(*port_->state(), Now()); }
  bool AllHeard() const { return Unheard().empty(); }
  bool AwaitsFirstReports() const {
    return running_ && monitor_.AwaitsFirstReports(*port_->state(), Now());
  }
  NodeId LeaderOf(ShardId shard) const { return monitor_.LeaderOf(shard, Now()); }
  rebalance::SplitCleanup CleanupOf(ShardId shard) const {
    return monitor_.CleanupOf(*port_->state(), shard, Now());
  }
  rebalance::ClusterView View() const;

  // ---- as in Scheduler ----
  void LeaderWasPlaced(ShardId shard) { scheduler_.OnLeaderPlaced(shard, Now()); }
  rebalance::Turn TurnOf(MoveId move);
  std::vector<rebalance::PendingSplit> PendingSplits(const rebalance::ClusterView& view) const {
    return scheduler_.PendingSplits(view);
  }
  const rebalance::Scheduler& scheduler() const { return scheduler_; }

  // Hands the leaders of a plan over that an operator approved; for a while each is tried again.
  void HandOver(const std::vector<rebalance::PlannedTransfer>& transfers);
  const Histogram& plan_times() const { return plan_times_; }
  // Why the planner could not empty the nodes (no disk has room...). Empty: it could. To be
  // asked when all are heard.
  std::string DrainObstacle(const std::set<NodeId>& nodes) const;

 private:
  Instant Now() const { return port_->executor().Now(); }
  void Tick();
  void Propose(rebalance::ClusterMonitor::Proposal proposal);
  void Schedule();
  void Transfer(const rebalance::PlannedTransfer& transfer, std::function<void(bool)> done);
  void TransferBy(const rebalance::PlannedTransfer& transfer, Instant deadline);

  PlacementPort* port_;
  bool running_ = false;
  Scope scope_;  // of one leadership
  rebalance::ClusterMonitor monitor_{{}, {}};
  rebalance::Scheduler scheduler_;
  MapReconciler reconciler_;
  Histogram plan_times_;
};

// Why a replica there will not answer soon; empty: it may.
std::string WhyGone(PlacementPort& port, const PlacementLeader& leader, const ReplicaPlace& place);

struct FullDisk {
  NodeId node;
  Incarnation disk;
  std::string path;
};
// Of the nodes that are alive. A node reports a full disk as completely used, and the placement
// leader lists such disks in the `detail` of its answer to each report. That is how protocol 7
// carries a SpaceShortage.
std::vector<FullDisk> FindFullDisks(const PlacementLeader& leader);

}  // namespace decree::node
