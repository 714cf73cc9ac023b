// What a shard knows of its rows without their values: most writes replace a row whatever it holds,
// and need not read it first. It passes each change on to the index, the prefetched heads of slots
// that are about to be applied, and the checked ranges.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "kv/api/payload.h"
#include "kv/base/flat_map.h"
#include "kv/base/ids.h"
#include "kv/state/head_index.h"
#include "kv/state/range_heads.h"
#include "kv/state/range_hints.h"

namespace decree::store {

class RowHeads {
 public:
  RowHeads() = default;
  ~RowHeads() { SetLeader(false); }
  RowHeads(const RowHeads&) = delete;
  RowHeads& operator=(const RowHeads&) = delete;

  void UseBudget(std::shared_ptr<HeadBudget> budget);
  void SetLeader(bool leader);
  // Call it regularly, also while nothing is written: the replica's share may have shrunk.
  void Trim();
  // Frees what only a busy replica needs. A leader keeps its index.
  void Rest(Slot applied);
  std::size_t bytes() const { return index_.bytes(); }

  std::optional<RowHead> Find(std::string_view key) const;
  // A head that was read from the applied rows, of a key that Find does not know.
  void Remember(std::string_view key, const RowHead& head) { index_.AddUnchanged(key, head); }
  // Every change of a data row has to be told. `replaced` matters only if that row was live.
  void Set(std::string_view key, const RowHead& head, const RowHead& replaced = {});
  // Forgets everything but the tracked ranges. The rows are as of `applied`.
  void Reset(Slot applied);
  // Call before the changes of each slot. It may forget the changes of slots up to `keep_after`.
  void BeginSlot(Slot slot, Slot keep_after);
  // If true, a key that Find does not know has not changed after `slot`.
  bool KnowsChangesAfter(Slot slot) const { return index_.KnowsChangesAfter(slot); }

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

  std::shared_ptr<HeadBudget> budget_ = std::make_shared<HeadBudget>(std::size_t{1} << 20);
  bool leader_ = false;
  HeadIndex index_;
  FlatMap<std::string, Prefetch> prefetched_;  // only keys unchanged since their read began
  RangeHeads ranges_;
  ChangeLog changes_;
  Slot slot_;  // that is being applied
};

}  // namespace decree::store
