#include "kv/api/shard_map.h"

#include <algorithm>
#include <bit>

#include "kv/base/check.h"
#include "kv/base/frame.h"

namespace decree {
namespace {

// Bits of the hash below the shard number. One shard has no bits of its own: the number is 0 (a
// shift by 64 would be undefined).
int LowBits(std::uint32_t count) {
  DECREE_CHECK(std::has_single_bit(count));
  return 64 - std::countr_zero(count);
}

}  // namespace

const ShardEntry* ShardMap::Find(ShardId shard) const {
  if (shard == kPlacementShard) return &placement;
  if (shard.value < shards.size()) return &shards[shard.value];
  const auto child = children.find(shard);
  return child == children.end() ? nullptr : &child->second;
}

void ShardMap::GetPrefix(Reader& reader) {
  const auto take = [&reader](std::pair<std::uint64_t, std::uint64_t> mark) {
    Reader ahead = reader;
    if (ahead.Varint() != mark.first || ahead.Varint() != mark.second) return false;
    reader = ahead;
    return true;
  };
  store = {};
  if (take(kStoreMark)) Get(reader, store);
  children.clear();
  if (!take(kChildrenMark)) return;
  Get(reader, children);
  if (children.empty() || children.rbegin()->first.value >= kMaxShards) reader.Fail();
}

const NodeAddress* ShardMap::Address(NodeId node) const {
  const auto at =
      std::find_if(nodes.begin(), nodes.end(), [&](const auto& n) { return n.node == node; });
  return at == nodes.end() ? nullptr : &*at;
}

ShardRanges ShardMap::ranges() const {
  ShardRanges ranges(static_cast<std::uint32_t>(shards.size()));
  for (const auto& [id, entry] : children) ranges.Learn({id, BirthDepthOf(id)});
  return ranges;
}

std::vector<ShardId> ShardMap::Ids() const {
  std::vector<ShardId> ids;
  ids.reserve(shards.size() + children.size());
  for (std::uint32_t i = 0; i < shards.size(); ++i) ids.push_back(ShardId{i});
  for (const auto& [id, entry] : children) ids.push_back(id);
  return ids;
}

ShardId ShardOf(std::string_view key, std::uint32_t count) {
  const int low = LowBits(count);
  if (low == 64) return ShardId{0};
  return ShardId{static_cast<std::uint32_t>(HashOfKey(key) >> low)};
}

std::uint64_t HashStart(ShardId shard, std::uint32_t count) {
  const int low = LowBits(count);
  return low == 64 ? 0 : static_cast<std::uint64_t>(shard.value) << low;
}

std::uint64_t HashEnd(ShardId shard, std::uint32_t count) {
  const int low = LowBits(count);
  return low == 64 ? UINT64_MAX : HashStart(shard, count) | ((std::uint64_t{1} << low) - 1);
}

}  // namespace decree
