#include "kv/api/shard_ranges.h"

#include <algorithm>
#include <bit>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/frame.h"

namespace decree {

std::string_view HashedPart(std::string_view key) {
  for (std::size_t open = key.find('{'); open != key.npos; open = key.find('{', open + 1)) {
    const std::size_t close = key.find('}', open + 1);
    if (close == key.npos) break;
    if (close > open + 1) return key.substr(open + 1, close - open - 1);
  }
  return key;
}

std::uint64_t HashOfKey(std::string_view key) { return Hash64(HashedPart(key)); }

ShardRange RangeOf(ShardAtDepth shard, std::uint32_t roots) {
  DECREE_CHECK(std::has_single_bit(roots) && shard.depth <= kMaxDepth);
  const std::uint32_t root = shard.id.value % roots;
  ShardRange range{{root}, root, static_cast<Depth>(std::countr_zero(roots))};
  while (range.depth < shard.depth) range = range.HalfOf(shard.id);
  return range;
}

ShardRanges::ShardRanges(std::uint32_t roots)
    : roots_(roots), root_depth_(static_cast<Depth>(std::countr_zero(roots))) {
  DECREE_CHECK(std::has_single_bit(roots));
}

bool ShardRanges::Contains(ShardId shard) const {
  return shard.value < roots_ || (shard.value < kMaxShards && children_[shard.value]);
}

Depth ShardRanges::DepthOf(ShardId shard) const {
  if (splits_ == 0 || !Contains(shard)) return 0;
  Depth depth = std::max(root_depth_, BirthDepthOf(shard));
  while (depth < kMaxDepth && children_[shard.value + (1U << depth)]) ++depth;
  return depth == root_depth_ ? 0 : depth;
}

ShardRange ShardRanges::RangeOf(ShardId shard) const {
  DECREE_CHECK(Contains(shard));
  return decree::RangeOf({shard, DepthOf(shard)}, roots_);
}

ShardId ShardRanges::OwnerOf(std::uint64_t hash) const {
  std::uint32_t id = root_depth_ == 0 ? 0 : static_cast<std::uint32_t>(hash >> (64 - root_depth_));
  if (splits_ == 0) return {id};
  for (Depth depth = root_depth_; depth < kMaxDepth && children_[id + (1U << depth)]; ++depth) {
    if (((hash >> (63 - depth)) & 1) != 0) id += 1U << depth;
    if (DECREE_BUG(LOCATE_STOPS_AT_FIRST_SPLIT)) break;
  }
  return {id};
}

std::vector<ShardAtDepth> ShardRanges::All() const {
  std::vector<ShardAtDepth> all;
  all.reserve(roots_ + splits_);
  for (ShardId id; all.size() < roots_ + splits_; id = id.Next()) {
    if (Contains(id)) all.push_back({id, DepthOf(id)});
  }
  return all;
}

std::vector<ShardAtDepth> ShardRanges::Within(ShardAtDepth former) const {
  if (DepthOf(former.id) <= former.depth) return {former};
  std::vector<ShardAtDepth> shards = {{former.id, DepthOf(former.id)}};
  // A child's id is above all ids of lesser depths, so adding one depth at a time keeps the order.
  std::size_t parents = 0;
  for (Depth depth = std::max(former.depth, root_depth_); parents < shards.size(); ++depth) {
    parents = shards.size();
    for (std::size_t i = 0; i < parents; ++i) {
      const ShardId child{shards[i].id.value + (1U << depth)};
      if (depth < shards[i].depth) shards.push_back({child, DepthOf(child)});
    }
  }
  return shards;
}

bool ShardRanges::Learn(ShardAtDepth shard) {
  if (shard.depth > kMaxDepth || BirthDepthOf(shard.id) > shard.depth) return false;
  const std::uint32_t before = splits_;
  for (Depth depth = root_depth_; depth < shard.depth; ++depth) {
    const std::uint32_t child = shard.id.value % (1U << depth) + (1U << depth);
    if (!children_[child]) ++splits_;
    children_[child] = true;
  }
  return splits_ != before;
}

}  // namespace decree
