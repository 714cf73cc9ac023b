// Decides a range check without reading the range, from its leader's summary of it and from the
// changes that were applied since (T16).
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/api/payload.h"
#include "kv/state/tracked_range.h"

namespace decree::store {

// The hint for a batch with the time `time_ms`, from rows as of slot `as_of`. Returns nothing if
// the rows are incomplete and too few to decide the check.
std::optional<RangeHint> SummarizeRange(const txn::RangeCheck& check, const RangeRows& rows,
                                        Slot as_of, WallMs time_ms);

// The changes of data rows in the last few slots.
class ChangeLog {
 public:
  ChangeLog() = default;
  explicit ChangeLog(Slot applied) : complete_after_(applied) {}

  // Call before the changes of each slot. It may forget the changes of slots up to `keep_after`.
  void BeginSlot(Slot slot, Slot keep_after);
  // `before` may be empty for a row that has expired.
  void Add(std::string_view key, const RowHead& before, const RowHead& after);
  bool Reaches(const RangeHint& hint) const { return hint.as_of >= complete_after_; }
  // Returns what reading the range would, or nothing if the hint cannot decide the check.
  std::optional<txn::RangeState> Validate(const txn::RangeCheck& check, const RangeHint& hint,
                                          WallMs now) const;

 private:
  struct Change {
    Slot slot;
    std::size_t key_bytes = 0;
    RowHead before;
    RowHead after;
  };

  std::vector<Change> changes_;  // oldest first
  std::string keys_;             // concatenated, so that a write allocates nothing
  Slot complete_after_;
  Slot slot_;
};

}  // namespace decree::store
