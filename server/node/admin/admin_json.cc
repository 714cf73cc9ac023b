#include "server/node/admin/admin_json.h"

#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "kv/base/json_numbers.h"
#include "rebalance/monitor/quorum.h"
#include "rebalance/placement/display_text.h"
#include "rebalance/placement/pending_repairs.h"
#include "rebalance/placement/zones.h"

namespace decree::node {
namespace {

namespace json = boost::json;
using rebalance::DisplayText;
using rebalance::NodeState;

std::string Hex(std::uint64_t value) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text(16, '0');
  for (std::size_t i = 16; i-- > 0; value >>= 4) text[i] = kDigits[value & 15];
  return text;
}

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
json::value DiskIndex(const rebalance::PlacementState& state, const ReplicaPlace& place) {
  const auto node = state.nodes().find(place.node);
  if (node == state.nodes().end()) return nullptr;
  const auto& disks = node->second.disks;
  for (std::size_t i = 0; i < disks.size(); ++i) {
    if (disks[i].incarnation == place.disk) return i;
  }
  return nullptr;
}

struct ShardHealth {
  NodeId leader;
  std::size_t live_voters = 0;
  std::size_t wanted = 0;
  std::size_t live_copies = 0;
  std::size_t copies_wanted = 0;
  bool full() const { return live_voters >= wanted; }
};

std::size_t NodesOf(const AdminView& view) {
  std::size_t nodes = 0;
  for (const auto& [id, node] : view.state.nodes()) nodes += node.state != NodeState::kRemoved;
  return nodes;
}

ShardHealth HealthOf(const AdminView& view, ShardId shard, const ShardEntry& entry) {
  ShardHealth health;
  health.copies_wanted = std::min<std::size_t>(view.state.settings().replicas, NodesOf(view));
  const bool even = health.copies_wanted % 2 == 0 && health.copies_wanted > 0;
  health.wanted = health.copies_wanted - even;
  Epoch led;  // of two that say they lead, one is in the former epoch
  for (const ReplicaPlace& place : entry.replicas) {
    const ReplicaReport* report = view.leader.monitor().ReportOf(shard, place);
    const bool live = report && view.leader.Alive(place.node);
    const bool usable = UsabilityOf(view.cluster(), shard, place) == rebalance::Usability::kUsable;
    health.live_voters += place.voter && usable;
    health.live_copies += usable;
    if (!live || !report->leader || report->epoch < led) continue;
    led = report->epoch;
    health.leader = place.node;
  }
  return health;
}

// By child. A split can end between two reports, so for a moment only the parent's health is known.
std::map<ShardId, ShardId> ParentsOfNewShards(const AdminView& view) {
  constexpr WallMs kFirstReportsMs = 4000;
  std::map<ShardId, ShardId> parents;
  for (const auto& [id, move] : view.state.moves()) {
    const bool is_new = move.finished_ms == 0 || view.now < move.finished_ms + kFirstReportsMs;
    if (move.splits() && is_new) parents[move.split->child()] = move.shard;
  }
  return parents;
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
json::object DegradedNodesJson(const AdminView& view) {
  json::object nodes;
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

json::array DisksJson(const AdminView& view, const rebalance::NodeRecord& node,
                      std::map<Incarnation, DiskContents>& contents) {
  json::array disks;
  const auto heard = view.leader.heard().find(node.id);
  for (std::size_t i = 0; i < node.disks.size(); ++i) {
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
    disks.push_back({{"id", i},
                     {"path", disk.path},
                     {"capacity_bytes", capacity},
                     {"used_bytes", used},
                     {"state", state},
                     {"replicas", held.replicas},
                     {"replica_bytes", held.bytes},
                     {"high", high}});
  }
  return disks;
}

json::value OrNull(NodeId node) {
  if (!node) return nullptr;
  return node.value;
}

json::value MomentOrNull(const AdminView& view, WallMs moment) {
  if (moment == 0) return nullptr;
  return ToWallTime(moment, view.clock_offset_ms);
}

std::string_view OnOff(bool on) { return on ? "on" : "off"; }

json::value BackupJson(const BackupStatus& backup) {
  if (backup.config.location.empty()) return nullptr;
  const BackupState& state = backup.state;
  return {{"location", backup.config.location},
          {"time", state.time_ms != 0 ? json::value(state.time_ms) : json::value()},
          {"error", state.error.empty() ? json::value() : json::value(state.error)}};
}

json::array NodesAwaitingRestoreJson(const AdminView& view) {
  json::array nodes;
  for (const auto& [node, heard] : view.leader.heard()) {
    const bool waits = node == view.self
                           ? view.backup.awaits_restore
                           : heard.report.backup.awaits_restore && view.leader.Alive(node);
    if (waits) nodes.emplace_back(node.value);
  }
  return nodes;
}

json::array PendingRepairsJson(const AdminView& view) {
  json::array repairs;
  for (const auto& repair : rebalance::FindPendingRepairs(view.state, view.now)) {
    repairs.push_back(
        {{"node", repair.node.value},
         {"disk", repair.disk ? json::value(*repair.disk) : json::value()},
         {"starts_in_s", repair.starts_in_s ? json::value(*repair.starts_in_s) : json::value()},
         {"reason", repair.reason}});
  }
  return repairs;
}

// The soonest first. A plan's rejected moves have all of them.
json::array PendingSplitsJson(std::vector<rebalance::PendingSplit> pending) {
  constexpr std::size_t kMaxShown = 8;
  std::ranges::sort(pending, {}, [](const rebalance::PendingSplit& split) {
    return std::pair(split.starts_in_s.value_or(UINT64_MAX), split.shard);
  });
  pending.resize(std::min(pending.size(), kMaxShown));
  json::array splits;
  for (const rebalance::PendingSplit& split : pending) {
    splits.push_back(
        {{"shard", split.shard.value},
         {"starts_in_s", split.starts_in_s ? json::value(*split.starts_in_s) : json::value()},
         {"rule", split.rule},
         {"reason", DisplayText(split.reason)}});
  }
  return splits;
}

}  // namespace

std::string JsonExcerpt(const json::value& value) {
  constexpr std::size_t kMaxExcerptBytes = 64;
  const std::string text = PlainNumbers(json::serialize(value));
  return text.size() <= kMaxExcerptBytes ? text : text.substr(0, kMaxExcerptBytes) + "...";
}

json::value ShardNumber(ShardId shard) {
  if (shard == kPlacementShard) return "placement";
  return shard.value;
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
  for (const auto& [id, node] : view.state.nodes()) {
    if (node.state == NodeState::kRemoved) continue;
    ++counts.nodes_total;
    counts.nodes_up += view.leader.Alive(id);
    counts.nodes_unhealthy += view.cluster().HealthOf(id).unhealthy();
  }
  int margin = MarginOf(view.cluster(), kPlacementShard);
  const std::map<ShardId, ShardId> parents = ParentsOfNewShards(view);
  for (const rebalance::ShardRecord& shard : view.state.shards()) {
    ShardId reported = shard.id;
    while (parents.contains(reported)) reported = parents.at(reported);
    const ShardHealth health = HealthOf(view, reported, view.state.Shard(reported)->entry);
    const bool led = health.leader || view.leader.LedLately(reported);
    counts.shards_healthy += led && health.full() && !view.findings.differing.contains(shard.id);
    const rebalance::SplitCleanup cleanup = view.leader.CleanupOf(shard.id);
    counts.shards_sweeping += cleanup.sweeping;
    counts.shards_compacting += cleanup.uncompacted_splits > 0;
    counts.shards_under_replicated += !health.full();
    counts.shards_missing_copies += health.live_copies < health.copies_wanted;
    counts.shards_leaderless += !led;
    margin = std::min(margin, MarginOf(view.cluster(), shard.id));
  }
  counts.failures_tolerated = std::max(margin, -1);
  return counts;
}

json::object ClusterJson(const AdminView& view) {
  const ClusterCounts counts = CountCluster(view);
  const rebalance::ClusterView& planned = view.cluster();
  return {{"cluster_id", Hex(view.state.cluster().value)},
          {"leader", view.self.value},
          {"nodes_up", counts.nodes_up},
          {"nodes_total", counts.nodes_total},
          {"shards", view.state.shards().size()},
          {"root_shards", view.state.ranges().roots()},
          {"shards_sweeping", counts.shards_sweeping},
          {"shards_compacting", counts.shards_compacting},
          {"replicas", view.state.settings().replicas},
          {"placement_replicas", view.state.PlacementCopies()},
          {"failures_tolerated", counts.failures_tolerated},
          {"nodes_degraded", DegradedNodesJson(view)},
          {"shards_healthy", counts.shards_healthy},
          {"shards_under_replicated", counts.shards_under_replicated},
          {"shards_leaderless", counts.shards_leaderless},
          {"shards_missing_copies", counts.shards_missing_copies},
          {"shards_diverged", counts.shards_diverged},
          {"shards_zone_majority", counts.shards_zone_majority},
          {"replicas_stale", counts.replicas_stale},
          {"repairs_pending", PendingRepairsJson(view)},
          {"splits_pending", PendingSplitsJson(view.leader.PendingSplits(planned))},
          {"moves_active", view.state.ActiveMoves().size()},
          {"rebalance", OnOff(view.state.settings().rebalance)},
          {"split", OnOff(view.state.settings().split.automatic)},
          {"repair", OnOff(view.state.settings().repair)},
          {"drain", OnOff(view.state.settings().drain)},
          {"spread", rebalance::Spread(planned)},
          {"time", view.clocks.cluster.earliest},
          {"backup", BackupJson(view.backup)},
          {"nodes_awaiting_restore", NodesAwaitingRestoreJson(view)},
          {"alarms", AlarmsJson(view)}};
}

json::object NodesJson(const AdminView& view) {
  json::array nodes;
  auto contents = ContentsOfDisks(view);
  for (const auto& [id, node] : view.state.nodes()) {
    if (node.ephemeral && node.state == rebalance::NodeState::kRemoved) continue;
    const NodeTotals totals = TotalsOf(view, id);
    json::object told{
        {"id", id.value},
        {"name", node.name},
        {"rpc", node.rpc},
        {"http", node.http},
        {"zone", node.zone},
        {"state", StateName(view, node)},
        {"maintained_until",
         MomentOrNull(view, node.maintained(view.now) ? node.maintained_until_ms : WallMs())},
        {"disks", DisksJson(view, node, contents)},
        {"replicas", totals.replicas},
        {"leaders", totals.leaders},
        {"bytes", totals.bytes},
        {"ops_per_s", totals.ops_per_s}};
    const auto heard = view.leader.heard().find(id);
    if (heard != view.leader.heard().end() && !heard->second.report.admin_http.empty()) {
      told["admin_http"] = heard->second.report.admin_http;
    }
    const auto load = view.leader.Alive(id) ? heard->second.report.vitals.load() : std::nullopt;
    told["load"] = load ? json::value(*load) : json::value();
    told["speed"] = view.cluster().SpeedOf(id);
    told["all_shards"] = view.cluster().all_shards.contains(id);
    told["ephemeral"] = node.ephemeral;
    told["health"] = NameOf(view.cluster().HealthOf(id).state);
    nodes.push_back(std::move(told));
  }
  return {{"nodes", std::move(nodes)}};
}

json::object ShardJson(const AdminView& view, ShardId shard) {
  const ShardEntry& entry = view.state.Shard(shard)->entry;
  json::array replicas;
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0;
  double ops = 0;
  for (const ReplicaPlace& place : entry.replicas) {
    const ReplicaReport* report = view.leader.monitor().ReportOf(shard, place);
    replicas.push_back({{"replica", place.replica.value},
                        {"node", place.node.value},
                        {"disk", DiskIndex(view.state, place)},
                        {"role", place.voter ? "voter" : "learner"},
                        {"state", NameOf(UsabilityOf(view.cluster(), shard, place))},
                        {"applied", report ? json::value(report->applied.value) : json::value()}});
    if (!report) continue;
    keys = std::max(keys, report->keys);
    bytes = std::max(bytes, report->bytes);
    ops += report->ops_per_s;
  }
  const bool numbered = shard != kPlacementShard;
  const ShardRange range = numbered ? view.state.ranges().RangeOf(shard) : ShardRange{};
  const rebalance::SplitCleanup cleanup = view.leader.CleanupOf(shard);
  return {{"id", ShardNumber(shard)},
          {"hash_start", numbered ? json::value(Hex(range.first())) : json::value()},
          {"hash_end", numbered ? json::value(Hex(range.last())) : json::value()},
          {"depth", numbered ? json::value(range.depth) : json::value()},
          {"sweeping", cleanup.sweeping},
          {"compacting", cleanup.uncompacted_splits > 0},
          {"epoch", entry.epoch.value},
          {"leader", OrNull(HealthOf(view, shard, entry).leader)},
          {"replicas", std::move(replicas)},
          {"keys", keys},
          {"bytes", bytes},
          {"ops_per_s", ops}};
}

json::object ShardsJson(const AdminView& view) {
  json::array shards;
  for (const rebalance::ShardRecord& shard : view.state.shards()) {
    shards.push_back(ShardJson(view, shard.id));
  }
  return {{"shards", std::move(shards)}};
}

json::object MoveJson(const AdminView& view, const rebalance::MoveRecord& move) {
  const bool ended = rebalance::IsFinal(move.stage);
  const auto progress = view.mover.Progress(move.id);
  const std::uint64_t total =
      progress ? std::max(move.bytes_total, progress->bytes_total) : move.bytes_total;
  const std::uint64_t done = progress ? progress->bytes_done : move.bytes_done;
  json::value eta;
  if (!ended && !move.paused && progress && progress->seconds_left) eta = *progress->seconds_left;
  json::object object{{"id", move.id.value},
                      {"shard", ShardNumber(move.shard)},
                      {"from", OrNull(move.source.node)},
                      {"to", OrNull(move.target.node)},
                      {"from_disk", DiskIndex(view.state, move.source)},
                      {"to_disk", DiskIndex(view.state, move.target)},
                      {"stage", rebalance::StageName(move.stage)},
                      {"reason", move.reason},
                      {"reason_text", DisplayText(move.reason)},
                      {"bytes_total", total},
                      {"bytes_done", move.stage == rebalance::Stage::kDone ? total : done},
                      {"bytes_per_s", progress && !ended ? progress->bytes_per_s : 0.0},
                      {"eta_s", eta}};
  object["kind"] = move.splits() ? "split" : "move";
  object["child"] = move.splits() ? json::value(move.split->child().value) : json::value();
  object["lag"] = progress && !ended ? progress->lag : 0;
  object["copies"] = progress && !ended ? json::value(progress->copies) : json::value();
  const bool throttles = progress && !ended && progress->write_limit != 0;
  object["write_limit_bytes_per_s"] =
      throttles ? json::value(progress->write_limit) : json::value();
  object["switch_pause_ms"] =
      move.switch_pause_ms ? json::value(*move.switch_pause_ms) : json::value();
  object["digest"] = move.digest.empty() ? json::value() : json::value(move.digest);
  std::string error = move.error.empty() && progress ? progress->problem : move.error;
  if (move.paused) error = "paused by an operator";
  object["error"] = error.empty() ? json::value() : json::value(error);
  object["error_text"] = error.empty() ? json::value() : json::value(DisplayText(error));
  object["created"] = MomentOrNull(view, move.created_ms);
  object["finished"] = MomentOrNull(view, move.finished_ms);
  return object;
}

json::object MovesJson(const AdminView& view, std::size_t ended) {
  // A long move ends after many that began later.
  std::vector<std::pair<WallMs, std::uint64_t>> ends;
  for (const auto& [id, move] : view.state.moves()) {
    if (rebalance::IsFinal(move.stage)) ends.emplace_back(move.finished_ms, id.value);
  }
  std::sort(ends.rbegin(), ends.rend());
  json::array moves;
  for (const auto& [id, move] : view.state.moves()) {
    const bool old = rebalance::IsFinal(move.stage) && ended < ends.size() &&
                     std::pair(move.finished_ms, id.value) <= ends[ended];
    if (!old) moves.push_back(MoveJson(view, move));
  }
  return {{"moves", std::move(moves)}};
}

json::object DecreesJson(const rebalance::PlacementState& state, std::uint64_t from,
                         std::size_t limit, std::int64_t clock_offset_ms) {
  json::array decrees;
  const auto& log = state.decrees();
  std::uint64_t last = 0;
  for (auto it = log.lower_bound({from, 0}); it != log.end(); ++it) {
    const rebalance::DecreeRecord& decree = it->second;
    // Whole slots only, so that a reader can go on at the slot after the last one.
    if (decrees.size() >= limit && decree.slot != last) break;
    last = decree.slot;
    decrees.push_back({{"slot", decree.slot},
                       {"time", ToWallTime(decree.time_ms, clock_offset_ms)},
                       {"kind", decree.kind},
                       {"shard", decree.shard ? ShardNumber(*decree.shard) : json::value()},
                       {"move", decree.move ? json::value(decree.move.value) : json::value()},
                       {"proposer", decree.proposer.value},
                       {"reason", decree.reason},
                       {"reason_text", DisplayText(decree.reason)},
                       {"outcome", decree.outcome},
                       {"outcome_text", DisplayText(decree.outcome)}});
  }
  return {{"decrees", std::move(decrees)}};
}

json::object PlanJson(const rebalance::PlacementState& state, std::uint64_t id,
                      const rebalance::Plan& plan) {
  json::array moves;
  std::uint64_t bytes = plan.more_bytes;
  const rebalance::Settings& settings = state.settings();
  for (const rebalance::PlannedMove& move : plan.moves) {
    bytes += move.bytes;
    const ReplicaPlace from{move.start.source, move.from, move.from_disk, true};
    const ReplicaPlace to{{}, move.start.to, move.start.to_disk, true};
    moves.push_back({{"shard", ShardNumber(move.start.shard)},
                     {"from", OrNull(move.from)},
                     {"to", OrNull(move.start.to)},
                     {"from_disk", DiskIndex(state, from)},
                     {"to_disk", DiskIndex(state, to)},
                     {"goal", NameOf(move.goal)},
                     {"reason", move.start.reason},
                     {"reason_text", DisplayText(move.start.reason)},
                     {"bytes", move.bytes},
                     {"seconds", rebalance::SecondsFor(move.bytes, settings)}});
  }
  json::array transfers;
  for (const rebalance::PlannedTransfer& transfer : plan.transfers) {
    transfers.push_back({{"shard", ShardNumber(transfer.shard)},
                         {"from", transfer.from.value},
                         {"to", transfer.to.value},
                         {"goal", NameOf(transfer.goal())},
                         {"reason", transfer.reason},
                         {"reason_text", DisplayText(transfer.reason)}});
  }
  json::array rejected;
  for (const rebalance::RejectedMove& move : plan.rejected) {
    rejected.push_back({{"shard", ShardNumber(move.shard)},
                        {"from", OrNull(move.from)},
                        {"to", OrNull(move.to)},
                        {"rule", move.rule},
                        {"reason", move.reason},
                        {"reason_text", DisplayText(move.reason)}});
  }
  return {{"id", id},
          {"moves", std::move(moves)},
          {"incomplete", plan.incomplete},
          {"more", plan.more},
          {"transfers", std::move(transfers)},
          {"rejected", std::move(rejected)},
          {"rejected_more", plan.unsaid},
          {"bytes", bytes},
          {"seconds", rebalance::SecondsFor(bytes, settings)},
          {"spread_before", plan.spread_before},
          {"spread_after", plan.spread_after}};
}

void AddClusterToPlanJson(const AdminView& view, json::object& plan) {
  plan["nodes"] = NodesJson(view).at("nodes");
  plan["splits_pending"] = PendingSplitsJson(view.leader.PendingSplits(view.cluster()));
}

}  // namespace decree::node
