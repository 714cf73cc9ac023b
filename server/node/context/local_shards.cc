#include "server/node/context/local_shards.h"

#include <bit>

#include "kv/api/shard_ranges.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {

void LocalShard::Publish(const ReadState& state) {
  const ReadState* current = state_.current();
  if (current != nullptr && current->rows != state.rows && current->epoch >= state.epoch) return;
  if (depth_ != state.range.depth) depth_ = state.range.depth;
  state_.Publish(state);
}

void LocalShard::Withdraw(const store::PendingRows& rows) {
  const ReadState* current = state_.current();
  if (current == nullptr || current->rows != &rows) return;
  state_.Clear();
  depth_ = kMaxDepth + 1;  // its readers would not hear of a later split
}

bool LocalShard::HasReaders(const store::PendingRows& rows) const {
  return state_.AnyPinned([&rows](const ReadState& state) { return state.rows == &rows; });
}

void LocalShard::CountDirect(const ReadState& state, Consistency consistency,
                             std::string_view key) const {
  SOMETIMES(read_by_the_asking_thread);
  ReadPath path = state.leads ? ReadPath::kLeader : ReadPath::kFollower;
  if (consistency == Consistency::kStale) path = ReadPath::kStale;
  if (path == ReadPath::kFollower) SOMETIMES(direct_read_at_a_follower);
  const std::uint64_t number = Count(path);
  if (HotTagDetector::Samples(number)) hot_tag_.Add(number, std::array{HashOfKey(key)});
}

void LocalShards::Make(std::uint32_t roots) {
  if (roots_ != 0) return;
  shards_ = std::vector<LocalShard>(kMaxShards);
  roots_ = roots;
}

LocalShard* LocalShards::Find(ShardId shard) {
  if (roots_ == 0 || shard.value >= kMaxShards) return nullptr;
  for (Depth known = deepest_; known < BirthDepthOf(shard);) {
    deepest_.compare_exchange_weak(known, BirthDepthOf(shard));
  }
  return &shards_[shard.value];
}

ShardRange LocalShards::RootOf(std::uint64_t hash) const {
  const auto depth = static_cast<Depth>(std::countr_zero(roots()));
  DECREE_CHECK(depth <= kMaxDepth);
  const auto root = static_cast<std::uint32_t>(depth == 0 ? 0 : hash >> (64 - depth));
  return {{root}, root, depth};
}

const LocalShard* LocalShards::Locate(std::uint64_t hash) const {
  if (roots_ == 0) return nullptr;
  ShardRange range = RootOf(hash);
  const LocalShard* owner = &shards_[range.shard.value];
  for (const Depth deepest = deepest_; range.depth < deepest;) {
    range = range.Upper().Contains(hash) ? range.Upper() : range.Lower();
    if (!shards_[range.shard.value].empty()) owner = &shards_[range.shard.value];
  }
  return owner;
}

std::span<const LocalShard> LocalShards::all() const {
  if (roots_ == 0) return {};
  return std::span(shards_).first(std::size_t{1} << deepest_);
}

}  // namespace decree::node
