// What a shard knows of the rows that it wrote last, without their values: most writes replace a
// row whatever it holds, and need not read it first.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "kv/base/flat_map.h"
#include "kv/base/time.h"

namespace decree::store {

// The row under a key.
struct RowHead {
  bool exists = false;  // also if it has expired and is not purged yet
  std::uint64_t version = 0;
  WallMs expires_at_ms = 0;
  std::size_t value_bytes = 0;
};

class RowHeads {
 public:
  // Null if nothing is known. Valid until the next Set.
  const RowHead* Find(std::string_view key) const;
  // Every change of a data row has to be told.
  void Set(std::string_view key, const RowHead& head);
  void Clear() { *this = {}; }

 private:
  using Heads = FlatMap<std::string, RowHead>;

  // What was not told anew while the recent ones filled up goes with them the next time.
  Heads recent_;
  Heads former_;
  std::size_t recent_bytes_ = 0;
};

}  // namespace decree::store
