// The volatile side of the placement leader: who reported, who is alive, what the planner would do.
// Starts with the leadership of the placement group and forgets everything with it. Worker 0 only.
//
// It plans nothing until fresh reports from all nodes that should be up have come in since it
// leads: a new leader that knows little must not move shards.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "kv/base/scope.h"
#include "rebalance/planner/planner.h"
#include "rebalance/planner/split_planner.h"
#include "server/node/common/node_rpc.h"
#include "server/node/placement/map_reconciler.h"
#include "server/node/placement/placement_port.h"
#include "server/node/placement/split_cleanup.h"

namespace decree::node {

class PlacementLeader {
 public:
  using Heard = ReceivedReport;

  explicit PlacementLeader(PlacementPort& port) : port_(&port), reconciler_(port, heard_) {}

  void Start();
  void Stop();
  void OnReport(NodeReport report);

  bool running() const { return running_; }
  const std::map<NodeId, Heard>& heard() const { return heard_; }
  bool Alive(NodeId node) const;  // reported within suspect_after
  // Silent for so long that it is called dead; moves do not wait for it.
  bool Silent(NodeId node) const;
  // Somebody led the shard a moment ago, or may have, as this leader began only then: a switch or
  // an election that goes well ends within it.
  bool LedLately(ShardId shard) const;
  // Nodes that may hold leaders and have not reported within suspect_after.
  std::vector<NodeId> Suspects() const;
  // Nodes that should be up and have no fresh report since Start: nothing is planned without.
  std::vector<NodeId> Unheard() const;
  bool AllHeard() const { return Unheard().empty(); }
  // Whether first reports are still due: until then this leader would call nodes down that are not.
  bool AwaitsFirstReports() const;
  // An operator chose who leads the shard: for some minutes, or until another replica leads the
  // placement group, it is handed over for maintenance and drains only.
  void LeaderWasPlaced(ShardId shard);
  // Hands the leaders of a plan over that an operator approved; for a while each is tried again.
  void HandOver(const std::vector<rebalance::PlannedTransfer>& transfers);
  // Of a move that an operator asked for.
  rebalance::Turn TurnOf(MoveId move);
  NodeId LeaderOf(ShardId shard) const;  // who reported to lead it; 0: nobody that lives
  SplitCleanup CleanupOf(ShardId shard) const;
  std::vector<rebalance::PendingSplit> PendingSplits(const rebalance::ClusterView& view) const {
    return splits_.Advise(view).pending;
  }
  rebalance::ClusterView View() const;
  rebalance::Plan Plan() const;  // what the rules want now
  const Histogram& plan_times() const { return plan_times_; }
  // Why the planner could not empty the node (no disk has room...). Empty: it could. To be asked
  // when all are heard.
  std::string DrainObstacle(NodeId node) const;

 private:
  void Tick();
  void CheckLiveness();
  void CheckRegistration(const NodeReport& report);
  void RememberLeaders(const Heard& heard);
  void StartMoves();
  void StartOne(const rebalance::PlannedMove& move);
  // False: none starts, so the shards may be balanced.
  bool StartSplits(const std::vector<rebalance::StartSplit>& splits);
  void StoreSplitWaits();
  void HandLeadersOver(const rebalance::Plan& plan);
  void Transfer(const rebalance::PlannedTransfer& transfer, std::function<void(bool)> done);
  void TransferBy(const rebalance::PlannedTransfer& transfer, Instant deadline);
  void FinishDrains();
  std::string DrainTime(NodeId node) const;
  void SetState(NodeId node, rebalance::NodeState state, std::string reason);
  void NoteNewNodes();
  void ForgetRemovedNodes();
  void AddLoads(rebalance::ClusterView& view) const;
  void FollowLoads(const rebalance::ClusterView& view, Instant now);
  // Since the last report, or since this leader knows the node.
  std::optional<Duration> SilenceOf(NodeId node) const;
  bool IsPlaced(ShardId shard) const;
  bool Passed(WallMs since, Duration seen, Duration delay) const;

  PlacementPort* port_;
  bool running_ = false;
  Instant started_;
  Scope scope_;  // of one leadership
  std::map<NodeId, Heard> heard_;
  MapReconciler reconciler_;
  std::map<ShardId, Instant> led_;          // the last report of a leader that heard_ no longer has
  std::map<ShardId, Instant> placed_;       // when an operator chose who leads it
  std::map<NodeId, Instant> seen_;          // when this leader first knew of the node
  std::map<NodeId, bool> proposing_state_;  // a decree about the node is on its way
  std::size_t proposing_moves_ = 0;
  Instant planned_at_;
  // The last audit record at a plan that had nothing to do. None once a replica has changed.
  std::optional<rebalance::DecreeKey> idle_since_;
  Histogram plan_times_;
  rebalance::SplitPlanner splits_;
  Instant load_transfers_at_;
  Instant load_transfers_wanted_since_ = kNever;  // by every plan since then
  std::optional<Instant> load_uneven_since_;           // so much that copies would move for it
  // The map's version, and the numbers of active moves and draining nodes.
  using Seen = std::tuple<std::uint64_t, std::size_t, std::ptrdiff_t>;
  Seen SeenNow() const;
  Seen planned_for_;
  std::map<MoveId, rebalance::Turn> turns_;  // of those that wait
  Seen turns_for_;
  Instant turned_at_;
  Instant followed_at_;
  std::map<ShardId, double> lasting_ops_;  // a second, over some half a minute
};

// Why a replica there will not answer soon; empty: it may.
std::string WhyGone(PlacementPort& port, const PlacementLeader& leader, const ReplicaPlace& place);

struct FullDisk {
  NodeId node;
  Incarnation disk;
  std::string path;
};
// Of the nodes that are alive. This uses fields that release 0.1.0 already has: a node reports a
// full disk as completely used, and the placement leader lists such disks in the `detail` of its
// answer to each report (SpaceShortage), which that release ignores.
std::vector<FullDisk> FindFullDisks(const PlacementLeader& leader);

}  // namespace decree::node
