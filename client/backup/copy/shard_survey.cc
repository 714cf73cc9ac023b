#include "client/backup/copy/shard_survey.h"

#include <mutex>
#include <thread>

#include "client/backup/copy/frozen_files.h"
#include "client/bulk/backup_threads.h"
#include "client/bulk/progress.h"
#include "kv/api/command.h"
#include "kv/api/split.h"

namespace decree::bulk {
namespace {

constexpr std::uint32_t kSurveyThreads = 32;
constexpr std::chrono::milliseconds kSurveyTimeout{3000};
constexpr int kSurveyRounds = 4;
constexpr std::chrono::seconds kSurveyPause{1};

// A child starts on its parent's nodes. False: the map has every split already.
bool AddUnpublishedChildren(client::NodeCaller& calls, ShardMap& map) {
  ShardRanges ranges = map.ranges();
  const std::vector<ShardAtDepth> all = ranges.All();
  const std::string probe = Encode(ScanRequest{.limit = 1, .consistency = Consistency::kStale});
  const auto timeout_ms = static_cast<std::uint64_t>(kSurveyTimeout.count());
  std::mutex mutex;
  const auto ask = [&](std::uint32_t index) -> Status {
    const ShardAtDepth shard = all[index];
    for (const ReplicaPlace& place : map.Find(shard.id)->replicas) {
      const auto range = RangeInRefusal(
          calls.Call(place.node, {Method::kScan, shard.id, timeout_ms, probe, {shard.depth}}));
      const std::lock_guard lock(mutex);
      if (range) ranges.Learn({range->shard, range->depth});
    }
    return {};
  };
  if (!ForEachShard(static_cast<std::uint32_t>(all.size()), kSurveyThreads, ask)) return false;
  for (const ShardAtDepth shard : ranges.All()) {
    if (map.Find(shard.id) == nullptr)
      map.children.emplace(shard.id, *map.Find(ParentOf(shard.id)));
  }
  return ranges.All().size() > all.size();
}

}  // namespace

Result<ShardMap> FetchReachableMap(client::NodeCaller& calls) {
  const auto fetched = calls.FetchMap(kSurveyTimeout);
  if (!fetched) return fetched.error();
  ShardMap map = **fetched;
  std::mutex mutex;
  const auto ask = [&](std::uint32_t index) -> Status {
    const NodeId node = (*fetched)->nodes[index].node;
    const auto timeout_ms = static_cast<std::uint64_t>(kSurveyTimeout.count());
    if (calls.Call(node, {Method::kGetMap, {}, timeout_ms, {}}).code == Errc::kOk) return {};
    const std::lock_guard lock(mutex);
    std::erase_if(map.nodes, [node](const NodeAddress& address) { return address.node == node; });
    const auto silent = [node](const ReplicaPlace& place) { return place.node == node; };
    for (ShardEntry& shard : map.shards) std::erase_if(shard.replicas, silent);
    for (auto& [id, shard] : map.children) std::erase_if(shard.replicas, silent);
    return {};
  };
  const auto nodes = static_cast<std::uint32_t>(map.nodes.size());
  const Status asked = ForEachShard(nodes, kSurveyThreads, ask);
  if (!asked) return asked.error();
  while (AddUnpublishedChildren(calls, map)) {
  }
  return map;
}

Result<std::set<std::uint32_t>> FindLeaderlessShards(client::NodeCaller& calls,
                                                     const ShardMap& reachable) {
  const std::vector<ShardAtDepth> all = reachable.ranges().All();
  std::set<std::uint32_t> leaderless;
  const auto shards = static_cast<std::uint32_t>(all.size());
  for (std::uint32_t shard = 0; shard < shards; ++shard) leaderless.insert(shard);
  std::mutex mutex;
  for (int round = 0; round < kSurveyRounds && !leaderless.empty(); ++round) {
    if (round > 0) std::this_thread::sleep_for(kSurveyPause);
    const std::set<std::uint32_t> open = leaderless;
    const auto ask = [&](std::uint32_t shard) -> Status {
      if (Interrupted()) return GivenUp();
      if (!open.contains(shard)) return {};
      const Status led = FrozenFiles::CheckLeader(calls, reachable, all[shard]);
      if (!led) return led.error() == Errc::kUnavailable ? Status() : led;
      const std::lock_guard lock(mutex);
      leaderless.erase(shard);
      return {};
    };
    const Status asked = ForEachShard(shards, kSurveyThreads, ask);
    if (!asked) return asked.error();
  }
  return leaderless;
}

}  // namespace decree::bulk
