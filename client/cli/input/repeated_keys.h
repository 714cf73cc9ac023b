// Finds the records of an input that repeat an earlier key. Only one of them can stay, and the
// cause is often that the wrong column was chosen as the key.
#pragma once

#include <boost/unordered/unordered_flat_set.hpp>
#include <cstddef>
#include <cstdint>

#include "client/cli/bulk/rows.h"
#include "kv/base/frame.h"

namespace decree::cli::input {

class RepeatedKeys {
 public:
  enum class Match { kNone, kSameRecord, kOtherRecord };

  // Compares the record with the first one of its key.
  Match Add(const Record& record) {
    const auto [high, low] = Hash128(record.key);
    const auto expiry = static_cast<std::uint64_t>(record.expires_at_ms - record.ttl.count());
    const Entry entry{high, static_cast<std::uint32_t>(low),
                      static_cast<std::uint32_t>(Hash64(record.value) + expiry + (expiry >> 32))};
    const auto [first, added] = seen_.insert(entry);
    if (added) return Match::kNone;
    return first->content == entry.content ? Match::kSameRecord : Match::kOtherRecord;
  }

 private:
  // Hashes take 16 bytes whatever the size of a record. With 96 bits, no two keys collide.
  struct Entry {
    std::uint64_t key_high;
    std::uint32_t key_low;
    std::uint32_t content;

    bool operator==(const Entry& other) const {
      return key_high == other.key_high && key_low == other.key_low;
    }
  };
  struct EntryHash {
    std::size_t operator()(const Entry& entry) const { return entry.key_high; }
  };

  boost::unordered_flat_set<Entry, EntryHash> seen_;
};

}  // namespace decree::cli::input
