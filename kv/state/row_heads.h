// What a shard knows of the rows that it wrote last, without their values: most writes replace a
// row whatever it holds, and need not read it first. It also holds the heads that were prefetched
// for slots that are about to be applied.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kv/base/flat_map.h"
#include "kv/base/ids.h"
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
  // Null if nothing is known. Valid until the next change.
  const RowHead* Find(std::string_view key) const;
  // Every change of a data row has to be told.
  void Set(std::string_view key, const RowHead& head);
  void Clear() { *this = {}; }

  // Announces a read of the key's head for `slot`. False if the head is known or being read.
  bool BeginPrefetch(std::string_view key, Slot slot);
  // The result of that read. It is dropped if the key has changed since BeginPrefetch.
  void FinishPrefetch(std::string_view key, Slot slot, const RowHead& head);
  void ReleasePrefetched(Slot applied);

 private:
  struct Prefetch {
    Slot slot;
    std::optional<RowHead> head;  // none: still being read
  };
  using Heads = FlatMap<std::string, RowHead>;

  // What was not told anew while the recent ones filled up goes with them the next time.
  Heads recent_;
  Heads former_;
  std::size_t recent_bytes_ = 0;
  FlatMap<std::string, Prefetch> prefetched_;  // only keys unchanged since their read began
};

}  // namespace decree::store
