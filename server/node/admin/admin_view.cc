#include "server/node/admin/admin_view.h"

#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "kv/base/hex.h"
#include "kv/base/json_numbers.h"
#include "rebalance/monitor/quorum.h"
#include "rebalance/placement/display_text.h"
#include "rebalance/placement/pending_repairs.h"

namespace decree::node {
namespace {

namespace json = boost::json;
using rebalance::DisplayText;
using rebalance::NodeState;

std::string_view StateName(const AdminView& view, const rebalance::NodeRecord& node) {
  switch (node.state) {
    case NodeState::kUp:
      if (!view.leader.Alive(node.id)) return "suspect";
      return node.maintained(view.now) ? "draining" : "up";  // it keeps its copies
    case NodeState::kDead:
      return "dead";
    case NodeState::kDraining:
      if (node.dead()) return "dead";  // what befell it says more than what was asked of it
      return view.leader.Alive(node.id) ? "draining" : "suspect";
    case NodeState::kDrained:
      return "drained";
    default:
      return "removed";
  }
}

// Index of a disk on its node: the disk id of the interface.
std::optional<std::uint32_t> DiskIndex(const rebalance::PlacementState& state,
                                       const ReplicaPlace& place) {
  const rebalance::NodeRecord* node = state.Node(place.node);
  for (std::uint32_t i = 0; node != nullptr && i < node->disks.size(); ++i) {
    if (node->disks[i].incarnation == place.disk) return i;
  }
  return std::nullopt;
}

// All reports of replicas, by key: one pass instead of a search for each of thousands of shards.
struct NodeTotals {
  std::size_t replicas = 0;
  std::size_t leaders = 0;
  std::uint64_t bytes = 0;
  double ops_per_s = 0;
};

NodeTotals TotalsOf(const AdminView& view, NodeId node) {
  NodeTotals totals;
  for (const rebalance::ShardRecord& shard : view.state.shards()) {
    for (const ReplicaPlace& place : shard.entry.replicas) totals.replicas += place.node == node;
  }
  const auto heard = view.leader.heard().find(node);
  if (heard == view.leader.heard().end()) return totals;
  const bool alive = view.leader.Alive(node);
  for (const ReplicaReport& report : heard->second.report.replicas) {
    if (report.key.shard == kPlacementShard) continue;
    totals.bytes += report.bytes;
    if (!alive) continue;  // others lead by now
    totals.leaders += report.leader;
    totals.ops_per_s += report.ops_per_s;
  }
  return totals;
}

struct DiskContents {
  std::size_t replicas = 0;
  std::uint64_t bytes = 0;
};

std::map<Incarnation, DiskContents> ContentsOfDisks(const AdminView& view) {
  std::map<Incarnation, DiskContents> contents;
  for (const auto& [id, load] : view.cluster().loads) {
    if (id == kPlacementShard) continue;
    for (const ReplicaPlace& place : view.state.Shard(id)->entry.replicas) {
      ++contents[place.disk].replicas;
      contents[place.disk].bytes += load.space();
    }
  }
  return contents;
}

// For each node that shares a group with a voter that is full or behind, one such voter. Strict
// readiness finds those that do not answer by itself, and sooner.
std::map<std::string, std::string> DegradedNodes(const AdminView& view) {
  std::map<std::string, std::string> nodes;
  const auto examine = [&](const rebalance::ShardRecord& shard) {
    for (const ReplicaPlace& place : shard.entry.replicas) {
      const rebalance::Usability usability = UsabilityOf(view.cluster(), shard.id, place);
      const bool full = usability == rebalance::Usability::kDiskFull;
      if (!place.voter || (!full && usability != rebalance::Usability::kBehind)) continue;
      const std::string reason = "the voter of " + rebalance::NameGroups({shard.id}) + " on node " +
                                 ToString(place.node) + (full ? " has a full disk" : " is behind");
      for (const ReplicaPlace& peer : shard.entry.replicas) {
        nodes.emplace(ToString(peer.node), reason);
      }
    }
  };
  examine(view.state.placement());
  std::ranges::for_each(view.state.shards(), examine);
  return nodes;
}

std::vector<admin::Disk> DisksOf(const AdminView& view, const rebalance::NodeRecord& node,
                                 std::map<Incarnation, DiskContents>& contents) {
  std::vector<admin::Disk> disks;
  const auto heard = view.leader.heard().find(node.id);
  for (std::uint32_t i = 0; i < node.disks.size(); ++i) {
    const rebalance::DiskRecord& disk = node.disks[i];
    std::uint64_t used = 0;
    bool high = false;
    std::uint64_t capacity = disk.capacity_bytes;
    bool failed = disk.state == rebalance::DiskState::kFailed;
    if (heard != view.leader.heard().end()) {
      for (const DiskReport& report : heard->second.report.disks) {
        if (report.incarnation != disk.incarnation) continue;
        used = report.used_bytes;
        high = IsAboveHighMark(view.state.settings(), heard->second.report, report);
        capacity = report.capacity_bytes;
        failed = failed || report.failed;
      }
    }
    const DiskContents& held = contents[disk.incarnation];
    const char* state = failed ? "failed" : "ok";
    if (disk.use == rebalance::DiskUse::kRemoved) state = "removed";
    if (disk.use == rebalance::DiskUse::kDraining) {
      state = view.state.HoldsReplicas(node.id, disk.incarnation) ? "draining" : "drained";
    }
    disks.push_back({.id = i,
                     .path = disk.path,
                     .capacity_bytes = capacity,
                     .used_bytes = used,
                     .state = state,
                     .replicas = held.replicas,
                     .replica_bytes = held.bytes,
                     .high = high});
  }
  return disks;
}

std::optional<std::uint32_t> OrNull(NodeId node) {
  return node ? std::optional(node.value) : std::nullopt;
}

std::optional<std::string> OrNull(const std::string& text) {
  return text.empty() ? std::nullopt : std::optional(text);
}

std::optional<WallMs> MomentOrNull(const AdminView& view, WallMs moment) {
  return moment == 0 ? std::nullopt : std::optional(ToWallTime(moment, view.clock_offset_ms));
}

std::optional<admin::LastBackup> LastBackupOf(const BackupStatus& backup) {
  if (backup.config.location.empty()) return std::nullopt;
  admin::LastBackup last{.location = backup.config.location, .error = OrNull(backup.state.error)};
  if (backup.state.time_ms != 0) last.time = backup.state.time_ms;
  return last;
}

std::vector<std::uint32_t> NodesAwaitingRestore(const AdminView& view) {
  std::vector<std::uint32_t> nodes;
  for (const auto& [node, heard] : view.leader.heard()) {
    const bool waits = node == view.self
                           ? view.backup.awaits_restore
                           : heard.report.backup.awaits_restore && view.leader.Alive(node);
    if (waits) nodes.push_back(node.value);
  }
  return nodes;
}

std::vector<admin::PendingRepair> PendingRepairsOf(const AdminView& view) {
  const std::vector<ShardId> unavailable = UnavailableShards(view);
  std::vector<admin::PendingRepair> repairs;
  for (const auto& repair : rebalance::FindPendingRepairs(
           view.state, view.now, {unavailable.begin(), unavailable.end()})) {
    repairs.push_back({repair.node.value, repair.disk, repair.starts_in_s, repair.reason});
  }
  return repairs;
}

// The soonest first. A plan's rejected moves have all of them.
std::vector<admin::PendingSplit> PendingSplitsOf(const AdminView& view) {
  constexpr std::size_t kMaxShown = 8;
  std::vector<rebalance::PendingSplit> pending = view.leader.PendingSplits(view.cluster());
  std::ranges::sort(pending, {}, [](const rebalance::PendingSplit& split) {
    return std::pair(split.starts_in_s.value_or(UINT64_MAX), split.shard);
  });
  pending.resize(std::min(pending.size(), kMaxShown));
  std::vector<admin::PendingSplit> splits;
  splits.reserve(pending.size());
  for (const rebalance::PendingSplit& split : pending) {
    splits.push_back({split.shard, split.starts_in_s, split.rule, DisplayText(split.reason)});
  }
  return splits;
}

}  // namespace

std::string JsonExcerpt(const json::value& value) {
  constexpr std::size_t kMaxExcerptBytes = 64;
  const std::string text = PlainNumbers(json::serialize(value));
  return text.size() <= kMaxExcerptBytes ? text : text.substr(0, kMaxExcerptBytes) + "...";
}

admin::Restore RestoreOf(const rebalance::StoreRecord& store) {
  return {
      .state = std::string(kRestorePhaseNames.at(static_cast<std::size_t>(store.status.restore))),
      .attempt = store.attempt,
      .backup = store.backup,
      .automatic = store.automatic};
}

admin::Cluster ClusterOf(const AdminView& view) {
  const ClusterCounts counts = CountCluster(view);
  const rebalance::Settings& settings = view.state.settings();
  return {.cluster_id = ToHex64(view.state.cluster().value),
          .leader = view.self.value,
          .nodes_up = counts.nodes_up,
          .nodes_total = counts.nodes_total,
          .shards = view.state.shards().size(),
          .root_shards = view.state.ranges().roots(),
          .shards_sweeping = counts.shards_sweeping,
          .shards_compacting = counts.shards_compacting,
          .replicas = settings.replicas,
          .placement_replicas = view.state.PlacementCopies(),
          .failures_tolerated = counts.failures_tolerated,
          .nodes_degraded = DegradedNodes(view),
          .shards_healthy = counts.shards_healthy,
          .shards_unavailable = counts.shards_unavailable,
          .shards_under_replicated = counts.shards_under_replicated,
          .shards_leaderless = counts.shards_leaderless,
          .shards_missing_copies = counts.shards_missing_copies,
          .shards_diverged = counts.shards_diverged,
          .shards_zone_majority = counts.shards_zone_majority,
          .replicas_stale = counts.replicas_stale,
          .repairs_pending = PendingRepairsOf(view),
          .splits_pending = PendingSplitsOf(view),
          .moves_active = view.state.ActiveMoves().size(),
          .moves_paused = view.state.moves_paused(),
          .rebalance = {settings.rebalance},
          .split = {settings.split.automatic},
          .repair = {settings.repair},
          .drain = {settings.drain},
          .spread = rebalance::Spread(view.cluster()),
          .time = view.clocks.cluster.earliest,
          .backup = LastBackupOf(view.backup),
          .nodes_awaiting_restore = NodesAwaitingRestore(view),
          .alarms = FindAlarms(view),
          .warnings = FindWarnings(view, counts),
          .format_level = view.state.format_level(),
          .restore = RestoreOf(view.state.store())};
}

admin::Nodes NodesOf(const AdminView& view) {
  admin::Nodes listed;
  auto contents = ContentsOfDisks(view);
  for (const auto& [id, node] : view.state.nodes()) {
    if (node.ephemeral && node.state == rebalance::NodeState::kRemoved) continue;
    const NodeTotals totals = TotalsOf(view, id);
    admin::Node told{.id = id.value,
                     .name = node.name,
                     .rpc = node.rpc,
                     .http = node.http,
                     .zone = node.zone,
                     .state = std::string(StateName(view, node)),
                     .maintained_until = MomentOrNull(
                         view, node.maintained(view.now) ? node.maintained_until_ms : WallMs()),
                     .disks = DisksOf(view, node, contents),
                     .replicas = totals.replicas,
                     .leaders = totals.leaders,
                     .bytes = totals.bytes,
                     .ops_per_s = totals.ops_per_s,
                     .speed = view.cluster().SpeedOf(id),
                     .all_shards = view.cluster().all_shards.contains(id),
                     .ephemeral = node.ephemeral,
                     .health = std::string(NameOf(view.cluster().HealthOf(id).state)),
                     .alive = view.leader.Alive(id),
                     .draining = node.drains()};
    const auto heard = view.leader.heard().find(id);
    if (heard != view.leader.heard().end() && !heard->second.report.admin_http.empty()) {
      told.admin_http = heard->second.report.admin_http;
    }
    if (told.alive) told.load = heard->second.report.vitals.load();
    listed.nodes.push_back(std::move(told));
  }
  return listed;
}

admin::Shard ShardResource(const AdminView& view, ShardId id) {
  const ShardEntry& entry = view.state.Shard(id)->entry;
  const rebalance::SplitCleanup cleanup = view.leader.CleanupOf(id);
  const ShardHealth health = HealthOf(view, id);
  admin::Shard shard{.id = id,
                     .sweeping = cleanup.sweeping,
                     .compacting = cleanup.uncompacted_splits > 0,
                     .epoch = entry.epoch.value,
                     .leader = OrNull(health.leader),
                     .available = health.available};
  if (id != kPlacementShard) {
    const ShardRange range = view.state.ranges().RangeOf(id);
    shard.hash_start = ToHex64(range.first());
    shard.hash_end = ToHex64(range.last());
    shard.depth = range.depth;
  }
  for (const ReplicaPlace& place : entry.replicas) {
    shard.replicas.push_back(
        {.replica = place.replica.value,
         .node = place.node.value,
         .disk = DiskIndex(view.state, place),
         .role = place.voter ? "voter" : "learner",
         .state = std::string(NameOf(UsabilityOf(view.cluster(), id, place)))});
    const ReplicaReport* report = view.leader.monitor().ReportOf(id, place);
    if (!report) continue;
    shard.replicas.back().applied = report->applied.value;
    shard.keys = std::max(shard.keys, report->keys);
    shard.bytes = std::max(shard.bytes, report->bytes);
    shard.ops_per_s += report->ops_per_s;
  }
  return shard;
}

admin::Shards ShardsOf(const AdminView& view) {
  admin::Shards listed;
  for (const rebalance::ShardRecord& shard : view.state.shards()) {
    listed.shards.push_back(ShardResource(view, shard.id));
  }
  return listed;
}

admin::Move MoveResource(const AdminView& view, const rebalance::MoveRecord& record) {
  const auto progress = view.mover.Progress(record.id);
  const std::uint64_t total =
      progress ? std::max(record.bytes_total, progress->bytes_total) : record.bytes_total;
  const std::uint64_t done = progress ? progress->bytes_done : record.bytes_done;
  std::string error = record.error.empty() && progress ? progress->problem : record.error;
  if (record.paused) error = "paused by an operator";
  admin::Move move{.id = record.id.value,
                   .shard = record.shard,
                   .from = OrNull(record.source.node),
                   .to = OrNull(record.target.node),
                   .from_disk = DiskIndex(view.state, record.source),
                   .to_disk = DiskIndex(view.state, record.target),
                   .stage = std::string(rebalance::StageName(record.stage)),
                   .reason = record.reason,
                   .reason_text = DisplayText(record.reason),
                   .bytes_total = total,
                   .bytes_done = record.stage == rebalance::Stage::kDone ? total : done,
                   .kind = record.splits() ? "split" : "move",
                   .switch_pause_ms = record.switch_pause_ms,
                   .digest = OrNull(record.digest),
                   .error = OrNull(error),
                   .error_text = OrNull(DisplayText(error)),
                   .created = MomentOrNull(view, record.created_ms),
                   .finished = MomentOrNull(view, record.finished_ms),
                   .paused = record.paused};
  if (record.splits()) move.child = record.split->child();
  if (!progress || move.ended()) return move;
  move.bytes_per_s = progress->bytes_per_s;
  if (!record.paused) move.eta_s = progress->seconds_left;
  move.lag = progress->lag;
  move.copies = progress->copies;
  if (progress->write_limit != 0) move.write_limit_bytes_per_s = progress->write_limit;
  return move;
}

admin::Moves MovesOf(const AdminView& view, std::size_t ended) {
  // A long move ends after many that began later.
  std::vector<std::pair<WallMs, std::uint64_t>> ends;
  for (const auto& [id, move] : view.state.moves()) {
    if (rebalance::IsFinal(move.stage)) ends.emplace_back(move.finished_ms, id.value);
  }
  std::sort(ends.rbegin(), ends.rend());
  admin::Moves listed;
  for (const auto& [id, move] : view.state.moves()) {
    const bool old = rebalance::IsFinal(move.stage) && ended < ends.size() &&
                     std::pair(move.finished_ms, id.value) <= ends[ended];
    if (!old) listed.moves.push_back(MoveResource(view, move));
  }
  return listed;
}

admin::Decrees DecreesOf(const rebalance::PlacementState& state, std::uint64_t from,
                         std::size_t limit, std::int64_t clock_offset_ms) {
  std::vector<admin::Decree> decrees;
  const auto& log = state.decrees();
  for (auto it = log.lower_bound({from, 0}); it != log.end(); ++it) {
    const rebalance::DecreeRecord& decree = it->second;
    // Whole slots only, so that a reader can go on at the slot after the last one.
    if (decrees.size() >= limit && (decrees.empty() || decree.slot != decrees.back().slot)) break;
    decrees.push_back({.slot = decree.slot,
                       .time = ToWallTime(decree.time_ms, clock_offset_ms),
                       .kind = decree.kind,
                       .shard = decree.shard,
                       .move = decree.move ? std::optional(decree.move.value) : std::nullopt,
                       .proposer = decree.proposer.value,
                       .reason = decree.reason,
                       .reason_text = DisplayText(decree.reason),
                       .outcome = decree.outcome,
                       .outcome_text = DisplayText(decree.outcome)});
  }
  return {std::move(decrees)};
}

admin::Plan PlanResource(const rebalance::PlacementState& state, std::uint64_t id,
                         const rebalance::Plan& plan) {
  admin::Plan shown{.id = id,
                    .incomplete = plan.incomplete,
                    .more = plan.more,
                    .rejected_more = plan.unsaid,
                    .bytes = plan.more_bytes,
                    .spread_before = plan.spread_before,
                    .spread_after = plan.spread_after};
  for (const rebalance::PlannedMove& move : plan.moves) {
    shown.bytes += move.bytes;
    const ReplicaPlace from{move.start.source, move.from, move.from_disk, true};
    const ReplicaPlace to{{}, move.start.to, move.start.to_disk, true};
    shown.moves.push_back({.shard = move.start.shard,
                           .from = OrNull(move.from),
                           .to = OrNull(move.start.to),
                           .from_disk = DiskIndex(state, from),
                           .to_disk = DiskIndex(state, to),
                           .goal = std::string(NameOf(move.goal)),
                           .reason = move.start.reason,
                           .reason_text = DisplayText(move.start.reason),
                           .bytes = move.bytes,
                           .seconds = rebalance::SecondsFor(move.bytes, state.settings())});
  }
  shown.seconds = rebalance::SecondsFor(shown.bytes, state.settings());
  for (const rebalance::PlannedTransfer& transfer : plan.transfers) {
    shown.transfers.push_back({transfer.shard, transfer.from.value, transfer.to.value,
                               std::string(NameOf(transfer.goal())), transfer.reason,
                               DisplayText(transfer.reason)});
  }
  for (const rebalance::RejectedMove& move : plan.rejected) {
    shown.rejected.push_back({move.shard, OrNull(move.from), OrNull(move.to), move.rule,
                              move.reason, DisplayText(move.reason)});
  }
  return shown;
}

void AddClusterToPlan(const AdminView& view, admin::Plan& plan) {
  plan.nodes = NodesOf(view).nodes;
  plan.splits_pending = PendingSplitsOf(view);
}

}  // namespace decree::node
