#include "rebalance/monitor/cluster_monitor.h"

#include <algorithm>
#include <span>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "rebalance/placement/pending_repairs.h"

namespace decree::rebalance {
namespace {

// Moves to a node are given up after this many times suspect_after. Its replicas are replaced only
// after the setting dead_node_delay_s.
constexpr int kDeadAfterWindows = 4;
constexpr int kReportsOfASwitch = 4;  // may pass until a shard's next leader has reported
constexpr int kFirstReport = 2;       // times report_every: nodes first have to find the leader

// A node that is there to serve: up, or not yet empty; and not declared dead.
bool IsExpected(const NodeRecord& node) {
  const bool serves = node.state == NodeState::kUp || node.state == NodeState::kDraining;
  return serves && !node.dead();
}

// Within a twentieth: some file systems take from the whole for themselves as they fill. 0 is what
// is said of one that does not answer.
bool SameSize(std::uint64_t a, std::uint64_t b) {
  return b == 0 || std::max(a, b) - std::min(a, b) <= std::max(a, b) / 20;
}

bool SameRegistration(const NodeRecord& known, const NodeRecord& said) {
  const bool name = said.name.empty() || said.name == known.name;
  if (!name || said.rpc != known.rpc || said.http != known.http || said.zone != known.zone) {
    return false;
  }
  const auto tells = [](const NodeRecord& node, const DiskRecord& disk) {
    return std::any_of(node.disks.begin(), node.disks.end(), [&](const auto& d) {
      return d.incarnation == disk.incarnation && d.state == disk.state &&
             SameSize(d.capacity_bytes, disk.capacity_bytes);
    });
  };
  // A disk that is not told of any more did not open, or was emptied: it is failed.
  return std::all_of(said.disks.begin(), said.disks.end(),
                     [&](const auto& disk) { return tells(known, disk); }) &&
         std::all_of(known.disks.begin(), known.disks.end(), [&](const auto& disk) {
           return disk.state == DiskState::kFailed || tells(said, disk);
         });
}

// The state must have it, because a later leader gets no report from a node that has crashed.
bool HasOtherEphemeralMark(const PlacementState& state, const NodeReport& report) {
  const NodeRecord* known = state.Node(report.node.id);
  return known != nullptr && known->state != NodeState::kRemoved &&
         known->ephemeral != report.ephemeral && state.format_level() >= kFormatLevel8;
}

// It cannot hand a vote over while another voter is dead, and it will not wait for the repair
// delay.
bool IsEphemeralNodeLeaving(const PlacementState& state) {
  return std::ranges::any_of(state.nodes(), [](const auto& item) {
    const NodeRecord& node = item.second;
    return node.ephemeral && node.state == NodeState::kDraining && !node.dead();
  });
}

// A node is unknown if its join was lost with the placement group's majority.
bool NeedsRegistration(const PlacementState& state, const NodeRecord& reported) {
  const NodeRecord* known = state.Node(reported.id);
  if (known == nullptr) return state.recovered();
  return known->state != NodeState::kRemoved &&
         (known->dead() || !SameRegistration(*known, reported));
}

// " after 12 s"; empty if this replica did not see the drain begin.
std::string DrainTime(const PlacementState& state, NodeId node, WallMs time_ms) {
  const std::optional<WallMs> began = state.DrainBegan(node);
  if (!began) return {};
  return " after " + std::to_string((time_ms - std::min(time_ms, *began)) / 1000) + " s";
}

// A whole move can pass between two reports. It has checked its new replicas more recently.
std::set<ReplicaKey> NewReplicas(const PlacementState& state, WallMs time_ms, Duration age) {
  std::set<ReplicaKey> replicas;
  for (const auto& [id, move] : state.moves()) {
    if (IsFinal(move.stage) && time_ms > move.finished_ms + static_cast<WallMs>(age / 1ms))
      continue;
    replicas.insert({move.shard, move.target.replica});
    for (const ReplicaPlace& twin : move.split->twins)
      replicas.insert({move.split->child(), twin.replica});
  }
  return replicas;
}

std::span<const ReplicaReport> ReplicasOf(const ReceivedReport& received, ShardId shard) {
  const auto shard_of = [](const ReplicaReport& replica) { return replica.key.shard; };
  return std::ranges::equal_range(received.report.replicas, shard, {}, shard_of);
}

// Beyond the usual lateness of a timer.
std::uint64_t EventLoopLagUs(const std::map<NodeId, ReceivedReport>& reports, NodeId node) {
  constexpr std::uint64_t kUsualUs = 2'000;
  const auto received = reports.find(node);
  if (received == reports.end()) return 0;
  const auto& latencies = received->second.report.vitals.latencies_us;
  const auto lag = latencies.find(LatencyKind::kEventLoop);
  return lag == latencies.end() ? 0 : std::max(lag->second, kUsualUs) - kUsualUs;
}

// Comparing replicas writes to the log of an idle shard, which is no reason to plan again.
bool SameExceptForHousekeeping(ReplicaReport before, const ReplicaReport& after) {
  before.applied = after.applied;
  if (before.vitals && after.vitals) {
    before.vitals->file_bytes = after.vitals->file_bytes;
    before.vitals->unflushed_bytes = after.vitals->unflushed_bytes;
  }
  return before == after;
}

// A fault that lasts moves the end of its probation all the time, which is not worth a write each.
bool IsOutdated(const MonitorHistory& stored, MonitorHistory present) {
  const auto is_near = [](const ProbationRecord& a, const ProbationRecord& b) {
    constexpr WallMs kToleranceMs = 10'000;
    return a.length_ms == b.length_ms &&
           std::max(a.ends_ms, b.ends_ms) - std::min(a.ends_ms, b.ends_ms) < kToleranceMs;
  };
  const auto tolerate = [](const auto& old, auto& records, const auto& same) {
    for (auto& [key, record] : records) {
      if (old.contains(key) && same(old.at(key), record)) record = old.at(key);
    }
  };
  tolerate(stored.high_disks, present.high_disks, is_near);
  tolerate(stored.slow_links, present.slow_links, is_near);
  tolerate(stored.nodes, present.nodes, [&](const HealthRecord& a, const HealthRecord& b) {
    return is_near(a.probation, b.probation) && a.unsteady == b.unsteady;
  });
  return present != stored;
}

}  // namespace

ClusterMonitor::Receipt ClusterMonitor::OnReport(const PlacementState& state, NodeReport report,
                                                 Instant now) {
  DECREE_CHECK(now >= started_);
  const NodeId node = report.node.id;
  Receipt receipt;
  if (NeedsRegistration(state, report.node) && proposing_.insert(node).second) {
    receipt.registration = {node, RegisterNode{report.node}};
  } else if (HasOtherEphemeralMark(state, report) && proposing_.insert(node).second) {
    receipt.registration = {node, SetEphemeral{node, report.ephemeral}};
  }
  if (state.Node(node) == nullptr) return receipt;
  if (!std::ranges::is_sorted(report.replicas, {}, &ReplicaReport::key)) {
    std::ranges::sort(report.replicas, {}, &ReplicaReport::key);
  }
  const bool was_silent =
      !reports_.contains(node) || SilenceOf(node, now) > options_.suspect_after / 2;
  if (links_.OnReport(report, was_silent, now)) changed_ = true;
  ReceivedReport& received = reports_[node];
  receipt.replicas_changed = received.report.replicas != report.replicas;
  if (receipt.replicas_changed) {
    RememberLeaders(received);
    if (!std::ranges::equal(received.report.replicas, report.replicas, SameExceptForHousekeeping))
      changed_ = true;
  }
  const HealthReport& before = received.report.health;
  if (before.damaged != report.health.damaged || received.report.profile != report.profile ||
      before.stalled_disks.size() != report.health.stalled_disks.size())
    changed_ = true;
  health_.OnReport(report, now);
  loads_.OnReport(report, now);
  received = {std::move(report), now};
  receipt.report = &received.report;
  return receipt;
}

// Call before a report is dropped, or replaced by one with other replicas.
void ClusterMonitor::RememberLeaders(const ReceivedReport& received) {
  for (const ReplicaReport& replica : received.report.replicas) {
    if (replica.leader) led_[replica.key.shard] = std::max(led_[replica.key.shard], received.at);
  }
}

std::vector<ClusterMonitor::Proposal> ClusterMonitor::Tick(const PlacementState& state, Instant now,
                                                           WallMs time_ms) {
  DECREE_CHECK(now >= started_);
  if (!std::exchange(restored_, true) && !DECREE_BUG(MONITOR_HISTORY_FORGOTTEN))
    Restore(state.monitor_history(), now, time_ms);
  std::erase_if(reports_, [&](const auto& item) {
    const NodeRecord* node = state.Node(item.first);
    const bool removed = node == nullptr || node->state == NodeState::kRemoved;
    if (removed) RememberLeaders(item.second);
    return removed;
  });
  if (health_.Tick(state, reports_, now, time_ms)) changed_ = true;
  loads_.Tick(now);
  WatchDisks(state, now);
  WatchUselessDisks(state, now, time_ms);
  std::vector<Proposal> proposals;
  const auto propose = [&](NodeId node, PlacementChange change) {
    if (proposing_.insert(node).second) proposals.push_back({node, std::move(change)});
  };
  for (const auto& [id, node] : state.nodes()) {
    known_since_.try_emplace(id, now);
    if (!IsExpected(node) || SilenceOf(id, now) <= options_.suspect_after) continue;
    if (!Silent(id, now) && !CannotReturn(state, node)) continue;
    SOMETIMES(node_declared_dead);
    const std::string seconds = std::to_string(SilenceOf(id, now) / 1s);
    propose(id, SetNodeState{id, NodeState::kDead, "no report for " + seconds + " s"});
  }
  for (const auto& [id, node] : state.nodes()) {
    if (node.state != NodeState::kDraining || state.HoldsReplicas(id)) continue;
    propose(id, SetNodeState{id, NodeState::kDrained,
                             "nothing is left on it" + DrainTime(state, id, time_ms)});
  }
  for (const auto& [id, node] : state.nodes()) {
    const bool gone = node.ephemeral && node.state != NodeState::kRemoved && Silent(id, now);
    if (!gone || node.maintained(time_ms) || state.HoldsReplicas(id)) continue;
    SOMETIMES(ephemeral_node_forgotten);
    propose(id, SetNodeState{id, NodeState::kRemoved, "it was ephemeral, and is gone"});
  }
  MonitorHistory history = Save(state, now, time_ms);
  if (IsOutdated(state.monitor_history(), history)) propose({}, std::move(history));
  return proposals;
}

bool ClusterMonitor::AwaitsEphemeralMark(const PlacementState& state) const {
  return std::ranges::any_of(proposing_, [&](NodeId node) {
    return reports_.contains(node) && HasOtherEphemeralMark(state, reports_.at(node).report);
  });
}

void ClusterMonitor::Restore(const MonitorHistory& history, Instant now, WallMs time_ms) {
  health_.Restore(history, now, time_ms);
  loads_.Restore(history, now);
  for (const auto& [disk, record] : history.high_disks) {
    high_disks_[disk].Restore(record, now, time_ms);
    recently_high_.insert(disk);
  }
}

MonitorHistory ClusterMonitor::Save(const PlacementState& state, Instant now,
                                    WallMs time_ms) const {
  MonitorHistory history;
  health_.Save(history, now, time_ms);
  loads_.Save(history);
  for (const auto& [disk, probation] : high_disks_) {
    if (probation.Remembered(now)) history.high_disks[disk] = probation.Save(now, time_ms);
  }
  std::erase_if(history.speed_permille, [&](const auto& speed) {
    const NodeRecord* node = state.Node(speed.first);
    return node == nullptr || node->state == NodeState::kRemoved;
  });
  return history;
}

void ClusterMonitor::WatchDisks(const PlacementState& state, Instant now) {
  for (const auto& [id, received] : reports_) {
    for (const DiskReport& disk : received.report.disks) {
      if (!IsAboveHighMark(state.settings(), received.report, disk)) continue;
      high_disks_[disk.incarnation].OnFault(now);
      if (recently_high_.insert(disk.incarnation).second) changed_ = true;
    }
  }
  const auto recovered = [&](Incarnation disk) { return !high_disks_.at(disk).Active(now); };
  if (std::erase_if(recently_high_, recovered) > 0) changed_ = true;
}

// Their nodes keep reporting, so they are never called dead.
void ClusterMonitor::WatchUselessDisks(const PlacementState& state, Instant now, WallMs time_ms) {
  const std::chrono::seconds delay(state.settings().dead_node_delay_s);
  std::set<Incarnation> abandoned;
  for (const auto& [id, received] : reports_) {
    const bool expected = Alive(id, now) && !state.Node(id)->maintained(time_ms);
    const bool unreachable = Unreachable(id, now);
    for (const DiskReport& disk : received.report.disks) {
      if (!expected || !(unreachable || IsStalled(id, disk.incarnation))) {
        useless_since_.erase(disk.incarnation);
      } else if (now - useless_since_.try_emplace(disk.incarnation, now).first->second >
                 std::max<Duration>(delay, options_.suspect_after * kDeadAfterWindows)) {
        abandoned.insert(disk.incarnation);
      }
    }
  }
  if (std::exchange(abandoned_disks_, abandoned) != abandoned) changed_ = true;
}

// A stall that most nodes share leaves no better place to go to.
bool ClusterMonitor::IsStalled(NodeId node, Incarnation disk) const {
  const auto received = reports_.find(node);
  return received != reports_.end() && IsUnhealthy(node) &&
         std::ranges::count(received->second.report.health.stalled_disks, disk,
                            &StalledDisk::disk) > 0;
}

const DamagedReplica* ClusterMonitor::DamageOf(ShardId shard, const ReplicaPlace& place) const {
  const auto received = reports_.find(place.node);
  if (received == reports_.end()) return nullptr;
  const std::vector<DamagedReplica>& all = received->second.report.health.damaged;
  const auto found = std::ranges::find(all, ReplicaKey{shard, place.replica}, &DamagedReplica::key);
  return found == all.end() ? nullptr : &*found;
}

const ReplicaReport* ClusterMonitor::ReportOf(ShardId shard, const ReplicaPlace& place) const {
  const auto received = reports_.find(place.node);
  if (received == reports_.end()) return nullptr;
  for (const ReplicaReport& replica : ReplicasOf(received->second, shard)) {
    if (replica.key.replica == place.replica) return &replica;
  }
  return nullptr;
}

std::optional<std::uint64_t> ClusterMonitor::DiskBytes(const PlacementState& state,
                                                       ShardId shard) const {
  std::vector<const ReplicaReport*> replicas;
  for (const ReplicaPlace& place : state.Shard(shard)->entry.replicas) {
    if (const ReplicaReport* report = ReportOf(shard, place)) replicas.push_back(report);
  }
  ShardLoad load;
  estimates_.Estimate(shard, replicas, load);
  return load.disk_bytes;
}

// A node that joined during this leadership has been silent only since then.
Duration ClusterMonitor::SilenceOf(NodeId node, Instant now) const {
  if (const auto last = reports_.find(node); last != reports_.end()) return now - last->second.at;
  const auto known = known_since_.find(node);
  return known == known_since_.end() ? Duration::zero() : now - known->second;
}

bool ClusterMonitor::Alive(NodeId node, Instant now) const {
  const auto last = reports_.find(node);
  return last != reports_.end() && now - last->second.at <= options_.suspect_after;
}

bool ClusterMonitor::Silent(NodeId node, Instant now) const {
  return SilenceOf(node, now) > options_.suspect_after * kDeadAfterWindows;
}

bool ClusterMonitor::Unreachable(NodeId node, Instant now) const {
  if (links_.empty()) return false;
  std::set<NodeId> alive;
  for (const auto& [id, received] : reports_) {
    if (Alive(id, now)) alive.insert(id);
  }
  return links_.UnreachableNodes(alive).contains(node);
}

std::vector<NodeId> ClusterMonitor::Suspects(const PlacementState& state, Instant now) const {
  std::vector<NodeId> suspects = state.Members();
  std::set<NodeId> alive;
  for (const NodeId id : suspects) {
    if (Alive(id, now)) alive.insert(id);
  }
  // These count as silent, or idle shards would keep a leader that no replica can answer.
  const std::set<NodeId> unreachable = links_.UnreachableNodes(alive);
  std::erase_if(suspects, [&](NodeId id) {
    return SilenceOf(id, now) <= options_.suspect_after && !unreachable.contains(id);
  });
  return suspects;
}

std::vector<NodeId> ClusterMonitor::Unheard(const PlacementState& state, Instant now) const {
  std::vector<NodeId> unheard;
  for (const auto& [id, node] : state.nodes()) {
    if (IsExpected(node) && !Alive(id, now)) unheard.push_back(id);
  }
  return unheard;
}

bool ClusterMonitor::AwaitsFirstReports(const PlacementState& state, Instant now) const {
  return std::ranges::any_of(Unheard(state, now), [&](NodeId node) {
    return !reports_.contains(node) && SilenceOf(node, now) <= kFirstReport * options_.report_every;
  });
}

// Of two that say they lead, one is in the former epoch.
NodeId ClusterMonitor::LeaderOf(ShardId shard, Instant now) const {
  NodeId leader;
  Epoch epoch;
  for (const auto& [id, received] : reports_) {
    for (const ReplicaReport& replica : ReplicasOf(received, shard)) {
      if (!replica.leader || replica.epoch < epoch || !Alive(id, now)) continue;
      epoch = replica.epoch;
      leader = id;
    }
  }
  return leader;
}

bool ClusterMonitor::LedLately(ShardId shard, Instant now) const {
  const auto led = led_.find(shard);
  Instant last = led == led_.end() ? started_ : led->second;
  for (const auto& [id, received] : reports_) {
    if (std::ranges::any_of(ReplicasOf(received, shard), &ReplicaReport::leader))
      last = std::max(last, received.at);
  }
  return now - last <= kReportsOfASwitch * options_.report_every;
}

SplitCleanup ClusterMonitor::CleanupOf(const PlacementState& state, ShardId shard,
                                       Instant now) const {
  return FindSplitCleanup(state, shard, reports_, [&](NodeId id) { return Alive(id, now); });
}

ClusterView ClusterMonitor::View(const PlacementState& state, Instant now, WallMs time_ms) const {
  ClusterView view;
  view.state = &state;
  view.time_ms = time_ms;
  // Replicated time counts too, because a new leader has that in common with the old one.
  const auto overdue = [&](WallMs since_ms, Duration seen) {
    const std::uint64_t delay_s = state.settings().dead_node_delay_s;
    return seen > std::chrono::seconds(delay_s) || time_ms > since_ms + delay_s * 1000;
  };
  for (const auto& [id, node] : view.state->nodes()) {
    view.alive[id] = Alive(id, now);
    const bool maintained = node.maintained(time_ms);
    if (maintained) view.maintained.insert(id);
    view.dead_for_good[id] = !maintained && node.dead() &&
                             (CannotReturn(state, node) || IsEphemeralNodeLeaving(state) ||
                              overdue(node.dead_since_ms, SilenceOf(id, now)));
    for (const DiskRecord& disk : node.disks) {
      const bool missing = disk.missing_since_ms != 0;
      if (missing && !overdue(disk.missing_since_ms, {})) {
        view.awaited_disks.insert(disk.incarnation);
      }
    }
    const auto received = reports_.find(id);
    if (received == reports_.end()) continue;
    const NodeSplitReport& split = received->second.report.split;
    if (Alive(id, now)) view.workers += split.workers;
    if (received->second.report.profile.all_shards) view.all_shards.insert(id);
    for (const DiskReport& disk : received->second.report.disks) {
      view.disk_used_bytes[disk.incarnation] = disk.used_bytes;
      if (disk.full() && !disk.failed) view.full_disks.insert(disk.incarnation);
      if (IsStalled(id, disk.incarnation)) view.stalled_disks.insert(disk.incarnation);
    }
    const auto& vitals = received->second.report.vitals.disks;
    view.disk_vitals.insert(vitals.begin(), vitals.end());
    for (const PeerRoundTrip& link : received->second.report.latencies.peers) {
      // A saturated node must not look distant: its leaders would saturate the next one.
      const std::uint64_t queued_us =
          2 * (EventLoopLagUs(reports_, id) + EventLoopLagUs(reports_, link.peer));
      view.round_trips[{id, link.peer}] =
          std::chrono::microseconds(link.round_trip_us - std::min(link.round_trip_us, queued_us));
    }
  }
  AddLoads(view, now);
  const auto newcomers = NewReplicas(state, time_ms, kReportsOfASwitch * options_.report_every);
  for (const ShardRecord& shard : state.shards()) AddMembers(view, shard, newcomers, now);
  AddMembers(view, state.placement(), newcomers, now);
  ShardEstimates::FillGaps(view);
  health_.AddTo(view);
  links_.AddTo(view);
  view.recently_high_disks = recently_high_;
  view.abandoned_disks = abandoned_disks_;
  loads_.AddTo(view);
  return view;
}

// What a node said that is silent now counts for sizes only, where no other knows them: who
// leads is what the living say. Two of them may say that they do, one in the former epoch. The rows
// of a learner may still be on their way.
void ClusterMonitor::AddLoads(ClusterView& view, Instant now) const {
  std::map<ShardId, Epoch> led;                // in which epoch the leader leads
  std::map<ShardId, std::uint64_t> otherwise;  // bytes, as the others say
  std::map<ShardId, double> hot_ops;           // at replicas that see a hot tag
  for (const auto& [id, received] : reports_) {
    const bool alive = Alive(id, now);
    for (const ReplicaReport& replica : received.report.replicas) {
      const ShardRecord* shard = view.state->Shard(replica.key.shard);
      if (shard == nullptr) continue;  // a twin
      const MoveRecord* move = view.state->Move(shard->active_move);
      const bool arrives = move != nullptr && move->target.replica == replica.key.replica;
      if (!arrives && std::ranges::count(shard->entry.replicas, replica.key.replica,
                                         &ReplicaPlace::replica) == 0) {
        view.disk_leftover_bytes[replica.disk] +=
            replica.vitals ? replica.vitals->file_bytes : replica.bytes;
      }
      ShardLoad& load = view.loads[replica.key.shard];
      const bool whole = alive && replica.voter;
      std::uint64_t& bytes = whole ? load.bytes : otherwise[replica.key.shard];
      bytes = std::max(bytes, replica.bytes);
      load.answer_bytes = std::max(load.answer_bytes, replica.storage.answer_bytes);
      if (alive) load.ops_per_s += replica.ops_per_s;
      if (alive && replica.vitals) {
        load.local_reads_per_s += replica.vitals->local_reads_per_s;
        load.direct_reads_per_s += replica.vitals->direct_reads_per_s;
      }
      if (alive && replica.split.hot_tag) hot_ops[replica.key.shard] += replica.ops_per_s;
      if (!alive || !replica.leader || replica.epoch < led[replica.key.shard]) continue;
      led[replica.key.shard] = replica.epoch;
      load.leader = id;
      load.hot_tag = replica.split.hot_tag;
    }
  }
  // The leader does not see the reads that followers answer.
  for (const auto& [shard, ops] : hot_ops) {
    if (2 * ops > view.loads[shard].ops_per_s) view.loads[shard].hot_tag = true;
  }
  // A child that has not reported yet must not look like an empty shard that is ready to move.
  for (const ShardRecord& shard : view.state->shards()) {
    if (shard.id.value >= view.state->ranges().roots()) view.loads.try_emplace(shard.id);
  }
  for (auto& [shard, load] : view.loads) {
    if (load.bytes == 0) load.bytes = otherwise[shard];
    const SplitCleanup cleanup = CleanupOf(*view.state, shard, now);
    load.sweeping = cleanup.sweeping;
    load.uncompacted_splits = cleanup.uncompacted_splits;
  }
}

void ClusterMonitor::AddMembers(ClusterView& view, const ShardRecord& shard,
                                const std::set<ReplicaKey>& newcomers, Instant now) const {
  std::vector<const ReplicaReport*> current;
  Slot applied;
  for (const ReplicaPlace& place : shard.entry.replicas) {
    const ReplicaKey key{shard.id, place.replica};
    const ReplicaReport* report = ReportOf(shard.id, place);
    if (!Alive(place.node, now) ||
        (newcomers.contains(key) && (report == nullptr || !report->voter)))
      continue;
    if (const DamagedReplica* damage = DamageOf(shard.id, place)) {
      view.damaged.insert(key);
      if (damage->stuck_on != Errc::kOk) view.stuck[key] = damage->stuck_on;
    }
    if (report == nullptr) {
      view.unreported.insert(key);
      continue;
    }
    if (report->stuck()) view.stuck[key] = report->vitals->fetch_error;
    applied = std::max(applied, report->applied);
    current.push_back(report);
  }
  // A replica that has just started does not know yet that it needs a snapshot.
  std::erase_if(current, [&](const ReplicaReport* report) {
    const bool unconfirmed = report->vitals && report->vitals->unconfirmed;
    const bool behind = report->behind || (unconfirmed && report->applied < applied);
    if (behind) view.behind.insert({shard.id, report->key.replica});
    return behind || !report->voter;
  });
  const auto load = view.loads.find(shard.id);
  if (load != view.loads.end()) estimates_.Estimate(shard.id, current, load->second);
}

void ClusterMonitor::SmoothLoads(const ClusterView& view, Instant now) {
  if (now - smoothed_at_ < 1s) return;
  Duration elapsed = now - std::exchange(smoothed_at_, now);
  // An idle cluster is looked at rarely, and the first requests do not stand for that whole time.
  const bool idle = std::ranges::all_of(
      view.loads, [](const auto& shard) { return shard.second.ops_per_s == 0; });
  if (std::exchange(was_idle_, idle) && !idle) elapsed = 1s;
  estimates_.Remember(view, elapsed, now);
}

}  // namespace decree::rebalance
