// What a shard knows of the rows that it wrote last, without their values: most writes replace a
// row whatever it holds, and need not read it first. It also holds the heads that were prefetched
// for slots that are about to be applied.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kv/api/payload.h"
#include "kv/base/flat_map.h"
#include "kv/base/ids.h"
#include "kv/state/range_heads.h"
#include "kv/state/range_hints.h"

namespace decree::store {

class RowHeads {
 public:
  static constexpr std::size_t kDefaultLimit = std::size_t{96} << 10;

  // The cache holds about twice `bytes`, and once more for checked ranges.
  void SetLimit(std::size_t bytes) { max_recent_bytes_ = bytes; }
  // Null if nothing is known. Valid until the next change.
  const RowHead* Find(std::string_view key) const;
  // Every change of a data row has to be told. `replaced` matters only if that row was live.
  void Set(std::string_view key, const RowHead& head, const RowHead& replaced = {});
  // Forgets everything but the tracked ranges. The rows are as of `applied`.
  void Reset(Slot applied);
  // Call before the changes of each slot. It may forget the changes of slots up to `keep_after`.
  void BeginSlot(Slot slot, Slot keep_after);
  // If true, a key that Find does not know has not changed after `slot`.
  bool KnowsChangesAfter(Slot slot) const;

  // Announces a read of the key's head for `slot`. False if the head is known or being read.
  bool BeginPrefetch(std::string_view key, Slot slot);
  // The result of that read. It is dropped if the key has changed since BeginPrefetch.
  void FinishPrefetch(std::string_view key, Slot slot, const RowHead& head);
  void ReleasePrefetched(Slot applied);
  RangeHeads& ranges() { return ranges_; }
  const ChangeLog& changes() const { return changes_; }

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
  std::size_t max_recent_bytes_ = kDefaultLimit;
  Slot recent_after_;  // recent_ has every key that changed after this slot
  Slot former_after_;  // the same for both together
  FlatMap<std::string, Prefetch> prefetched_;  // only keys unchanged since their read began
  RangeHeads ranges_;
  ChangeLog changes_;
  Slot slot_;  // that is being applied
};

}  // namespace decree::store
