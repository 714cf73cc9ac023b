#include "kv/routing/consistent_read.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "kv/api/limits.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "kv/routing/read_snapshots.h"

namespace decree {
namespace {

// Before the snapshot, which pauses writes.
constexpr unsigned kConfirmedReadAttempts = 3;
constexpr unsigned kMaxLostSnapshots = 3;

// The smallest range with all the keys. Its prefix is what they have in common.
KeyRange RangeAround(const std::vector<std::string>& keys) {
  const auto [lowest, highest] = std::ranges::minmax_element(keys);
  KeyRange range{.start = lowest->substr(0, kMaxKeyBytes),
                 .end = highest->substr(0, kMaxKeyBytes) + '\0'};
  range.prefix.assign(range.start.begin(), std::ranges::mismatch(range.start, *highest).in1);
  return range;
}

}  // namespace

bool ConsistentRead::IsNeeded(const Operation& read) {
  const Consistency consistency = read.range ? read.range->consistency : read.consistency;
  return consistency == Consistency::kLinearizable && !read.snapshot && !read.with_parts;
}

ConsistentRead::ConsistentRead(OperationRunner& runner, Operation&& read)
    : CompositeOperation(runner, read.timeout),
      read_(std::move(read)),
      began_(runner.executor().Now()) {
  DECREE_CHECK(IsNeeded(read_) && (read_.range || !read_.keys.empty()));
}

// If the release is lost, the snapshot's TTL ends it.
void ConsistentRead::ReleaseSnapshot() {
  if (!read_.snapshot || runner().caller().closed()) return;
  runner().Start(ReleaseSnapshotOperation(std::exchange(read_.snapshot, nullptr)), nullptr);
}

void ConsistentRead::Start(Operation part, OperationCallback done) {
  part.retry = read_.retry;
  StartPart(
      [&](OperationCallback ended) { return runner().Start(std::move(part), std::move(ended)); },
      std::move(done));
}

// A count may take any time, because its timeout is that of each request.
bool ConsistentRead::TimesEachRequest() const {
  return read_.kind == OperationKind::kCount ||
         (read_.range && read_.range->page_time == PageTime::kUnlimited);
}

Duration ConsistentRead::PartTimeout() const {
  return TimesEachRequest() ? read_.timeout : TimeLeft();
}

void ConsistentRead::Read() {
  ++attempts_;
  Operation read = read_;
  read.with_parts = true;
  read.timeout = PartTimeout();
  // A shard that does not answer fails only its own keys, so the others need time to be confirmed.
  if (!read.range && table().ranges()->boundaries() > 0) read.timeout -= read.timeout / 8;
  Start(std::move(read), [this](OperationResult&& result) { OnRead(std::move(result)); });
}

void ConsistentRead::OnRead(OperationResult&& result) {
  if (result.code != Errc::kOk || result.parts.size() <= 1 || DECREE_BUG(READ_NOT_CONFIRMED)) {
    return Finish(std::move(result));
  }
  const auto has_stamp = [](const ReadPart& part) { return part.stamp.has_value(); };
  if (!std::ranges::all_of(result.parts, has_stamp)) {
    table().fetcher().FetchInBackground();  // the cluster may have reached level 8 meanwhile
    return TakeSnapshot();
  }
  const auto has_split = [this](const ReadPart& part) {
    return table().ranges()->DepthOf(part.shard.id) != part.shard.depth;
  };
  if (std::ranges::any_of(result.parts, has_split)) return ReadAgain();
  unconfirmed_ = std::move(result);
  KeyRange range = CoveredRange();
  range.consistency = Consistency::kPerShard;
  if (TimesEachRequest()) range.page_time = PageTime::kUnlimited;
  range.confirm = std::make_shared<const std::vector<ConfirmedShard>>(ShardsToConfirm());
  Start(ToOperation(std::move(range), PartTimeout(), OperationKind::kCount),
        [this](OperationResult&& changes) { OnConfirmed(std::move(changes)); });
}

// A page says nothing about the keys beyond its last row, unless it is complete.
KeyRange ConsistentRead::CoveredRange() const {
  if (!read_.range) return RangeAround(read_.keys);
  KeyRange whole = *read_.range;
  whole.shard.reset();
  const ScanResult& page = unconfirmed_.scan;
  const bool ends_early = read_.kind == OperationKind::kScanRange && !page.complete;
  txn::ScanRange keys = CoveredPart(std::move(whole), ends_early ? page.rows.back().key : "").range;
  return {std::move(keys.prefix), std::move(keys.start), std::move(keys.end)};
}

// A shard that has answered several times must be unchanged since the earliest of its stamps.
std::vector<ConfirmedShard> ConsistentRead::ShardsToConfirm() const {
  const bool only_presence = read_.kind == OperationKind::kCount && !read_.range->with_sum;
  std::map<ShardId, ConfirmedShard> shards;
  for (const ReadPart& part : unconfirmed_.parts) {
    DECREE_CHECK(part.stamp.has_value());
    const ConfirmedShard first{part.shard, {.stamp = *part.stamp, .only_presence = only_presence}};
    ReadStamp& earliest = shards.try_emplace(part.shard.id, first).first->second.read.stamp;
    earliest.version = std::min(earliest.version, part.stamp->version);
    earliest.time_ms = std::min(earliest.time_ms, part.stamp->time_ms);
  }
  std::size_t key_bytes = 0;
  for (const std::string& key : read_.keys) key_bytes += key.size();
  for (std::size_t i = 0; i < read_.keys.size() && key_bytes <= kMaxConfirmedKeyBytes; ++i) {
    if (unconfirmed_.key_errors.contains(i)) continue;
    shards.at(table().ranges()->Locate(read_.keys[i])).read.keys.push_back(read_.keys[i]);
  }
  std::vector<ConfirmedShard> listed;
  listed.reserve(shards.size());
  for (auto& [id, shard] : shards) {
    std::ranges::sort(shard.read.keys);
    listed.push_back(std::move(shard));
  }
  return listed;
}

void ConsistentRead::OnConfirmed(OperationResult&& changes) {
  if (changes.code != Errc::kOk) return Finish(std::move(changes));
  if (changes.count != 0) return ReadAgain();
  SOMETIMES(read_confirmed);
  Finish(std::move(unconfirmed_));
}

// A slow read is likely to meet another write, and must leave time for the snapshot.
void ConsistentRead::ReadAgain() {
  SOMETIMES(read_not_confirmed);
  unconfirmed_ = {};
  const bool has_time = runner().executor().Now() - began_ < read_.timeout / 8;
  if (has_time && attempts_ < kConfirmedReadAttempts) return Read();
  TakeSnapshot();
}

void ConsistentRead::TakeSnapshot() {
  SOMETIMES(read_takes_a_snapshot);
  KeyRange range = read_.range ? *read_.range : RangeAround(read_.keys);
  NarrowToTag(range);
  Start(TakeSnapshotOperation({.prefix = std::move(range.prefix), .narrow = {true}}, PartTimeout()),
        [this](OperationResult&& taken) { ReadSnapshot(std::move(taken)); });
}

void ConsistentRead::ReadSnapshot(OperationResult&& taken) {
  if (taken.code != Errc::kOk) return Finish({.code = taken.code, .detail = taken.detail});
  read_.snapshot = std::move(taken.snapshot);
  if (read_.range && !read_.range->prefix.starts_with(read_.snapshot->prefix)) {
    KeyRange inside = *read_.range;
    inside.prefix = read_.snapshot->prefix;
    read_.range = std::make_shared<const KeyRange>(std::move(inside));
  }
  Operation read = read_;
  read.timeout = PartTimeout();
  Start(std::move(read), [this](OperationResult&& result) { OnSnapshotRead(std::move(result)); });
}

// The caller knows of no snapshot, so a node that has lost its part must not fail the read.
void ConsistentRead::OnSnapshotRead(OperationResult&& result) {
  const auto is_lost = [](const auto& key) { return key.second == Errc::kSnapshotExpired; };
  if (result.code != Errc::kSnapshotExpired && std::ranges::none_of(result.key_errors, is_lost)) {
    return Finish(std::move(result));
  }
  if (++lost_snapshots_ == kMaxLostSnapshots) {
    return Finish({.code = Errc::kUnavailable, .detail = "nodes kept failing during the read"});
  }
  ReleaseSnapshot();
  Read();
}

// No key is below the range's end, so the shards read no row.
Operation ShardVersionsOperation() {
  constexpr Duration kTimeout =
      200ms;  // it only saves work, so a shard that is down may be left out
  Operation count = ToOperation({.end = std::string(1, '\0'), .consistency = Consistency::kStale},
                                kTimeout, OperationKind::kCount);
  count.with_parts = true;
  return count;
}

}  // namespace decree
