#include "kv/engine/row_cache.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::store {
namespace {

// A slot in a hash table that is half full, a place in the clock, and the allocator's rounding.
constexpr std::uint64_t kCacheEntryBytes = 160;
// For larger rows, copying costs more than the search that a hit saves.
constexpr std::size_t kMaxCachedRowBytes = 8 << 10;
// The cache remembers about as many misses as it holds rows.
constexpr std::uint64_t kBytesPerRememberedMiss = 512;

std::uint64_t CacheHash(RowCache::Owner owner, std::string_view key) {
  return Hash64(key) + owner * 0x9E3779B97F4A7C15;
}

// For a counter with one writer at a time, which needs no atomic addition.
void AddUnderLock(std::atomic<std::uint64_t>& counter, std::uint64_t change) {
  counter.store(counter.load(std::memory_order_relaxed) + change, std::memory_order_relaxed);
}

}  // namespace

class RowCache::TryLock {
 public:
  explicit TryLock(Partition& partition) : partition_(partition) {
    constexpr int kSpins = 2000;  // about a microsecond, in which a running holder finishes
    for (int i = 0; i < kSpins && !held_; ++i) {
      held_ = !partition.locked.load(std::memory_order_relaxed) &&
              !partition.locked.exchange(true, std::memory_order_acquire);
    }
    if (held_ && partition.has_deferred) InvalidateDeferred();
  }
  ~TryLock() {
    if (held_) partition_.locked.store(false, std::memory_order_release);
  }
  TryLock(const TryLock&) = delete;
  TryLock& operator=(const TryLock&) = delete;
  explicit operator bool() const { return held_; }

 private:
  void InvalidateDeferred() {
    partition_.has_deferred = false;
    for (std::atomic<std::uint64_t>& place : partition_.deferred) {
      if (place != 0) Clear(partition_, place.exchange(0));
    }
    if (!partition_.all_invalid.exchange(false)) return;
    for (const std::uint64_t hash : partition_.clock) Clear(partition_, hash);
  }

  Partition& partition_;
  bool held_ = false;
};

RowCache::Lookup RowCache::Find(Owner owner, std::string_view key) {
  const std::uint64_t hash = CacheHash(owner, key);
  Partition& partition = partitions_[hash % kPartitions];
  const TryLock lock(partition);
  if (!lock) return {};
  auto found = partition.entries.find(hash);
  if (found != partition.entries.end() && !found->second.bytes.empty()) {
    Entry& entry = found->second;
    const std::string_view bytes = entry.bytes;
    if (entry.owner == owner && bytes.substr(0, entry.key_size) == key) {
      AddUnderLock(partition.hits, 1);
      entry.referenced = true;
      return {std::string(bytes.substr(entry.key_size))};
    }
  }
  AddUnderLock(partition.misses, 1);
  if (found == partition.entries.end()) {
    if (!MissedRecently(partition, hash)) return {};
    found = partition.entries.try_emplace(hash).first;
    partition.clock.push_back(hash);
    AddUnderLock(partition.bytes, kCacheEntryBytes);
  }
  // Concurrent readers share a lease, or a key in great demand would never be filled.
  if (found->second.lease == 0) found->second.lease = ++partition.last_lease;
  const Lease lease = found->second.lease;
  Evict(partition);
  return {std::nullopt, lease};
}

bool RowCache::MissedRecently(Partition& partition, std::uint64_t hash) const {
  if (partition.missed.empty())
    partition.missed.resize(1 + partition_bytes_ / kBytesPerRememberedMiss);
  const auto fingerprint = static_cast<std::uint16_t>(hash >> 48 | 1);
  std::uint16_t& last = partition.missed[hash / kPartitions % partition.missed.size()];
  return std::exchange(last, fingerprint) == fingerprint;
}

void RowCache::Fill(Owner owner, std::string_view key, Lease lease, std::string_view row) {
  if (lease == 0 || row.size() > kMaxCachedRowBytes) return;
  std::string bytes;
  bytes.reserve(key.size() + row.size());
  bytes.append(key).append(row);
  const std::uint64_t hash = CacheHash(owner, key);
  Partition& partition = partitions_[hash % kPartitions];
  const TryLock lock(partition);
  if (!lock) return;
  const auto found = partition.entries.find(hash);
  if (found == partition.entries.end()) return;
  Entry& entry = found->second;
  if (entry.lease != lease && !DECREE_BUG(LATE_READ_FILLS_CACHE)) {
    SOMETIMES(row_cache_refuses_a_late_read);
    return;
  }
  entry.owner = owner;
  entry.lease = 0;
  entry.key_size = static_cast<std::uint32_t>(key.size());
  SetBytes(partition, entry, std::move(bytes));
  Evict(partition);
}

void RowCache::Invalidate(Owner owner, std::string_view key) {
  const std::uint64_t hash = CacheHash(owner, key);
  Partition& partition = partitions_[hash % kPartitions];
  if (const TryLock lock(partition); lock) return Clear(partition, hash);
  const auto takes = [hash](std::atomic<std::uint64_t>& place) {
    std::uint64_t found = 0;
    return place.compare_exchange_strong(found, hash) || found == hash;
  };
  if (hash == 0 || std::ranges::none_of(partition.deferred, takes)) partition.all_invalid = true;
  partition.has_deferred = true;
}

// The entry stays, so that a hot key is cached again by its next read.
void RowCache::Clear(Partition& partition, std::uint64_t hash) {
  const auto found = partition.entries.find(hash);
  if (found == partition.entries.end()) return;
  found->second.lease = 0;
  SetBytes(partition, found->second, {});
}

void RowCache::SetBytes(Partition& partition, Entry& entry, std::string bytes) {
  AddUnderLock(partition.bytes, bytes.size() - entry.bytes.size());  // wraps around
  entry.bytes.swap(bytes);  // an assignment may keep the old allocation
}

void RowCache::Evict(Partition& partition) const {
  constexpr int kMaxSpared = 64;  // bounds the time that one request holds the lock
  for (int spared = 0; partition.bytes > partition_bytes_; partition.clock.pop_front()) {
    DECREE_CHECK(!partition.clock.empty() && partition.clock.size() == partition.entries.size());
    const auto oldest = partition.entries.find(partition.clock.front());
    if (std::exchange(oldest->second.referenced, false) && ++spared <= kMaxSpared) {
      partition.clock.push_back(oldest->first);
      continue;
    }
    AddUnderLock(partition.bytes, -(kCacheEntryBytes + oldest->second.bytes.size()));
    partition.entries.erase(oldest);
  }
}

RowCache::Counts RowCache::Count() const {
  Counts sum;
  for (const Partition& partition : partitions_) {
    sum.bytes += partition.bytes;
    sum.hits += partition.hits;
    sum.misses += partition.misses;
  }
  return sum;
}

}  // namespace decree::store
