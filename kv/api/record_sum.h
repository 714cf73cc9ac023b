// The digest of a set of records, which is the same whatever their order and their shards: the sums
// of the halves of each record's XXH3-128. Backups store it, and nodes compute it for a restore.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "kv/base/codec.h"
#include "kv/base/frame.h"

namespace decree {

struct RecordSum {
  std::uint64_t high = 0;
  std::uint64_t low = 0;

  // Its length goes before the key, so that no other record has the same bytes.
  static RecordSum Of(std::string_view key, std::string_view value) {
    std::string bytes;
    bytes.reserve(key.size() + value.size() + 4);
    Writer writer(bytes);
    writer.Sized(key);
    writer.Raw(value);
    const auto [high, low] = Hash128(bytes);
    return {high, low};
  }
  void Add(const RecordSum& others) {
    high += others.high;
    low += others.low;
  }
  bool operator==(const RecordSum&) const = default;
  DECREE_FIELDS(high, low)
};

}  // namespace decree
