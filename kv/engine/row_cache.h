// The rows that clients read most, for all replicas of a node. A hit costs one hash lookup instead
// of a search through RocksDB's memtables, filters, indexes and blocks.
//
// A row is admitted when it misses twice within a short time, so uniform reads of a large store
// neither pay for copying nor evict hot rows. Eviction is by the CLOCK algorithm.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/base/flat_map.h"

namespace decree::store {

// Thread-safe. A reader calls Find, and after a miss reads the engine and calls Fill. A writer
// calls Invalidate, and must keep readers from using a lease that they got before its write.
//
// No call waits for another thread, which may be suspended. If a partition stays locked, Find
// misses, Fill does nothing, and Invalidate leaves its work to the next holder of the lock.
class RowCache {
 public:
  // Identifies one opening of one replica's rows. The entries of a closed one age out.
  using Owner = std::uint64_t;
  // Permits one Fill, unless the key is invalidated first. 0 permits none.
  using Lease = std::uint64_t;
  struct Lookup {
    std::optional<std::string> row;  // none: a miss
    Lease lease = 0;
  };
  struct Counts {
    std::uint64_t bytes = 0;
    std::uint64_t hits = 0;
    std::uint64_t misses = 0;
  };

  explicit RowCache(std::uint64_t capacity_bytes)
      : partition_bytes_(capacity_bytes / kPartitions) {}

  Owner NewOwner() { return ++last_owner_; }
  Lookup Find(Owner owner, std::string_view key);
  void Fill(Owner owner, std::string_view key, Lease lease, std::string_view row);
  void Invalidate(Owner owner, std::string_view key);
  Counts Count() const;

 private:
  static constexpr std::size_t kPartitions = 64;

  struct Entry {
    Owner owner = 0;
    Lease lease = 0;
    std::string bytes;  // the key and then the row; empty unless it is filled
    std::uint32_t key_size = 0;
    bool referenced = false;
  };
  struct alignas(64) Partition {
    std::atomic<bool> locked{false};
    std::atomic<bool> has_deferred{false};
    std::atomic<bool> all_invalid{false};  // `deferred` had no room
    // Written under the lock.
    std::atomic<std::uint64_t> bytes{0};
    std::atomic<std::uint64_t> hits{0};
    std::atomic<std::uint64_t> misses{0};
    FlatMap<std::uint64_t, Entry> entries;  // by hash; keys that collide share an entry
    std::deque<std::uint64_t> clock;        // the hash of each entry, once
    std::vector<std::uint16_t> missed;      // fingerprints of recent misses
    Lease last_lease = 0;
    std::array<std::atomic<std::uint64_t>, 32> deferred{};  // hashes to invalidate; 0: free
  };
  class TryLock;

  static void Clear(Partition& partition, std::uint64_t hash);
  static void SetBytes(Partition& partition, Entry& entry, std::string bytes);
  bool MissedRecently(Partition& partition, std::uint64_t hash) const;
  void Evict(Partition& partition) const;

  const std::uint64_t partition_bytes_;
  std::atomic<Owner> last_owner_{0};
  std::array<Partition, kPartitions> partitions_;
};

}  // namespace decree::store
