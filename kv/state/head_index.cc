#include "kv/state/head_index.h"

#include <bit>
#include <cstring>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/codec.h"
#include "kv/base/frame.h"
#include "kv/base/mark.h"

namespace decree::store {
namespace {

constexpr std::size_t kRecordsPerBucket = 8;
constexpr std::size_t kBytesPerBucket = 48;  // its place in the table, and the allocator's share

// The key and the head's varints follow it.
struct HeadRecordHeader {
  std::uint8_t fingerprint;
  std::uint8_t head_size;  // 0: the row does not exist
  std::uint16_t key_size;
  std::uint32_t changed;  // the low bits of the slot
};

struct HeadRecord {
  HeadRecordHeader header;
  std::string_view bytes;  // all of it

  static HeadRecord First(std::string_view records) {
    HeadRecordHeader header;
    std::memcpy(&header, records.data(), sizeof header);
    return {header, records.substr(0, sizeof header + header.key_size + header.head_size)};
  }
  std::string_view key() const { return {bytes.data() + sizeof header, header.key_size}; }
  RowHead head() const {
    if (header.head_size == 0) return {};
    Reader reader(bytes.substr(sizeof header + header.key_size));
    return {true, reader.Varint(), reader.Varint(), reader.Varint()};
  }
};

std::uint8_t FingerprintOf(std::uint64_t hash) { return static_cast<std::uint8_t>(hash >> 40); }

std::optional<HeadRecord> FindHeadRecord(std::string_view records, std::string_view key,
                                         std::uint64_t hash) {
  // Each record tells where the next one is, so the cache lines would be missed one by one.
  constexpr std::size_t kLineBytes = 64;
  const std::size_t ahead = std::min(records.size(), 8 * kLineBytes);
  for (std::size_t at = kLineBytes; at < ahead; at += kLineBytes) __builtin_prefetch(&records[at]);
  while (!records.empty()) {
    const HeadRecord record = HeadRecord::First(records);
    if (record.header.fingerprint == FingerprintOf(hash) && record.key() == key) return record;
    records.remove_prefix(record.bytes.size());
  }
  return std::nullopt;
}

}  // namespace

void HeadIndex::Bucket::Assign(std::string_view first, std::string_view second,
                               std::string_view third) {
  const std::size_t total = first.size() + second.size() + third.size();
  auto next = total == 0 ? nullptr : std::make_unique_for_overwrite<char[]>(total);
  char* end = next.get();
  for (const std::string_view part : {first, second, third}) end = std::ranges::copy(part, end).out;
  block = std::move(next);
  size = total;
}

std::size_t HeadIndex::BucketOf(std::uint64_t hash) const {
  const std::size_t round = std::bit_floor(buckets_.size());
  const std::size_t index = hash & (2 * round - 1);
  return index < buckets_.size() ? index : index - round;
}

std::optional<RowHead> HeadIndex::Find(std::string_view key) const {
  if (records_ == 0) return std::nullopt;
  const std::uint64_t hash = Hash64(key);
  const auto record = FindHeadRecord(buckets_[BucketOf(hash)].view(), key, hash);
  return record ? std::optional(record->head()) : std::nullopt;
}

void HeadIndex::BeginSlot(Slot slot, Slot keep_after) {
  DECREE_CHECK(slot > slot_);
  slot_ = slot;
  keep_after_ = keep_after;
}

void HeadIndex::SetChanged(std::string_view key, const RowHead& head) { Set(key, head, slot_); }

void HeadIndex::AddUnchanged(std::string_view key, const RowHead& head) {
  Set(key, head, forgotten_through_);
}

bool HeadIndex::KnowsChangesAfter(Slot slot) const {
  return slot >= forgotten_through_ || DECREE_BUG(STALE_HINT_USED);
}

void HeadIndex::Set(std::string_view key, const RowHead& head, Slot changed) {
  DECREE_CHECK(key.size() <= UINT16_MAX);
  const std::uint64_t hash = Hash64(key);
  std::string& record = scratch_.assign(sizeof(HeadRecordHeader), '\0').append(key);
  const std::size_t head_at = record.size();
  if (head.exists) {
    Writer writer(record);
    for (const std::uint64_t field : {head.version, head.expires_at_ms, head.value_bytes})
      writer.Varint(field);
  }
  const HeadRecordHeader header{
      FingerprintOf(hash), static_cast<std::uint8_t>(record.size() - head_at),
      static_cast<std::uint16_t>(key.size()), static_cast<std::uint32_t>(changed.value)};
  std::memcpy(record.data(), &header, sizeof header);

  if (buckets_.empty()) buckets_.emplace_back();
  Bucket& bucket = buckets_[BucketOf(hash)];
  const std::string_view records = bucket.view();
  record_bytes_ += record.size();
  if (const auto old = FindHeadRecord(records, key, hash)) {
    const auto at = static_cast<std::size_t>(old->bytes.data() - records.data());
    record_bytes_ -= old->bytes.size();
    if (old->bytes.size() == record.size()) {
      std::ranges::copy(record, bucket.block.get() + at);
    } else {
      bucket.Assign(records.substr(0, at), record, records.substr(at + old->bytes.size()));
    }
    return;
  }
  bucket.Assign(records, record);
  ++added_;
  if (++records_ > kRecordsPerBucket * buckets_.size()) SplitBucket();
}

void HeadIndex::SplitBucket() {
  const std::size_t from = buckets_.size() - std::bit_floor(buckets_.size());
  buckets_.emplace_back();
  std::string& staying = scratch_.erase();
  std::string moving;
  moving.reserve(buckets_[from].size);
  for (std::string_view records = buckets_[from].view(); !records.empty();) {
    const HeadRecord record = HeadRecord::First(records);
    (BucketOf(Hash64(record.key())) == from ? staying : moving).append(record.bytes);
    records.remove_prefix(record.bytes.size());
  }
  buckets_[from].Assign(staying);
  buckets_.back().Assign(moving);
}

void HeadIndex::MergeBucket() {
  const Bucket last = std::move(buckets_.back());
  buckets_.pop_back();
  Bucket& into = buckets_[buckets_.size() - std::bit_floor(buckets_.size())];
  if (last.size > 0) into.Assign(into.view(), last.view());
  if (buckets_.capacity() > 4 * buckets_.size()) buckets_.shrink_to_fit();
}

void HeadIndex::Evict(Bucket& bucket) {
  std::string& kept = scratch_.erase();
  for (std::string_view records = bucket.view(); !records.empty();) {
    const HeadRecord record = HeadRecord::First(records);
    records.remove_prefix(record.bytes.size());
    // After 2^32 slots a head seems to have changed later than it did, which is safe.
    const std::uint32_t age = static_cast<std::uint32_t>(slot_.value) - record.header.changed;
    const Slot changed{slot_.value - age};
    if (changed > keep_after_) {
      kept.append(record.bytes);
      continue;
    }
    SOMETIMES(head_evicted);
    forgotten_through_ = std::max(forgotten_through_, changed);
    --records_;
    record_bytes_ -= record.bytes.size();
  }
  if (kept.size() < bucket.size) bucket.Assign(kept);
}

void HeadIndex::Trim(std::size_t limit_bytes, std::size_t extra_buckets) {
  // A turn evicts several records, so this outpaces the additions unless most must be kept.
  std::size_t turns = (std::exchange(added_, 0) + 1) / 2 + extra_buckets;
  for (turns = std::min(turns, buckets_.size()); turns > 0 && bytes() > limit_bytes; --turns) {
    if (++hand_ >= buckets_.size()) hand_ = 0;
    Evict(buckets_[hand_]);
    while (buckets_.size() > 1 && 2 * records_ < kRecordsPerBucket * buckets_.size()) MergeBucket();
  }
}

std::size_t HeadIndex::bytes() const { return record_bytes_ + kBytesPerBucket * buckets_.size(); }

}  // namespace decree::store
