#include "kv/api/range_check.h"

#include <utility>

#include "kv/api/cursor.h"
#include "kv/base/check.h"
#include "kv/base/frame.h"

namespace decree::txn {
namespace {

Error MalformedRangeToken() {
  return {Errc::kInvalidArgument,
          "the range token is malformed; pass the range_token of a scan unchanged"};
}

bool IsValidCheck(const RangeCheck& check) {
  // The position above the longest key has one more byte.
  const ScanRange& range = check.range;
  if (std::max({range.prefix.size(), range.start.size(), range.end.size()}) > kMaxKeyBytes + 1)
    return false;
  BucketSpan left = check.span;
  if (left.first > left.last || left.last >= kMaxShards) return false;
  for (const BucketDigest& digest : check.digests) {
    if (!left.Contains(digest.bucket) || digest.keys == 0) return false;
    left.first = digest.bucket + 1;
  }
  return true;
}

std::uint64_t HashOfVersion(std::string_view key, std::uint64_t version) {
  return Hash64(Encode(version).append(key));
}

}  // namespace

RangeDigest::RangeDigest(const std::vector<BucketDigest>& digests) {
  for (const BucketDigest& each : digests) digests_.emplace_hint(digests_.end(), each.bucket, each);
}

void RangeDigest::Add(std::string_view key, std::uint64_t version) {
  const std::uint32_t bucket = BucketOf(key);
  BucketDigest& digest = digests_[bucket];
  digest = {bucket, digest.keys + 1, digest.sum + HashOfVersion(key, version)};
}

void RangeDigest::Remove(std::string_view key, std::uint64_t version) {
  const std::uint32_t bucket = BucketOf(key);
  BucketDigest& digest = digests_[bucket];
  digest = {bucket, digest.keys - 1, digest.sum - HashOfVersion(key, version)};
  if (digest.keys == 0) digests_.erase(bucket);
}

std::vector<BucketDigest> RangeDigest::Take() {
  std::vector<BucketDigest> all;
  all.reserve(digests_.size());
  for (const auto& [bucket, digest] : std::exchange(digests_, {})) all.push_back(digest);
  return all;
}

Result<RangeCheck> RangeCheck::Parse(std::string_view prefix, std::string_view value) {
  Result<RangeCheck> check = Decode<RangeCheck>(value);
  if (check) check->range.prefix = prefix;
  if (!check || !IsValidCheck(*check)) return MalformedRangeToken();
  return check;
}

BatchOp RangeCheck::ToOp() const { return {BatchOpKind::kCheckRange, range.prefix, Encode(*this)}; }

std::size_t RangeCheck::keys() const {
  std::size_t total = 0;
  for (const BucketDigest& digest : digests) total += digest.keys;
  return total;
}

RangeCheck RangeCheck::Within(const ShardRange& shard) const {
  const BucketSpan own{std::max(span.first, BucketOfHash(shard.first())),
                       std::min(span.last, BucketOfHash(shard.last()))};
  DECREE_CHECK(own.first <= own.last);
  return {own,
          range,
          {std::ranges::lower_bound(digests, own.first, {}, &BucketDigest::bucket),
           std::ranges::upper_bound(digests, own.last, {}, &BucketDigest::bucket)}};
}

std::string ToRangeToken(const BatchOp& check) {
  DECREE_CHECK(IsRange(check.kind));
  return ToCursor(Encode(std::pair(check.key, check.value)));
}

Result<BatchOp> ParseRangeToken(std::string_view token) {
  auto parts = Decode<std::pair<std::string, std::string>>(FromCursor(token).value_or(""));
  if (!parts || !RangeCheck::Parse(parts->first, parts->second)) return MalformedRangeToken();
  return BatchOp{BatchOpKind::kCheckRange, std::move(parts->first), std::move(parts->second)};
}

std::size_t RangeCost(const BatchOpView& op) {
  constexpr std::size_t kBytesPerKey = 32;
  if (!IsRange(op.kind)) return 0;
  const Result<RangeCheck> check = RangeCheck::Parse(op.key, op.value);
  return check ? (check->keys() + kSurplusRangeKeys) * kBytesPerKey : 0;
}

Error TooManyRangeKeys() {
  return {Errc::kTooLarge, "the ranges of a transaction may hold at most " +
                               std::to_string(kMaxRangeKeys) +
                               " keys together; read less, or keep a counter"};
}

// The span is the first field, so the digests need not be decoded.
HashSpan HashSpanOf(BatchOpKind kind, std::string_view key, std::string_view value) {
  if (!IsRange(kind)) {
    const std::uint64_t hash = HashOfKey(key);
    return {hash, hash};
  }
  BucketSpan span;
  Reader reader(value);
  Get(reader, span);
  return {std::uint64_t{span.first} << kBucketShift,
          (std::uint64_t{span.last} << kBucketShift) | (UINT64_MAX >> kMaxDepth)};
}

}  // namespace decree::txn
