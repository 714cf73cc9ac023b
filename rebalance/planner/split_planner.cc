#include "rebalance/planner/split_planner.h"

#include <algorithm>
#include <array>
#include <set>

#include "kv/base/bug.h"

namespace decree::rebalance {
namespace {

using SplitCause = SplitPlanner::Cause;

constexpr std::array<SplitCause, 3> kSplitCauses = {SplitCause::kSize, SplitCause::kNodes,
                                                    SplitCause::kLoad};
constexpr std::size_t kReplicasPerDisk = 4;
constexpr std::size_t kShardsPerWorker = 4;
constexpr WallMs kRestAfterSplitMs = 600'000;
constexpr WallMs kRestAfterRollbackMs = 60'000;
constexpr double kLopsidedShare = 0.9;

Duration HoldTimeOf(SplitCause cause) {
  constexpr std::array<Duration, 3> kTimes = {1min, 10min, 5min};
  return kTimes.at(static_cast<std::size_t>(cause));
}

ShardLoad LoadOfShard(const ClusterView& view, ShardId shard) {
  const auto load = view.loads.find(shard);
  return load == view.loads.end() ? ShardLoad{} : load->second;
}

// Whether there are disks to spread over, and too few replicas to spread.
bool HasIdleDisks(const ClusterView& view) {
  std::size_t disks = 0;
  for (const auto& [id, node] : view.state->nodes()) {
    if (node.state != NodeState::kUp) continue;
    disks += static_cast<std::size_t>(
        std::ranges::count(node.disks, DiskState::kOk, &DiskRecord::state));
  }
  std::size_t replicas = 0;
  std::size_t most = 0;
  for (const ShardRecord& shard : view.state->shards()) {
    replicas += shard.entry.replicas.size();
    most = std::max(most, shard.entry.replicas.size());
  }
  return disks > most && replicas < kReplicasPerDisk * disks;
}

bool CauseHolds(const ClusterView& view, ShardId shard, SplitCause cause, bool idle_disks) {
  const SplitSettings& settings = view.state->settings().split;
  const ShardLoad load = LoadOfShard(view, shard);
  if (cause == SplitCause::kNodes) return idle_disks;
  if (cause == SplitCause::kSize) return load.bytes > settings.bytes && !load.sweeping;
  return load.lasting_ops_per_s.value_or(load.ops_per_s) >
             static_cast<double>(settings.ops_per_s) &&
         view.state->shards().size() < kShardsPerWorker * view.workers;
}

std::string ReasonToSplit(SplitCause cause) {
  constexpr std::array<const char*, 3> kReasons = {"the shard is larger than split_bytes",
                                                   "there are too few shards for the disks",
                                                   "the shard is busier than split_ops_per_s"};
  return kReasons.at(static_cast<std::size_t>(cause));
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
  if (cause == SplitCause::kLoad && LoadOfShard(view, shard).hot_tag &&
      !DECREE_BUG_HOT_TAG_IGNORED) {
    return {{"hot_tag", "most requests are for one key or tag, which a split cannot divide"}};
  }
  const MoveRecord* last = LastSplitOf(*view.state, shard);
  if (last == nullptr) return std::nullopt;
  const bool done = last->stage == Stage::kDone;
  const WallMs rest = !done                         ? kRestAfterRollbackMs
                      : cause == SplitCause::kNodes ? 0
                                                    : kRestAfterSplitMs;
  if (view.time_ms < last->finished_ms + rest) {
    return {{"resting", done ? "the shard has just split" : "its last split was rolled back"}};
  }
  if (cause == SplitCause::kSize && done && IsLopsided(view, shard, *last)) {
    return {{"lopsided", "the last split left it nearly whole; it splits once it has doubled"}};
  }
  return std::nullopt;
}

std::optional<SplitObstacle> FindFullDisk(const ClusterView& view, const ReplicaPlace& place,
                                          std::uint64_t bytes) {
  const auto& disks = view.state->Node(place.node)->disks;
  const auto disk = std::ranges::find(disks, place.disk, &DiskRecord::incarnation);
  const auto used = view.disk_used_bytes.find(place.disk);
  if (disk == disks.end() || disk->capacity_bytes == 0 || used == view.disk_used_bytes.end() ||
      static_cast<double>(used->second + bytes) <=
          kFullShare * static_cast<double>(disk->capacity_bytes)) {
    return std::nullopt;
  }
  return SplitObstacle{
      "disk_full",
      {Errc::kImpossible, "disk " + disk->path + " of node " + ToString(place.node) +
                              " would be more than 85 % full with a second copy "
                              "of the shard; free space first"}};
}

}  // namespace

std::optional<SplitObstacle> FindSplitObstacle(const ClusterView& view, ShardId shard, bool force) {
  if (const Status possible = view.state->CheckSplit(shard); !possible) {
    const bool moves = possible.error() == Errc::kConflict;
    return SplitObstacle{moves ? "in_flight" : "cannot_split", possible.error()};
  }
  const std::string name = "shard " + ToString(shard);
  const ShardLoad load = LoadOfShard(view, shard);
  for (const ReplicaPlace& place : view.state->Shard(shard)->entry.replicas) {
    const auto alive = view.alive.find(place.node);
    if (alive == view.alive.end() || !alive->second ||
        view.behind.contains({shard, place.replica})) {
      return SplitObstacle{
          "unhealthy",
          {Errc::kImpossible, "the replica of " + name + " on node " + ToString(place.node) +
                                  " is not responding or is behind"}};
    }
    if (auto full = FindFullDisk(view, place, load.bytes)) return full;
  }
  if (load.sweeping) {
    return SplitObstacle{"sweeping",
                         {Errc::kConflict, name + " is still removing the keys of its last split"}};
  }
  if (force || view.old_client.empty() || DECREE_BUG_OLD_CLIENTS_IGNORED) return std::nullopt;
  return SplitObstacle{
      "old_clients",
      {Errc::kImpossible, "a client library at " + view.old_client +
                              " that cannot follow a split was served within the last day; upgrade "
                              "it, or use --force to split regardless"}};
}

void SplitPlanner::Observe(const ClusterView& view, Instant now) {
  if (!view.state->settings().split.automatic) return since_.clear();
  const bool idle_disks = HasIdleDisks(view);
  for (const ShardRecord& shard : view.state->shards()) {
    for (const SplitCause cause : kSplitCauses) {
      if (!CauseHolds(view, shard.id, cause, idle_disks)) {
        since_.erase({shard.id, cause});
        continue;
      }
      // The lack of shards is the cluster's, so a new child need not wait for it again.
      const auto first = since_.find({ShardId{0}, SplitCause::kNodes});
      const bool inherits = cause == SplitCause::kNodes && first != since_.end();
      since_.try_emplace({shard.id, cause}, inherits ? first->second : now);
    }
  }
}

SplitAdvice SplitPlanner::Advise(const ClusterView& view, Instant now) const {
  const PlacementState& state = *view.state;
  std::vector<std::pair<ShardId, SplitCause>> due;
  for (const auto& [key, since] : since_) {
    if (now - since >= HoldTimeOf(key.second)) due.push_back(key);
  }
  std::ranges::sort(
      due, {}, [&](auto key) { return std::pair(state.ranges().RangeOf(key.first).depth, key); });
  std::set<Incarnation> busy_disks;
  bool splitting = false;
  for (const MoveRecord* move : state.ActiveMoves()) {
    for (const ReplicaPlace& twin : move->split->twins) busy_disks.insert(twin.disk);
    splitting = splitting || move->splits();
  }
  SplitAdvice advice;
  for (const auto& [id, cause] : due) {
    const ShardEntry& entry = state.Shard(id)->entry;
    const auto busy = [&](const ReplicaPlace& place) { return busy_disks.contains(place.disk); };
    // One more shard may be enough for the disks, so those splits go one at a time.
    if (std::ranges::any_of(entry.replicas, busy) || (splitting && cause == SplitCause::kNodes)) {
      continue;
    }
    auto refusal = WhyLeftAlone(view, id, cause);
    if (const auto obstacle = FindSplitObstacle(view, id, false)) {
      refusal = {obstacle->rule, obstacle->error.detail()};
    }
    if (refusal) {
      advice.rejected.push_back({id, {}, {}, refusal->first, "no split: " + refusal->second});
      continue;
    }
    for (const ReplicaPlace& place : entry.replicas) busy_disks.insert(place.disk);
    splitting = true;
    advice.start.push_back({id, entry.epoch, MoveCause::kBalance, ReasonToSplit(cause)});
  }
  return advice;
}

}  // namespace decree::rebalance
