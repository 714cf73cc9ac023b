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

}  // namespace

RowCache::Lookup RowCache::Find(Owner owner, std::string_view key) {
  const std::uint64_t hash = CacheHash(owner, key);
  Partition& partition = partitions_[hash % kPartitions];
  const std::lock_guard lock(partition.mutex);
  auto found = partition.entries.find(hash);
  if (found != partition.entries.end() && !found->second.bytes.empty()) {
    Entry& entry = found->second;
    const std::string_view bytes = entry.bytes;
    if (entry.owner == owner && bytes.substr(0, entry.key_size) == key) {
      ++partition.counts.hits;
      entry.referenced = true;
      return {std::string(bytes.substr(entry.key_size))};
    }
  }
  ++partition.counts.misses;
  if (found == partition.entries.end()) {
    if (!MissedRecently(partition, hash)) return {};
    found = partition.entries.try_emplace(hash).first;
    partition.clock.push_back(hash);
    partition.counts.bytes += kCacheEntryBytes;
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
  const std::lock_guard lock(partition.mutex);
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

// The entry stays, so that a hot key is cached again by its next read.
void RowCache::Invalidate(Owner owner, std::string_view key) {
  const std::uint64_t hash = CacheHash(owner, key);
  Partition& partition = partitions_[hash % kPartitions];
  const std::lock_guard lock(partition.mutex);
  const auto found = partition.entries.find(hash);
  if (found == partition.entries.end()) return;
  found->second.lease = 0;
  SetBytes(partition, found->second, {});
}

void RowCache::SetBytes(Partition& partition, Entry& entry, std::string bytes) {
  partition.counts.bytes = partition.counts.bytes - entry.bytes.size() + bytes.size();
  entry.bytes.swap(bytes);  // an assignment may keep the old allocation
}

void RowCache::Evict(Partition& partition) const {
  constexpr int kMaxSpared = 64;  // bounds the time that one request holds the lock
  for (int spared = 0; partition.counts.bytes > partition_bytes_; partition.clock.pop_front()) {
    DECREE_CHECK(!partition.clock.empty() && partition.clock.size() == partition.entries.size());
    const auto oldest = partition.entries.find(partition.clock.front());
    if (std::exchange(oldest->second.referenced, false) && ++spared <= kMaxSpared) {
      partition.clock.push_back(oldest->first);
      continue;
    }
    partition.counts.bytes -= kCacheEntryBytes + oldest->second.bytes.size();
    partition.entries.erase(oldest);
  }
}

RowCache::Counts RowCache::Count() {
  Counts sum;
  for (Partition& partition : partitions_) {
    const std::lock_guard lock(partition.mutex);
    sum.bytes += partition.counts.bytes;
    sum.hits += partition.counts.hits;
    sum.misses += partition.counts.misses;
  }
  return sum;
}

}  // namespace decree::store
