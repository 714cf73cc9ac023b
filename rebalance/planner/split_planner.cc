#include "rebalance/planner/split_planner.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <set>
#include <utility>

#include "kv/base/bug.h"
#include "rebalance/monitor/worker_index.h"

namespace decree::rebalance {
namespace {

constexpr std::size_t kReplicasPerDisk = 4;
constexpr std::size_t kShardsPerWorker = 4;
constexpr WallMs kRestAfterSplitMs = 600'000;
constexpr WallMs kRestAfterRollbackMs = 60'000;
constexpr double kLopsidedShare = 0.9;
// Below both, a store gains nothing from more nodes, and more shards would slow its scans.
constexpr std::uint64_t kMinBytesToSpread = std::uint64_t{16} << 20;
constexpr double kMinOpsToSpread = 100;
// Each one doubles the rows that scans and compactions have to pass.
constexpr Depth kMaxUncompactedSplits = 3;
// A new leader's averages of the load need this long, and shards may have had elections too.
constexpr WallMs kInheritedWaitGraceMs = 60'000;

struct SplitRule {
  WallMs hold_ms;  // for which the cause must last
  WallMs rest_ms;  // after the shard's last split
  const char* reason;
};

SplitRule RuleOf(SplitCause cause) {
  constexpr std::array<SplitRule, 5> kRules = {{
      {60'000, kRestAfterSplitMs, "the shard is larger than split_bytes"},
      {10'000, 0, "there are too few shards for the disks"},
      {300'000, kRestAfterSplitMs, "the shard is busier than split_ops_per_s"},
      {0, 0, "the shard will soon be too large to split on its disk"},
      // The workers' loads are averages over this rest.
      {0, 20'000, "its worker is saturated, and others have time to spare"},
  }};
  return kRules.at(static_cast<std::size_t>(cause));
}

ShardLoad LoadOfShard(const ClusterView& view, ShardId shard) {
  const auto load = view.loads.find(shard);
  return load == view.loads.end() ? ShardLoad{} : load->second;
}

double LastingOps(const ShardLoad& load) {
  return load.steady_ops_per_s.value_or(load.lasting_ops_per_s.value_or(load.worker_ops_per_s()));
}

// A rate that only fluctuates around the limit would otherwise exceed it long enough some day.
bool IsBusierThan(const ShardLoad& load, double limit) {
  constexpr double kFluctuation = 1.1;
  const double average = load.lasting_ops_per_s.value_or(load.worker_ops_per_s());
  return std::clamp(LastingOps(load), average / kFluctuation, average * kFluctuation) > limit;
}

struct DiskDemand {
  std::size_t min_shards = 1;  // below this, splitting begins
  std::size_t shards = 1;      // it goes on to a power of two, so that the shards have equal sizes
  bool has_empty_disks = false;
};

DiskDemand DemandOfDisks(const PlacementState& state) {
  std::size_t nodes = 0;
  std::size_t disks = 0;
  for (const auto& [id, node] : state.nodes()) {
    const auto working = std::ranges::count_if(node.disks, &DiskRecord::takes_replicas);
    if (node.state != NodeState::kUp || working == 0) continue;
    ++nodes;
    disks += static_cast<std::size_t>(working);
  }
  const std::size_t copies = std::min<std::size_t>(state.settings().replicas, nodes);
  if (copies == 0 || disks <= copies) return {};
  const std::size_t shards = (kReplicasPerDisk * disks + copies - 1) / copies;
  return {shards, std::bit_ceil(shards), disks > copies * state.shards().size()};
}

bool IsSmallAndIdle(const ClusterView& view) {
  std::uint64_t bytes = 0;
  double ops_per_s = 0;
  for (const auto& [shard, load] : view.loads) {
    if (shard == kPlacementShard) continue;
    bytes += load.bytes;
    ops_per_s += load.worker_ops_per_s();
  }
  return bytes < kMinBytesToSpread && ops_per_s < kMinOpsToSpread;
}

// The causes that hold now, each with its time in `earlier` or else the present one.
SplitWaits FindCauses(const ClusterView& view, const SplitWaits& earlier) {
  const PlacementState& state = *view.state;
  const SplitSettings& settings = state.settings().split;
  SplitWaits causes;
  if (!settings.automatic) return causes;
  const auto add = [&](ShardId shard, SplitCause cause) {
    const auto known = earlier.find({shard, cause});
    causes[{shard, cause}] = known == earlier.end() ? view.time_ms : known->second;
  };
  const std::size_t shards = state.shards().size();
  const DiskDemand demand = DemandOfDisks(state);
  const auto since = earlier.find({{}, SplitCause::kNodes});
  const bool begun =
      since != earlier.end() && view.time_ms >= since->second + RuleOf(SplitCause::kNodes).hold_ms;
  if (begun ? shards < demand.shards : shards < demand.min_shards && !IsSmallAndIdle(view)) {
    add({}, SplitCause::kNodes);
  }
  for (const ShardRecord& shard : state.shards()) {
    const ShardLoad load = LoadOfShard(view, shard.id);
    if (load.bytes > settings.bytes && !load.sweeping) add(shard.id, SplitCause::kSize);
    const bool busy = IsBusierThan(load, static_cast<double>(settings.ops_per_s));
    if (busy && shards < kShardsPerWorker * view.workers) add(shard.id, SplitCause::kLoad);
  }
  return causes;
}

// The last split that was tried on the shard, or that created it.
const MoveRecord* LastSplitOf(const PlacementState& state, ShardId shard) {
  for (auto it = state.moves().rbegin(); it != state.moves().rend(); ++it) {
    const MoveRecord& move = it->second;
    if (move.splits() && (move.shard == shard || move.split->child() == shard)) return &move;
  }
  return nullptr;
}

// Keys with one tag stay together, so the next split would most likely leave the shard whole again.
bool IsLopsided(const ClusterView& view, ShardId shard, const MoveRecord& split) {
  const ShardRange& range = split.split->range;
  std::uint64_t both = 0;
  for (const ShardAtDepth part : view.state->ranges().Within({range.shard, range.depth})) {
    both += LoadOfShard(view, part.id).bytes;
  }
  const std::uint64_t own = LoadOfShard(view, shard).bytes;
  return static_cast<double>(own) >= kLopsidedShare * static_cast<double>(both) &&
         own < 2 * split.bytes_total;
}

// The rule and the reason for which the planner leaves alone a shard that could split.
std::optional<std::pair<std::string, std::string>> WhyLeftAlone(const ClusterView& view,
                                                                ShardId shard, SplitCause cause) {
  if ((cause == SplitCause::kLoad || cause == SplitCause::kSaturation) &&
      LoadOfShard(view, shard).hot_tag && !DECREE_BUG(HOT_TAG_IGNORED)) {
    return {{"hot_tag", "most requests are for one key or tag, which a split cannot divide"}};
  }
  if (view.differing.contains(shard)) return {{"unhealthy", "its replicas differ"}};
  if (LoadOfShard(view, shard).uncompacted_splits >= kMaxUncompactedSplits) {
    return {{"compacting", "it still stores the keys of several earlier splits"}};
  }
  const MoveRecord* last = LastSplitOf(*view.state, shard);
  if (last == nullptr) return std::nullopt;
  const bool done = last->stage == Stage::kDone;
  const WallMs rest = done ? RuleOf(cause).rest_ms : kRestAfterRollbackMs;
  // Two splits in a row share one compaction, which a saturated node can hardly afford twice.
  const bool shares_compaction =
      done && cause == SplitCause::kSaturation && LoadOfShard(view, shard).uncompacted_splits == 1;
  if (view.time_ms < last->finished_ms + rest && !shares_compaction) {
    return {{"resting", done ? "the shard has just split" : "its last split was rolled back"}};
  }
  if ((cause == SplitCause::kSize || cause == SplitCause::kSpace) && done &&
      IsLopsided(view, shard, *last)) {
    return {{"lopsided", "the last split left it nearly whole; it splits once it has doubled"}};
  }
  return std::nullopt;
}

std::optional<SplitObstacle> FindFullDisk(const ClusterView& view, const ReplicaPlace& place,
                                          std::uint64_t bytes) {
  const auto& disks = view.state->Node(place.node)->disks;
  const auto disk = std::ranges::find(disks, place.disk, &DiskRecord::incarnation);
  const auto used = view.disk_used_bytes.find(place.disk);
  if (disk == disks.end() || used == view.disk_used_bytes.end()) return std::nullopt;
  const std::uint64_t limit = DiskLimits(view.state->settings(), disk->capacity_bytes).ForTarget();
  if (used->second + bytes <= limit) return std::nullopt;
  return SplitObstacle{
      "disk_full",
      {Errc::kImpossible,
       "disk " + disk->path + " of node " + ToString(place.node) + " would be more than " +
           DescribeDiskUse(limit, disk->capacity_bytes) +
           " full with a second copy of the shard; free space or add a larger disk"}};
}

// A split needs room for a second copy. A shard that has outgrown that could leave its disk only
// for a larger one. Doubling takes four times its size: more data, more reserve, and the copy.
bool OutgrowsItsDisk(const ClusterView& view, ShardId shard) {
  constexpr std::uint64_t kLargePart = 10;  // of the capacity
  const ShardLoad load = LoadOfShard(view, shard);
  if (!view.state->settings().split.automatic || !load.disk_bytes || load.sweeping ||
      load.uncompacted_splits > 0)
    return false;
  const auto live = static_cast<std::uint64_t>(static_cast<double>(load.bytes) * load.compression);
  return std::ranges::any_of(view.state->Shard(shard)->entry.replicas,
                             [&](const ReplicaPlace& place) {
                               const DiskRecord* disk = view.state->Disk(place);
                               return disk != nullptr && live > disk->capacity_bytes / kLargePart &&
                                      FindFullDisk(view, place, 4 * live);
                             });
}

// Two shards need twice the log entries and messages of one, on all their replicas. Unlike a
// transfer, a split therefore gains only if another worker is mostly idle.
bool CouldSplitRelieve(double load, double busy_load) {
  constexpr double kMostlyIdle = 0.45;  // below 0.5, towards which old loads are pulled
  return load <= kMostlyIdle && CouldRelieve(load, busy_load);
}

// Those with more than a worker's share of the requests. Transfers and moves can spread the others.
std::vector<ShardId> FindSaturatingShards(const ClusterView& view) {
  constexpr double kNoiseFactor = 1.2;
  std::vector<ShardId> found;
  const PlacementState& state = *view.state;
  if (!state.settings().split.automatic) return found;
  double least_load = 1;
  std::size_t workers = 0;
  for (const auto& [id, loads] : view.worker_loads) {
    const NodeRecord* node = state.Node(id);
    if (node == nullptr || node->state != NodeState::kUp || view.maintained.contains(id) ||
        view.HealthOf(id).unhealthy())
      continue;
    least_load = std::min(least_load, std::ranges::min(loads));
    workers += loads.size();
  }
  if (state.shards().size() >= kShardsPerWorker * workers) return found;
  double total = 0;
  for (const ShardRecord& shard : state.shards()) total += LastingOps(LoadOfShard(view, shard.id));
  const double share =
      std::max(kMinOpsToSpread, kNoiseFactor * total / static_cast<double>(workers));
  for (const ShardRecord& shard : state.shards()) {
    const ShardLoad load = LoadOfShard(view, shard.id);
    const auto leader = view.worker_loads.find(load.leader);
    // Below that rate, the leader no longer reports a hot tag.
    if (leader == view.worker_loads.end() || LastingOps(load) <= share ||
        load.worker_ops_per_s() < kMinOpsToSpread)
      continue;
    const std::vector<double>& loads = leader->second;
    if (CouldSplitRelieve(least_load, loads[WorkerIndexOf(shard.id, loads.size())]))
      found.push_back(shard.id);
  }
  return found;
}

// Collects the advice for one view. A disk runs one split at a time.
class SplitAdviser {
 public:
  explicit SplitAdviser(const ClusterView& view)
      : view_(view), state_(*view.state), demand_(DemandOfDisks(state_)) {
    for (const MoveRecord* move : state_.ActiveMoves()) {
      for (const ReplicaPlace& twin : move->split->twins) busy_disks_.insert(twin.disk);
      shards_ += move->splits() ? 1 : 0;
      splitting_ |= move->splits() && !move->paused;
    }
  }

  SplitAdvice Advise(const SplitWaits& causes) && {
    std::vector<ShardId> shards;
    for (const ShardRecord& shard : state_.shards()) shards.push_back(shard.id);
    if (!causes.empty()) {
      std::ranges::sort(shards, {}, [&](ShardId id) { return std::pair(DepthOf(id), id); });
    }
    const auto for_disks = causes.find({{}, SplitCause::kNodes});
    for_disks == causes.end() ? ExplainTooFewShards() : SplitForDisks(shards, for_disks->second);
    for (const ShardId shard : shards) {
      if (IsBeingCompacted(shard)) advice_.shrinking.insert(shard);
      if (!state_.IsSplitting(shard) && OutgrowsItsDisk(view_, shard)) {
        advice_.pending.push_back(Consider(shard, SplitCause::kSpace, view_.time_ms));
      }
      for (const SplitCause cause : {SplitCause::kSize, SplitCause::kLoad}) {
        const auto since = causes.find({shard, cause});
        if (since == causes.end() || state_.IsSplitting(shard)) continue;
        advice_.pending.push_back(Consider(shard, cause, since->second));
      }
    }
    for (const ShardId shard : FindSaturatingShards(view_)) {
      if (state_.IsSplitting(shard)) continue;
      advice_.pending.push_back(Consider(shard, SplitCause::kSaturation, view_.time_ms));
    }
    return std::move(advice_);
  }

 private:
  Depth DepthOf(ShardId shard) const { return state_.ranges().RangeOf(shard).depth; }

  // A compaction that lacks space must not hold up for good the moves that would free some.
  bool IsBeingCompacted(ShardId shard) const {
    const ShardLoad load = LoadOfShard(view_, shard);
    if (load.uncompacted_splits == 0 && !load.sweeping) return false;
    const MoveRecord* split = LastSplitOf(state_, shard);
    return split != nullptr && view_.time_ms < split->finished_ms + kRestAfterSplitMs;
  }

  void ExplainTooFewShards() {
    if (shards_ >= demand_.min_shards) return;
    if (state_.settings().split.automatic) {
      advice_.pending.push_back(
          {{},
           {},
           "small_and_idle",
           "no split: the store is too small and idle to gain from more disks; it splits at " +
               std::to_string(kMinBytesToSpread >> 20) + " MiB or " +
               std::to_string(static_cast<int>(kMinOpsToSpread)) + " requests/s"});
    } else if (demand_.has_empty_disks) {
      advice_.pending.push_back(
          {{},
           {},
           "split_off",
           "no split: some disks stay empty, because the setting split is off; run `decree shard "
           "split --to " +
               std::to_string(demand_.shards) + "`"});
    }
  }

  // Reports only the next of these splits, or else the first obstacle.
  void SplitForDisks(const std::vector<ShardId>& shards, WallMs since_ms) {
    std::optional<PendingSplit> next;
    for (const ShardId shard : shards) {
      if (shards_ >= demand_.shards || (std::size_t{1} << DepthOf(shard)) >= demand_.shards) break;
      if (state_.IsSplitting(shard)) continue;
      PendingSplit split = Consider(shard, SplitCause::kNodes, since_ms);
      if (!next || (!next->starts_in_s && split.starts_in_s)) next = std::move(split);
    }
    const bool paused = !splitting_ && advice_.start.empty() && !busy_disks_.empty();
    const MoveRecord* move = next ? state_.Move(state_.Shard(next->shard)->active_move) : nullptr;
    if (!paused && (!next || next->starts_in_s || (move != nullptr && !move->paused))) {
      advice_.shrinking.insert(shards.begin(), shards.end());
      advice_.planned_shards = demand_.shards;
    }
    if (!next) return;
    next->reason += "; the disks need " + std::to_string(demand_.shards) + " shards";
    advice_.pending.push_back(*std::move(next));
  }

  // Starts the split if it is due.
  PendingSplit Consider(ShardId shard, SplitCause cause, WallMs since_ms) {
    auto refusal = WhyLeftAlone(view_, shard, cause);
    if (const auto obstacle = FindSplitObstacle(view_, shard, /*during_sweep=*/true)) {
      refusal = {obstacle->rule, obstacle->error.detail()};
    }
    if (refusal) return {shard, {}, refusal->first, "no split: " + refusal->second};
    const WallMs due_ms = std::max(since_ms + RuleOf(cause).hold_ms, view_.time_ms);
    const std::uint64_t seconds = (due_ms - view_.time_ms + 999) / 1000;
    const ShardEntry& entry = state_.Shard(shard)->entry;
    const auto busy = [&](const ReplicaPlace& place) { return busy_disks_.contains(place.disk); };
    if (seconds == 0 && std::ranges::none_of(entry.replicas, busy)) {
      for (const ReplicaPlace& place : entry.replicas) busy_disks_.insert(place.disk);
      ++shards_;
      advice_.start.push_back({shard, entry.epoch, MoveCause::kBalance, RuleOf(cause).reason});
    }
    const std::string when = seconds > 0 ? "in " + std::to_string(seconds) + " s"
                                         : "now, after any repair, drain or other split";
    return {shard, seconds, "split_pending",
            "shard " + ToString(shard) + " splits " + when + ": " + RuleOf(cause).reason};
  }

  const ClusterView& view_;
  const PlacementState& state_;
  const DiskDemand demand_;
  std::size_t shards_ = state_.shards().size();  // with those that are being split off
  bool splitting_ = false;
  std::set<Incarnation> busy_disks_;
  SplitAdvice advice_;
};

}  // namespace

std::optional<SplitObstacle> FindSplitObstacle(const ClusterView& view, ShardId shard,
                                               bool during_sweep) {
  if (const Status possible = view.state->CheckSplit(shard); !possible) {
    const bool moves = possible.error() == Errc::kConflict;
    return SplitObstacle{moves ? "in_flight" : "cannot_split", possible.error()};
  }
  const std::string name = "shard " + ToString(shard);
  const ShardLoad load = LoadOfShard(view, shard);
  // Each half that still shares files gets its own copy when it is compacted.
  const std::uint64_t answer_copies = load.answer_bytes * ((2U << load.uncompacted_splits) - 1);
  for (const ReplicaPlace& place : view.state->Shard(shard)->entry.replicas) {
    const auto alive = view.alive.find(place.node);
    if (alive == view.alive.end() || !alive->second ||
        view.behind.contains({shard, place.replica})) {
      return SplitObstacle{
          "unhealthy",
          {Errc::kImpossible, "the replica of " + name + " on node " + ToString(place.node) +
                                  " is not responding or is behind"}};
    }
    if (auto full = FindFullDisk(view, place, load.space() + answer_copies)) return full;
  }
  if (load.sweeping && !during_sweep) {
    return SplitObstacle{"sweeping",
                         {Errc::kConflict, name + " is still removing the keys of its last split"}};
  }
  return std::nullopt;
}

void SplitPlanner::Observe(const ClusterView& view) {
  if (!first_observed_ms_) {
    first_observed_ms_ = view.time_ms;
    if (!DECREE_BUG(SPLIT_WAITS_FORGOTTEN)) waits_ = inherited_ = view.state->split_waits();
  }
  waits_ = FindCauses(view, waits_);
  std::erase_if(inherited_, [&](const auto& wait) { return waits_.contains(wait.first); });
  if (view.time_ms >= *first_observed_ms_ + kInheritedWaitGraceMs) inherited_.clear();
  waits_.insert(inherited_.begin(), inherited_.end());
}

SplitAdvice SplitPlanner::Advise(const ClusterView& view) const {
  const SplitWaits& known = first_observed_ms_ ? waits_ : view.state->split_waits();
  return SplitAdviser(view).Advise(FindCauses(view, known));
}

}  // namespace decree::rebalance
