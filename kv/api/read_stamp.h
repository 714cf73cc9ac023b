// How a read of several shards learns that they all showed one instant. Each shard stamps its part,
// and later confirms that the part has not changed since (docs/internals/consistent-reads.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "kv/base/codec.h"
#include "kv/base/time.h"

namespace decree {

// A shard's state at or before a read. It means the same on all replicas, and after a split.
struct ReadStamp {
  std::uint64_t version = 0;  // the last one that the shard had assigned
  WallMs time_ms = 0;         // replicated time
  bool operator==(const ReadStamp&) const = default;
  DECREE_FIELDS(version, time_ms)
};

// What a read has seen of one shard, within the range of its request.
struct StampedRead {
  ReadStamp stamp;
  std::vector<std::string> keys;  // in order; empty: all of the range
  bool only_presence = false;     // it was a count, so a new value is no change
  bool operator==(const StampedRead&) const = default;
  DECREE_FIELDS(stamp, keys, only_presence)
};

// The keys of one confirmation. A larger read confirms the range around its keys instead.
inline constexpr std::size_t kMaxConfirmedKeyBytes = std::size_t{1} << 20;

// Format level 8.
struct StampQuery {
  bool wanted = false;  // the result has a stamp for each shard
  // One for each shard of a count. That then reads no row, and a shard counts 1 unless it knows
  // that this read is still current.
  std::vector<StampedRead> confirm;
  bool operator==(const StampQuery&) const = default;
  DECREE_FIELDS(wanted, confirm)
};

}  // namespace decree
