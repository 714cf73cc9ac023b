// The hashes that a shard owns, and how shard ids follow from splits (docs/internals/splits.md).
#pragma once

#include <bit>
#include <cstdint>

#include "kv/base/codec.h"
#include "kv/base/ids.h"

namespace decree {

// How many leading bits the hashes of a shard share. Requests, replicas and reports use 0 for a
// shard that has never split, because they need not know how many shards the store began with.
using Depth = std::uint32_t;
inline constexpr Depth kMaxDepth = 12;
inline constexpr std::uint32_t kMaxShards = 1U << kMaxDepth;

// The default value contains every hash.
struct ShardRange {
  ShardId shard;
  std::uint32_t prefix = 0;  // the leading bits
  Depth depth = 0;

  bool Contains(std::uint64_t hash) const { return depth == 0 || hash >> (64 - depth) == prefix; }
  std::uint64_t first() const { return depth == 0 ? 0 : std::uint64_t{prefix} << (64 - depth); }
  std::uint64_t last() const { return first() | (UINT64_MAX >> depth); }

  // The halves after a split. The lower one keeps the id.
  ShardRange Lower() const { return {shard, 2 * prefix, depth + 1}; }
  ShardRange Upper() const { return {{shard.value + (1U << depth)}, 2 * prefix + 1, depth + 1}; }
  // The half that `id` is, or descends from.
  ShardRange HalfOf(ShardId id) const {
    return id.value % (2U << depth) == Upper().shard.value ? Upper() : Lower();
  }

  // False for the range of an ancestor, which a twin has until it learns its Split.
  bool IsAfterSplitOf(ShardId id) const { return depth != 0 && shard == id; }

  bool operator==(const ShardRange&) const = default;
  DECREE_FIELDS(shard, prefix, depth)
};

// The shard from which `child` was split. Meaningless for a shard that the store began with.
inline ShardId ParentOf(ShardId child) { return {child.value - std::bit_floor(child.value)}; }

// The depth of both halves after the split that created `child`.
inline Depth BirthDepthOf(ShardId child) { return static_cast<Depth>(std::bit_width(child.value)); }

}  // namespace decree
