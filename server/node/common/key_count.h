// The form of Method::kReplicaStatus that also returns key counts.
#pragma once

#include <cstdint>
#include <vector>

#include "kv/base/format_level.h"
#include "rebalance/move/move.h"

namespace decree::node {

// Of one replica, as of a marked slot. The two numbers are equal unless data was lost.
struct KeyCount {
  Slot slot;
  std::uint64_t keys = 0;  // MachineFacts::keys
  std::uint64_t rows = 0;  // the data rows that the digest read
  bool matches() const { return keys == rows; }
  DECREE_FIELDS(slot, keys, rows)
};

inline constexpr std::uint32_t kKeyCountTag = 7;

struct KeyCountRequest {
  ReplicaKey key;
  // A StatusRequest has the tag of an optional here, so neither decodes as the other.
  std::uint32_t tag = kKeyCountTag;
  DECREE_FIELDS(key, tag)
};

struct StatusWithKeyCounts {
  std::vector<KeyCount> counts;     // for those of status.digests that have one
  rebalance::ReplicaStatus status;  // last, because it has a trailing field
  DECREE_FIELDS(counts, status)
};

}  // namespace decree::node
