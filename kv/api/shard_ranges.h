// Which shard owns which hashes. The shards that a store began with are its roots. Every other id
// stands for one split, so the set of ids says everything (docs/internals/splits.md).
#pragma once

#include <bitset>
#include <cstdint>
#include <string_view>
#include <vector>

#include "kv/base/ids.h"
#include "kv/base/shard_range.h"

namespace decree {

// The bytes of the key that are hashed: its first non-empty {tag}, else all of it.
std::string_view HashedPart(std::string_view key);
std::uint64_t HashOfKey(std::string_view key);

inline bool Owns(const ShardRange& range, std::string_view key) {
  return range.depth == 0 || range.Contains(HashOfKey(key));
}

// A shard as the sender of a request knew it.
struct ShardAtDepth {
  ShardId id;
  Depth depth = 0;
  bool operator==(const ShardAtDepth&) const = default;
};

// The range of a shard in a store with that many roots. Depth 0 stands for the whole root.
ShardRange RangeOf(ShardAtDepth shard, std::uint32_t roots);

class ShardRanges {
 public:
  explicit ShardRanges(std::uint32_t roots = 1);  // a power of two

  std::uint32_t roots() const { return roots_; }
  std::uint32_t splits() const { return splits_; }
  std::uint32_t boundaries() const { return roots_ + splits_ - 1; }  // between its shards
  bool Contains(ShardId shard) const;
  Depth DepthOf(ShardId shard) const;  // 0: it has never split, or does not exist
  ShardRange RangeOf(ShardId shard) const;

  ShardId OwnerOf(std::uint64_t hash) const;
  ShardId Locate(std::string_view key) const { return OwnerOf(HashOfKey(key)); }
  std::vector<ShardAtDepth> All() const;  // by id
  // The shards that now share the range which `former` had, by id.
  std::vector<ShardAtDepth> Within(ShardAtDepth former) const;

  // Adds the splits without which the shard could not have that depth. False: all were known, or
  // no shard can have that id and depth.
  bool Learn(ShardAtDepth shard);

  bool operator==(const ShardRanges&) const = default;

 private:
  std::uint32_t roots_;
  Depth root_depth_;
  std::uint32_t splits_ = 0;
  std::bitset<kMaxShards> children_;
};

}  // namespace decree
