// The keys that a replica has written last, so that it can confirm a read without repeating it.
// They are in memory only, and are not replicated state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "kv/api/range_check.h"
#include "kv/api/read_stamp.h"

namespace decree::store {

class RecentChanges {
 public:
  // Of a shard with the smallest quotas. At least half of it is kept.
  static constexpr std::size_t kBytes = std::size_t{32} << 10;

  // Forgets all changes, and frees their memory.
  void Reset(std::uint64_t last_version);
  void SetLimit(std::size_t bytes) { limit_ = bytes; }
  // Must be called for each version that the shard assigns, in their order.
  void Add(std::uint64_t version, std::string_view key, bool changes_presence);
  // False only if no key of the read within the range has got a version since the read's stamp.
  bool MayHaveChanged(const txn::ScanRange& range, const StampedRead& read) const;

 private:
  struct Change {
    std::uint64_t version;
    std::uint32_t key_start;
    std::uint16_t key_bytes;
    bool changes_presence;
  };
  // Changes are dropped a generation at a time, so that adding one allocates nothing.
  struct Generation {
    std::vector<Change> changes;
    std::string keys;
    bool Touches(const txn::ScanRange& range, const StampedRead& read) const;
  };

  Generation older_;
  Generation newer_;
  std::uint64_t complete_after_ = 0;  // every change above this version is here
  std::size_t limit_ = kBytes;
};

}  // namespace decree::store
