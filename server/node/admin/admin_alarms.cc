// The alarms of `decree status`.
#include <algorithm>
#include <map>
#include <set>

#include "kv/base/time_text.h"
#include "kv/state/shard_quotas.h"
#include "rebalance/monitor/quorum.h"
#include "rebalance/placement/display_text.h"
#include "rebalance/placement/zones.h"
#include "server/node/admin/admin_view.h"
#include "server/node/clock/clock_alarms.h"

namespace decree::node {
namespace {

using rebalance::DisplayText;

using Alarms = std::vector<admin::Alarm>;

// An alarm about several shards names the first.
admin::Alarm& AddAlarm(Alarms& alarms, const std::string& kind, NodeId node,
                       const std::string& reason, std::optional<ShardId> shard = {}) {
  alarms.push_back({.kind = kind, .shard = shard, .reason = reason, .reason_text = reason});
  if (node) alarms.back().node = node.value;
  return alarms.back();
}

std::string RemedyFor(rebalance::Usability usability) {
  using enum rebalance::Usability;
  if (usability == kNodeDown) return "bring back";
  if (usability == kDiskFull) return "free disk space on";
  if (usability == kBehind) return "wait for the catch-up of";
  return usability == kUnreachable ? "restore the network to" : "check the disks and the log of";
}

void AddAvailabilityAlarm(const AdminView& view, Alarms& alarms) {
  const std::vector<ShardId> shards = UnavailableShards(view);
  if (shards.empty()) return;
  std::map<std::string, std::set<NodeId>> remedies;
  bool led = true;
  for (const ShardId shard : shards) {
    for (const ReplicaPlace& place : view.state.Shard(shard)->entry.replicas) {
      const rebalance::Usability usability = UsabilityOf(view.cluster(), shard, place);
      if (!place.voter || usability == rebalance::Usability::kUsable) continue;
      remedies[RemedyFor(usability)].insert(place.node);
    }
    led = led && HealthOf(view, shard).leader;
  }
  // With a leader, the voters run. Full or damaged ones still serve some requests.
  const std::string names = rebalance::NameGroups(shards);
  std::string reason =
      led ? "requests to " + names + " can fail" : "reads and writes of " + names + " have stopped";
  reason += ", because the usable voters are no majority";
  for (const auto& [remedy, nodes] : remedies) {
    reason.append("; ").append(remedy).append(" ").append(rebalance::NameNodes(nodes));
  }
  AddAlarm(alarms, "shards_unavailable", {}, reason, shards.front());
}

std::string ZoneMajorityReason(const std::string& zone, const std::vector<ShardId>& shards) {
  const bool placement = shards.back() == kPlacementShard;
  const std::size_t numbered = shards.size() - placement;
  std::string what = std::to_string(numbered) + (numbered == 1 ? " shard" : " shards");
  if (placement) what = (numbered > 0 ? what + " and " : "") + "the placement group";
  return "zone " + zone + " holds most voters of " + what +
         ", which would stop if it were lost; see `decree plan --explain`";
}

// For each limit, of the shard that is closest to it.
void AddLimitAlarms(const AdminView& view, Alarms& alarms) {
  for (std::size_t i = 0; i < kShardLimits.size(); ++i) {
    LimitUsage highest;
    NodeId at;
    for (const auto& [node, heard] : view.leader.heard()) {
      const std::vector<LimitUsage>& limits = heard.report.limits;
      if (i >= limits.size() || limits[i].percent <= highest.percent || !view.leader.Alive(node))
        continue;
      highest = limits[i];
      at = node;
    }
    if (highest.percent < store::kQuotaAlarmPercent) continue;
    const ShardLimit& limit = kShardLimits.at(i);
    const std::string reason = "shard " + ToString(highest.shard) + " uses " +
                               std::to_string(highest.percent) + " % of its limit on " +
                               limit.name + "; at the limit, " + limit.consequence;
    AddAlarm(alarms, "shard_limit", at, reason, highest.shard);
    alarms.back().limit = limit.name;
  }
}

void AddNodeWarnings(const AdminView& view, Alarms& alarms) {
  for (const auto& [node, heard] : view.leader.heard()) {
    if (!view.leader.Alive(node)) continue;
    for (const rebalance::NodeWarning& warning : heard.report.warnings) {
      AddAlarm(alarms, warning.kind, node, warning.reason);
      if (!warning.limit.empty()) alarms.back().limit = warning.limit;
    }
  }
}

void AddAllShardsAlarms(const AdminView& view, Alarms& alarms) {
  for (const auto& [node, reason] : rebalance::UnmetAllShards(view.cluster())) {
    AddAlarm(alarms, "all_shards_unmet", node, DisplayText(reason));
  }
  const std::vector<ShardId> shards = rebalance::AvoidableAllShardsMajorities(view.cluster());
  if (shards.empty()) return;
  std::string nodes;
  for (const NodeId node : view.cluster().all_shards) {
    nodes += (nodes.empty() ? "node " : ", node ") + ToString(node);
  }
  AddAlarm(alarms, "all_shards_majority", {},
           "nodes with all_shards (" + nodes + ") hold most voters of " +
               rebalance::NameGroups(shards) +
               ", which would stop without them; with fewer than three replicas, raise "
               "replicas, and otherwise see `decree plan --explain`",
           shards.front());
}

void AddMoveAlarms(const AdminView& view, Alarms& alarms) {
  const auto add = [&](const char* kind, const rebalance::MoveRecord& move,
                       const std::string& reason) {
    admin::Alarm& alarm = AddAlarm(alarms, kind, {}, reason, move.shard);
    alarm.move = move.id.value;
    alarm.reason_text = DisplayText(reason);
  };
  for (const rebalance::MoveRecord* move : view.state.ActiveMoves()) {
    const auto progress = view.mover.Progress(move->id);
    if (progress && progress->stalled) add("move_stalled", *move, progress->problem);
    if (progress && !progress->warning.empty()) add("move_slow", *move, progress->warning);
  }
  std::set<ShardId> since;  // copies of theirs were compared later, and equal
  for (auto it = view.state.moves().rbegin(); it != view.state.moves().rend(); ++it) {
    const rebalance::MoveRecord& move = it->second;
    const bool differed = move.keep_rows || !move.alarm.empty();
    const bool compared = move.stage == rebalance::Stage::kDone && !move.digest.empty();
    if (compared && !differed) since.insert(move.shard);
    if (!differed || since.contains(move.shard)) continue;
    add("replicas_differ", move, move.alarm.empty() ? move.error : move.alarm);
  }
}

std::string NameDisk(const NodeReport& report, Incarnation id) {
  const auto disk = std::ranges::find(report.node.disks, id, &rebalance::DiskRecord::incarnation);
  return "disk " + (disk == report.node.disks.end() ? ToString(id) : disk->path) + " of node " +
         ToString(report.node.id);
}

void AddSlowDiskAlarms(const NodeReport& report, Alarms& alarms) {
  std::map<Incarnation, std::string> slow;
  for (const rebalance::StalledDisk& stalled : report.health.stalled_disks) {
    const bool reads = stalled.kind == rebalance::LatencyKind::kRead;
    slow[stalled.disk] = (reads ? "a read takes " : "a sync takes ") + std::to_string(stalled.ms);
  }
  for (const SlowDisk& disk : report.latencies.slow_disks)
    slow[disk.disk] = "a sync takes " + std::to_string(disk.sync_ms);
  for (const auto& [disk, what] : slow) {
    AddAlarm(
        alarms, "disk_slow", report.node.id,
        NameDisk(report, disk) + " is slow: " + what + " ms; check the disk, or drain the node");
  }
}

void AddDamageAlarms(const NodeReport& report, Alarms& alarms) {
  std::map<Incarnation, std::vector<ShardId>> damaged;
  for (const rebalance::DamagedReplica& replica : report.health.damaged)
    damaged[replica.disk].push_back(replica.key.shard);
  for (const auto& [disk, shards] : damaged) {
    AddAlarm(
        alarms, "replica_damaged", report.node.id,
        NameDisk(report, disk) + " has damaged files of " + rebalance::NameGroups(shards) +
            "; the repair needs a good replica on a running node. If none exists, restore a backup",
        shards.front());
  }
}

void AddDiskAlarms(const AdminView& view, Alarms& alarms) {
  for (const FullDisk& full : FindFullDisks(view.leader)) {
    AddAlarm(alarms, "disk_full", full.node,
             "disk " + full.path + " of node " + ToString(full.node) +
                 " is full; delete keys or free space on it");
  }
  for (const auto& [node, heard] : view.leader.heard()) {
    if (!view.leader.Alive(node)) continue;
    AddSlowDiskAlarms(heard.report, alarms);
    AddDamageAlarms(heard.report, alarms);
  }
}

void AddHealthAlarms(const AdminView& view, Alarms& alarms) {
  for (const auto& [node, health] : view.cluster().health) {
    if (!health.unhealthy() || view.state.Node(node)->state != rebalance::NodeState::kUp) continue;
    std::string reason = Describe(node, health);
    const auto left = std::chrono::ceil<std::chrono::seconds>(health.probation).count();
    if (left > 0) reason += "; its probation ends in " + std::to_string(left) + " s";
    if (!view.state.settings().rebalance)
      reason += "; it keeps its leaders because rebalance is off";
    const bool slow = health.state == rebalance::NodeHealth::State::kSlow;
    AddAlarm(alarms, slow ? "node_slow" : "node_unsteady", node, reason);
  }
}

void AddLinkAlarms(const AdminView& view, Alarms& alarms) {
  const rebalance::ClusterView& cluster = view.cluster();
  const auto with_address = [&](NodeId node) {
    return "node " + ToString(node) + " at " + view.state.Node(node)->rpc;
  };
  const std::string advice = "; check the network, the firewalls and --advertise";
  for (const NodeId node : cluster.unreachable) {
    AddAlarm(alarms, "node_unreachable", node,
             with_address(node) + " is running, but is cut off from most nodes" + advice);
  }
  for (const auto& [from, to] : cluster.cut_links) {
    const bool reported = cluster.unreachable.contains(from) || cluster.unreachable.contains(to) ||
                          (to < from && cluster.cut_links.contains({to, from}));
    if (reported) continue;
    AddAlarm(alarms, "link_down", from,
             "node " + ToString(from) + " cannot reach " + with_address(to) + advice);
    alarms.back().peer = to.value;
  }
  for (const auto& [from, to] : cluster.slow_links) {
    AddAlarm(alarms, "link_slow", from,
             "calls between " + with_address(from) + " and " + with_address(to) +
                 " are slow; check that link for delays and lost packets");
    alarms.back().peer = to.value;
  }
}

void AddStuckAlarms(const AdminView& view, Alarms& alarms) {
  std::map<std::pair<NodeId, Errc>, std::vector<ShardId>> stuck;
  for (const auto& [key, error] : view.cluster().stuck) {
    const auto& places = view.state.Shard(key.shard)->entry.replicas;
    stuck[{std::ranges::find(places, key.replica, &ReplicaPlace::replica)->node, error}].push_back(
        key.shard);
  }
  for (const auto& [where, shards] : stuck) {
    const auto [node, error] = where;
    const std::string cause =
        error == Errc::kNoSpace
            ? "its disk has no room for the snapshot; free space, or add a disk or a node"
            : "fetching the snapshot keeps failing (" + Error(error).ToString() + "); see its log";
    AddAlarm(alarms, "replica_stuck", node,
             "node " + ToString(node) + " cannot catch up with " + rebalance::NameGroups(shards) +
                 ": " + cause,
             shards.front());
  }
}

// Only the placement leader makes backups, so one without a location stops them.
void AddUnscheduledBackupAlarm(const AdminView& view, Alarms& alarms) {
  std::string nodes;
  for (const auto& [node, heard] : view.leader.heard()) {
    if (!heard.report.backup.scheduled || !view.leader.Alive(node)) continue;
    nodes += (nodes.empty() ? "node " : ", node ") + ToString(node);
  }
  const std::string& due = view.backup.config.location;
  const std::string leader = "node " + ToString(view.self) + ", the placement leader";
  if (!nodes.empty()) {
    AddAlarm(alarms, "backup_stale", view.self,
             "no backups are made: --backup-to is set on " + nodes + ", but not on " + leader +
                 "; set it on every node");
  } else if (!due.empty()) {
    AddAlarm(alarms, "backup_stale", view.self,
             "no backups are made to " + due + ": --backup-to is not set on " + leader +
                 "; set it on every node, or run `decree backups off`");
  }
}

void AddBackupAlarms(const AdminView& view, Alarms& alarms) {
  const std::string& location = view.backup.config.location;
  const BackupState& state = view.backup.state;
  if (view.state.store().status.shutdown != ShutdownPhase::kNone) {
    AddAlarm(alarms, "read_only", {}, kReadOnlyStore);
  }
  if (!view.backup.scheduled_here) return AddUnscheduledBackupAlarm(view, alarms);
  if (state.displaced) {
    AddAlarm(alarms, "backup_stale", view.self, "no backups are made: " + state.error);
  } else if (view.backup.stale) {
    const std::string newest =
        state.time_ms == 0 ? "no backup of this cluster is known in " + location
                           : "the newest backup in " + location + " is from " +
                                 FormatRfc3339(state.time_ms) + ", more than three intervals ago";
    const std::string cause =
        state.error.empty() ? "the current attempt has not ended" : "last error: " + state.error;
    AddAlarm(alarms, "backup_stale", view.self, newest + "; " + cause);
  }
  if (state.prune_error.empty()) return;
  AddAlarm(alarms, "backup_prune_failed", view.self,
           "failed to prune the backups in " + location + ": " + state.prune_error);
}

}  // namespace

std::vector<admin::Alarm> FindAlarms(const AdminView& view) {
  Alarms alarms;
  AddAvailabilityAlarm(view, alarms);
  AddLinkAlarms(view, alarms);  // they explain stalled moves
  AddMoveAlarms(view, alarms);
  for (const ReplicaFindings::Alarm& found : view.findings.alarms) {
    AddAlarm(alarms, found.kind, found.node, found.reason, found.shard);
  }
  for (const ClockAlarm& alarm : FindClockAlarms(view.clocks)) {
    AddAlarm(alarms, "clock_skew", alarm.node, alarm.reason);
  }
  AddDiskAlarms(view, alarms);
  AddHealthAlarms(view, alarms);
  AddStuckAlarms(view, alarms);
  for (const auto& [zone, shards] : rebalance::AvoidableZoneMajorities(view.state)) {
    AddAlarm(alarms, "zone_majority", {}, ZoneMajorityReason(zone, shards));
  }
  AddAllShardsAlarms(view, alarms);
  AddLimitAlarms(view, alarms);
  AddNodeWarnings(view, alarms);
  AddBackupAlarms(view, alarms);
  return alarms;
}

}  // namespace decree::node
