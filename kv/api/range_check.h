// The condition that a range holds exactly the keys that a scan found, at the same versions (T14).
//
// It has one digest for each bucket of hashes with a key. No split divides a bucket, so each shard
// can check its own buckets, however the store has split since the scan.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "kv/api/command.h"
#include "kv/api/shard_ranges.h"

namespace decree::txn {

// The keys that a scan may read.
struct ScanRange {
  std::string prefix;
  std::string start;  // inclusive
  std::string end;    // exclusive; empty: unbounded

  const std::string& lowest() const { return std::max(prefix, start); }
  bool Contains(std::string_view key) const {
    return key.starts_with(prefix) && key >= start && (end.empty() || key < end);
  }
  bool Overlaps(const ScanRange& other) const {
    return Contains(other.lowest()) || other.Contains(lowest());
  }
  bool operator==(const ScanRange&) const = default;
  DECREE_FIELDS(start, end)  // the prefix is the operation's key, where access checks see it
};

inline constexpr unsigned kBucketShift = 64 - kMaxDepth;
inline std::uint32_t BucketOfHash(std::uint64_t hash) {
  return static_cast<std::uint32_t>(hash >> kBucketShift);
}
inline std::uint32_t BucketOf(std::string_view key) { return BucketOfHash(HashOfKey(key)); }

struct BucketSpan {
  std::uint32_t first = 0;
  std::uint32_t last = kMaxShards - 1;  // inclusive
  bool Contains(std::uint32_t bucket) const { return first <= bucket && bucket <= last; }
  bool operator==(const BucketSpan&) const = default;
  DECREE_FIELDS(first, last)
};

struct BucketDigest {
  std::uint32_t bucket = 0;
  std::uint32_t keys = 0;
  std::uint64_t sum = 0;  // of the hashes of each key with its version
  bool operator==(const BucketDigest&) const = default;
  DECREE_FIELDS(bucket, keys, sum)
};

// Digests keys, which may come in any order.
class RangeDigest {
 public:
  RangeDigest() = default;
  explicit RangeDigest(const std::vector<BucketDigest>& digests);

  void Add(std::string_view key, std::uint64_t version);
  void Remove(std::string_view key, std::uint64_t version);  // undoes an Add
  std::vector<BucketDigest> Take();                          // by bucket

 private:
  std::map<std::uint32_t, BucketDigest> digests_;
};

struct RangeCheck {
  BucketSpan span;  // keys of other buckets do not count
  ScanRange range;
  std::vector<BucketDigest> digests;  // by bucket

  // From the key and value of an operation. Fails with kInvalidArgument.
  static Result<RangeCheck> Parse(std::string_view prefix, std::string_view value);
  // The operation must have passed CheckBatchLimits.
  template <class Op>
  static RangeCheck Of(const Op& op) {
    return Parse(op.key, op.value).value();
  }
  BatchOp ToOp() const;

  std::size_t keys() const;
  bool Covers(std::string_view key) const {
    return range.Contains(key) && span.Contains(BucketOf(key));
  }
  // The part that this shard checks. The shard must have a bucket of the span.
  RangeCheck Within(const ShardRange& shard) const;

  DECREE_FIELDS(span, range, digests)
};

// A check as the text that clients see, and back.
std::string ToRangeToken(const BatchOp& check);
Result<BatchOp> ParseRangeToken(std::string_view token);

// A replica reads this many keys beyond the expected ones, which earlier slots may still delete.
inline constexpr std::size_t kSurplusRangeKeys = 128;
// The work of a check, as the bytes of writes that would cost as much. 0 for other operations.
std::size_t RangeCost(const BatchOpView& op);

// kTooLarge, for more than kMaxRangeKeys keys.
Error TooManyRangeKeys();

// The lowest and the highest hash of the keys that an operation may use.
struct HashSpan {
  std::uint64_t first = 0;
  std::uint64_t last = 0;
};
HashSpan HashSpanOf(BatchOpKind kind, std::string_view key, std::string_view value);
template <class Op>
HashSpan HashSpanOf(const Op& op) {
  return HashSpanOf(op.kind, op.key, op.value);
}

template <class Op>
bool IsWithin(const Op& op, const ShardRange& shard) {
  if (shard.depth == 0) return true;
  const HashSpan span = HashSpanOf(op);
  return shard.Contains(span.first) && shard.Contains(span.last);
}
template <class Ops>
bool AreWithin(const Ops& ops, const ShardRange& shard) {
  return std::ranges::all_of(ops, [&](const auto& op) { return IsWithin(op, shard); });
}

}  // namespace decree::txn
