// The entries of a client's cache, and the rule by which they are served. Any thread may look keys
// up and read the statistics. Everything else belongs to the thread of its CacheClient.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "kv/api/cache.h"
#include "kv/base/bug.h"
#include "kv/base/flat_map.h"
#include "kv/base/reader_biased_lock.h"

namespace decree {

// What the entries of one registration have in common.
struct CacheLease {
  std::atomic<Instant> until{Instant{}};
  mutable std::atomic<bool> used{false};  // an entry was looked up; the renewal clears it
  bool ended = false;                     // for good, so its entries only wait for their eviction
};

class CacheTable : public std::enable_shared_from_this<CacheTable> {
 public:
  explicit CacheTable(std::uint64_t capacity_bytes) : capacity_(capacity_bytes) {}

  // False: the key must be read from its shard, and `row` is void. An absent key has version 0.
  template <class Clock>
  bool Find(std::string_view key, const Clock& now, ReadResult& row) const {
    const std::optional<Instant> until = Copy(key, row);
    if (!until || (now() >= *until && !DECREE_BUG(CACHE_IGNORES_THE_CLOCK))) return false;
    hits_[ReaderSlotOfThisThread()].count.fetch_add(1, std::memory_order_relaxed);
    return true;
  }

  // Whether the key has an entry that lacks only the renewal of its lease.
  bool Holds(std::string_view key, Instant now) const;
  // Replaces the entry of the key's hash. It is served until `valid_until` at most.
  void Insert(std::string key, const ReadResult& row, Instant valid_until,
              std::shared_ptr<const CacheLease> lease);
  enum class Revoked : std::uint8_t { kNothing, kUnused, kUsed };
  // After this call, no lookup finds the entry.
  Revoked Revoke(KeyHash hash);
  void CountMiss() { ++misses_; }

  std::uint64_t capacity() const { return capacity_; }
  // Whether an entry of that size would push too many others out.
  bool IsTooLarge(std::size_t bytes) const { return bytes + kEntryBytes > capacity_ / 8; }
  std::uint64_t hits() const;
  std::uint64_t misses() const { return misses_; }
  std::uint64_t revocations() const { return revocations_; }
  std::uint64_t bytes() const { return bytes_; }

 private:
  struct Entry {
    std::string key;
    ReadResult row;
    Instant valid_until;
    std::shared_ptr<const CacheLease> lease;
    mutable std::uint8_t marks = 0;  // readers set them, through std::atomic_ref
  };
  using Partition = FlatMap<KeyHash, Entry>;
  struct alignas(kCacheLineBytes) Counter {
    std::atomic<std::uint64_t> count{0};
  };

  // A table may be half empty, and the allocator has an overhead for each of the two strings.
  static constexpr std::size_t kEntryBytes = 2 * sizeof(Partition::value_type) + 32;
  // Readers wait while a partition grows or is swept, so each is a small part of the cache.
  static constexpr std::size_t kPartitions = 256;

  static std::size_t BytesOf(const Entry& entry) {
    return kEntryBytes + entry.key.size() + entry.row.value.size();
  }
  // Returns the instant until which the row may be served.
  std::optional<Instant> Copy(std::string_view key, ReadResult& row) const;
  const Entry* EntryOf(std::string_view key) const;
  void SweepNextPartition();

  mutable ReaderBiasedLock lock_;
  mutable std::array<Counter, kReaderSlots> hits_;
  std::array<Partition, kPartitions> partitions_;
  const std::uint64_t capacity_;
  std::size_t next_swept_ = 0;
  std::atomic<std::uint64_t> bytes_{0};
  std::atomic<std::uint64_t> misses_{0};
  std::atomic<std::uint64_t> revocations_{0};
};

}  // namespace decree
