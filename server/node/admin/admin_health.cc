// The one verdict on the health of shards and of the cluster.
#include <algorithm>
#include <format>
#include <map>

#include "rebalance/monitor/quorum.h"
#include "rebalance/move/move_members.h"
#include "rebalance/placement/zones.h"
#include "server/node/admin/admin_view.h"

namespace decree::node {
namespace {

// By child. A split can end between two reports, so for a moment only the parent's health is known.
const std::map<ShardId, ShardId>& ParentsOfNewShards(const AdminView& view) {
  constexpr WallMs kFirstReportsMs = 4000;
  if (view.cached_parents) return *view.cached_parents;
  std::map<ShardId, ShardId>& parents = view.cached_parents.emplace();
  for (const auto& [id, move] : view.state.moves()) {
    const bool is_new = move.finished_ms == 0 || view.now < move.finished_ms + kFirstReportsMs;
    if (move.splits() && is_new) parents[move.split->child()] = move.shard;
  }
  return parents;
}

// Of two that say they lead, one is in the former epoch.
NodeId ReportedLeader(const AdminView& view, ShardId shard) {
  NodeId leader;
  Epoch epoch;
  for (const ReplicaPlace& place : view.state.Shard(shard)->entry.replicas) {
    const ReplicaReport* report = view.leader.monitor().ReportOf(shard, place);
    if (!report || !view.leader.Alive(place.node) || !report->leader || report->epoch < epoch)
      continue;
    epoch = report->epoch;
    leader = place.node;
  }
  return leader;
}

}  // namespace

ShardHealth HealthOf(const AdminView& view, ShardId shard) {
  using rebalance::Usability;
  const std::map<ShardId, ShardId>& parents = ParentsOfNewShards(view);
  ShardId reported = shard;
  while (parents.contains(reported)) reported = parents.at(reported);
  std::size_t usable = 0;
  std::size_t usable_voters = 0;
  int running_minus_down = 0;
  for (const ReplicaPlace& place : view.state.Shard(reported)->entry.replicas) {
    const Usability usability = UsabilityOf(view.cluster(), reported, place);
    usable += usability == Usability::kUsable;
    if (!place.voter) continue;
    usable_voters += usability == Usability::kUsable;
    running_minus_down += usability == Usability::kNodeDown ? -1 : 1;
  }
  const std::size_t wanted =
      std::min<std::size_t>(view.state.settings().replicas, view.state.Members().size());
  ShardHealth health{.available = MarginOf(view.cluster(), reported) >= 0,
                     .has_voters = usable_voters >= rebalance::VotesOf(wanted),
                     .has_replicas = usable >= wanted};
  // A leader that sleeps does not notice that its followers are gone, and still says that it leads.
  if (running_minus_down <= 0) return health;
  health.leader = ReportedLeader(view, shard);
  health.led = ReportedLeader(view, reported) || view.leader.LedLately(reported);
  return health;
}

std::vector<ShardId> UnavailableShards(const AdminView& view) {
  std::vector<ShardId> shards;
  for (const rebalance::ShardRecord& shard : view.state.shards()) {
    if (!HealthOf(view, shard.id).available) shards.push_back(shard.id);
  }
  return shards;
}

ClusterCounts CountCluster(const AdminView& view) {
  ClusterCounts counts;
  counts.shards_diverged = view.findings.differing.size();
  counts.replicas_stale = view.findings.stale_replicas;
  for (const auto& [zone, shards] : rebalance::AvoidableZoneMajorities(view.state)) {
    counts.shards_zone_majority += shards.size();
  }
  counts.shards_all_shards_majority =
      rebalance::AvoidableAllShardsMajorities(view.cluster()).size();
  for (const NodeId id : view.state.Members()) {
    ++counts.nodes_total;
    counts.nodes_up += view.leader.Alive(id);
    counts.nodes_unhealthy += view.cluster().HealthOf(id).unhealthy();
  }
  int margin = MarginOf(view.cluster(), kPlacementShard);
  for (const rebalance::ShardRecord& shard : view.state.shards()) {
    const ShardHealth health = HealthOf(view, shard.id);
    counts.shards_healthy += health.led && health.available && health.has_voters &&
                             !view.findings.differing.contains(shard.id);
    const rebalance::SplitCleanup cleanup = view.leader.CleanupOf(shard.id);
    counts.shards_sweeping += cleanup.sweeping;
    counts.shards_compacting += cleanup.uncompacted_splits > 0;
    counts.shards_unavailable += !health.available;
    counts.shards_under_replicated += !health.has_voters;
    counts.shards_missing_copies += !health.has_replicas;
    counts.shards_leaderless += !health.led;
    margin = std::min(margin, MarginOf(view.cluster(), shard.id));
  }
  counts.failures_tolerated = std::max(margin, -1);
  return counts;
}

// `shards_under_replicated` compares with what the present nodes allow, not with the setting.
std::vector<std::string> FindWarnings(const AdminView& view, const ClusterCounts& counts) {
  std::vector<std::string> warnings;
  const std::size_t configured = view.state.settings().replicas;
  if (counts.nodes_total < configured) {
    const std::size_t missing = configured - counts.nodes_total;
    warnings.push_back(std::format("data has fewer replicas than configured: {} of {}; add {} {}",
                                   counts.nodes_total, configured, missing,
                                   missing == 1 ? "node" : "nodes"));
  }
  const std::size_t shards = std::max(counts.shards_missing_copies, counts.shards_under_replicated);
  if (shards > 0) {
    warnings.push_back(std::format(
        "{} of {} shards have fewer live replicas than configured; see `decree node list`", shards,
        view.state.shards().size()));
  }
  if (view.state.moves_paused()) warnings.emplace_back(rebalance::kMovesArePaused);
  return warnings;
}

}  // namespace decree::node
