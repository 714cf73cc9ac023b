// Turns the nodes' reports into a ClusterView, and decides when a node is dead, back or drained. It
// has no clock and sends nothing.
//
// One monitor serves one leadership of the placement group, and starts with only the stored
// MonitorHistory. The caller must call Tick several times a second, propose what the monitor
// returns, and report the end of each proposal. At most one proposal about a node is in flight.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "rebalance/monitor/cluster_view.h"
#include "rebalance/monitor/health_tracker.h"
#include "rebalance/monitor/link_tracker.h"
#include "rebalance/monitor/load_tracker.h"
#include "rebalance/monitor/node_report.h"
#include "rebalance/monitor/shard_estimates.h"
#include "rebalance/monitor/split_cleanup.h"

namespace decree::rebalance {

class ClusterMonitor {
 public:
  struct Options {
    Duration report_every = 500ms;
    Duration suspect_after = 3s;
  };
  struct Proposal {
    NodeId node;  // 0: it concerns no single node
    PlacementChange change;
  };
  struct Receipt {
    std::optional<Proposal> registration;  // the node is back, or its addresses or disks changed
    const NodeReport* report = nullptr;    // as stored; null if the node is unknown
    bool replicas_changed = false;
  };

  ClusterMonitor(const Options& options, Instant now)
      : options_(options), started_(now), health_(options.report_every, now) {}

  Receipt OnReport(const PlacementState& state, NodeReport report, Instant now);
  // `time_ms` is replicated time, here and below.
  std::vector<Proposal> Tick(const PlacementState& state, Instant now, WallMs time_ms);
  void OnProposalEnded(NodeId node) { proposing_.erase(node); }
  // Adds the view's measurements to their averages, at most once a second.
  void SmoothLoads(const ClusterView& view, Instant now);
  // Whether a replica, a node's health or a disk's state has changed since the last call.
  bool TakeChanged() { return std::exchange(changed_, false); }

  // The view points to `state`.
  ClusterView View(const PlacementState& state, Instant now, WallMs time_ms) const;
  const std::map<NodeId, ReceivedReport>& reports() const { return reports_; }
  const ReplicaReport* ReportOf(ShardId shard, const ReplicaPlace& place) const;  // may be null
  // The size of the shard's largest replica on disk. None until one reports it.
  std::optional<std::uint64_t> DiskBytes(const PlacementState& state, ShardId shard) const;
  bool Alive(NodeId node, Instant now) const;   // it reported within suspect_after
  bool Silent(NodeId node, Instant now) const;  // for so long that it is called dead
  // Members that have not reported within suspect_after, or are unreachable.
  std::vector<NodeId> Suspects(const PlacementState& state, Instant now) const;
  bool Unreachable(NodeId node, Instant now) const;  // it reports, but is cut off from most nodes
  bool IsCut(NodeId from, NodeId to) const { return links_.IsCut(from, to); }
  bool IsStalled(NodeId node, Incarnation disk) const;
  const DamagedReplica* DamageOf(ShardId shard, const ReplicaPlace& place) const;  // may be null
  bool IsUnhealthy(NodeId node) const { return health_.IsUnhealthy(node); }
  bool WantsAllShards(NodeId node) const {
    return reports_.contains(node) && reports_.at(node).report.profile.all_shards;
  }
  // Until this is false, a plan could give an ephemeral node too many votes.
  bool AwaitsEphemeralMark(const PlacementState& state) const;
  // Nodes that should be up but are not alive. Nothing may be planned without them.
  std::vector<NodeId> Unheard(const PlacementState& state, Instant now) const;
  // Until this is false, the monitor would call nodes down that are not.
  bool AwaitsFirstReports(const PlacementState& state, Instant now) const;
  NodeId LeaderOf(ShardId shard, Instant now) const;  // 0: no live node says that it leads
  // The shard had a leader so recently that a normal election or cutover may still be running.
  bool LedLately(ShardId shard, Instant now) const;
  SplitCleanup CleanupOf(const PlacementState& state, ShardId shard, Instant now) const;

 private:
  Duration SilenceOf(NodeId node, Instant now) const;
  void RememberLeaders(const ReceivedReport& received);
  void AddLoads(ClusterView& view, Instant now) const;
  void AddMembers(ClusterView& view, const ShardRecord& shard,
                  const std::set<ReplicaKey>& newcomers, Instant now) const;
  void WatchDisks(const PlacementState& state, Instant now);
  void WatchUselessDisks(const PlacementState& state, Instant now, WallMs time_ms);
  void Restore(const MonitorHistory& history, Instant now, WallMs time_ms);
  MonitorHistory Save(const PlacementState& state, Instant now, WallMs time_ms) const;

  Options options_;
  Instant started_;
  std::map<NodeId, ReceivedReport> reports_;  // the last of each node, its replicas in key order
  std::map<NodeId, Instant> known_since_;
  std::map<ShardId, Instant> led_;  // by a report that is no longer in reports_
  std::set<NodeId> proposing_;
  bool changed_ = false;
  bool restored_ = false;

  HealthTracker health_;
  LinkTracker links_;
  std::map<Incarnation, Probation> high_disks_;
  std::set<Incarnation> recently_high_;           // those of them whose probation is running
  std::map<Incarnation, Instant> useless_since_;  // stalled, or on an unreachable node
  std::set<Incarnation> abandoned_disks_;
  ShardEstimates estimates_;
  LoadTracker loads_{started_};
  Instant smoothed_at_;
  bool was_idle_ = true;  // at that time
};

}  // namespace decree::rebalance
