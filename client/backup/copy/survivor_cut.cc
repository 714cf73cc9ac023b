#include "client/backup/copy/survivor_cut.h"

#include <optional>
#include <vector>

#include "client/bulk/cluster_time.h"
#include "client/bulk/progress.h"
#include "kv/base/check.h"

namespace decree::bulk {
namespace {

constexpr int kTriesWithALeader = 10;
constexpr int kTriesOfASurvivor = 3;

// The newest first.
std::vector<ShardAtDepth> SelfAndAncestors(ShardAtDepth shard, std::uint32_t roots) {
  ShardRange range = RangeOf({shard.id, 0}, roots);
  std::vector<ShardAtDepth> lineage = {{range.shard, 0}};
  while (range.depth < shard.depth) {
    range = range.HalfOf(shard.id);
    lineage.insert(lineage.begin(), {range.shard, range.depth});
  }
  DECREE_CHECK(lineage.front() == shard);
  return lineage;
}

template <class T>
bool NeedsOtherSource(const CopyResult<T>& result) {
  return !result && result.error().cause == CopyFailure::Cause::kSourceFailed;
}

}  // namespace

CopyResult<> SurvivorCut::Provide(std::uint32_t shard, const CopyFiles& copy) {
  if (!leaderless_.contains(shard)) {
    if (CopyResult<> current = ProvideCurrent(shard, copy); !NeedsOtherSource(current)) {
      return current;
    }
  }
  return ProvideStale(shard, copy);
}

// From a replica that holds everything that the shard's leader has acknowledged.
CopyResult<> SurvivorCut::ProvideCurrent(std::uint32_t shard, const CopyFiles& copy) {
  using enum CopyFailure::Cause;
  const ShardAtDepth id = state_.shards[shard];
  for (int tries = 0; tries < kTriesWithALeader; ++tries) {
    const auto files =
        FrozenFiles::Open(calls_, state_.map, id, state_.wanted[shard], state_.failed);
    if (Interrupted()) return CopyFailed(kFinal, GivenUp());
    if (files) {
      const CopyResult<Slot> copied = copy(**files, std::nullopt);
      if (!NeedsOtherSource(copied)) return copied.transform([](Slot) {});
    } else if (files.error() == Errc::kConflict) {
      return CopyFailed(kFinal, files.error());
    } else if (!FrozenFiles::CheckLeader(calls_, state_.map, id)) {
      break;
    }
  }
  return CopyFailed(kSourceFailed, Errc::kUnavailable);
}

// If no member has the shard, any node may: one that the map does not list yet, or one that missed
// the split which created the shard.
CopyResult<> SurvivorCut::ProvideStale(std::uint32_t shard, const CopyFiles& copy) {
  const ShardAtDepth id = state_.shards[shard];
  std::deque<NodeId> members;
  for (const ReplicaPlace& place : state_.map.Find(id.id)->replicas) members.push_back(place.node);
  std::deque<NodeId> all;
  for (const NodeAddress& address : state_.map.nodes) all.push_back(address.node);

  const CopyResult<> of_members = ProvideNewestReplica(shard, id, members, copy);
  if (!of_members && of_members.error().error == Errc::kConflict) {
    return CopyFailed(CopyFailure::Cause::kFinal, of_members.error().error);
  }
  CopyResult<> copied = of_members;
  for (const ShardAtDepth source : SelfAndAncestors(id, state_.map.ranges().roots())) {
    if (NeedsOtherSource(copied)) copied = ProvideNewestReplica(shard, source, all, copy);
  }
  if (!copied && !NeedsOtherSource(copied)) return copied;

  const std::lock_guard lock(mutex_);
  (copied ? report_.gaps.stale : report_.gaps.missing).insert(shard);
  if (!copied && !members.empty()) {
    report_.refusals[id.id.value] = of_members.error().error.ToString();
  }
  return {};
}

// A replica's slot is known only once it is copied. Later ones open only if they are ahead of it.
CopyResult<> SurvivorCut::ProvideNewestReplica(std::uint32_t shard, ShardAtDepth source,
                                               std::deque<NodeId> nodes, const CopyFiles& copy) {
  using enum CopyFailure::Cause;
  const ShardAtDepth id = state_.shards[shard];
  std::optional<ShardRange> part;
  if (source != id) part = RangeOf(id, state_.map.ranges().roots());
  NodeId newest;  // whose files the sink has; 0: it has none
  Slot at_least;
  Error last(Errc::kUnavailable);
  for (int failures = 0; !nodes.empty(); nodes.pop_front()) {
    const NodeId node = nodes.front();
    const auto files = FrozenFiles::OpenStale(calls_, source, node, at_least);
    if (Interrupted()) return CopyFailed(kFinal, GivenUp());
    if (!files) {
      if (last != Errc::kConflict) last = files.error();  // the caller must learn of a split
      continue;
    }
    const CopyResult<Slot> slot = copy(**files, part);
    if (slot) {
      newest = node;
      at_least = slot->Next();
      continue;
    }
    if (!NeedsOtherSource(slot)) return std::unexpected(slot.error());
    last = slot.error().error;
    if (++failures < kTriesOfASurvivor) nodes.push_back(node);
    if (newest) nodes.push_back(std::exchange(newest, {}));  // its files were overwritten
    at_least = {};
  }
  if (!newest) return CopyFailed(kSourceFailed, last);
  return {};
}

CopyResult<CopyReport> SurvivorCut::Finish() {
  if (report_.gaps.missing.size() == state_.shards.size()) {
    const std::string why = report_.refusals.empty() ? "" : ": " + report_.refusals.begin()->second;
    return CopyFailed(CopyFailure::Cause::kFinal,
                      {Errc::kUnavailable, "no replica of any shard can be copied" + why});
  }
  report_.frozen_ms = WallMsNow();
  return report_;
}

}  // namespace decree::bulk
