// The heads of a range that a leader reads in the background. The changes from the start of the
// read on are laid over it, so each page of the read may see any later state.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "kv/state/range_cache.h"

namespace decree::store {

// The live rows that a check covers.
struct RangeRows {
  KeyHeads heads;
  bool complete = true;  // false: there may be more, usually because the read found too many
  std::string next;      // the stored key at which an unfinished read continues
};

// A read of the range stops at this many live rows.
std::size_t MaxRangeRows(const txn::RangeCheck& check);

class TrackedRange {
 public:
  explicit TrackedRange(txn::RangeCheck check) : check_(std::move(check)) {}

  const txn::RangeCheck& check() const { return check_; }
  bool ready() const { return rows_ != nullptr; }
  // Whether these rows decide `other`, or can be expected to once they are read.
  bool Serves(const txn::RangeCheck& other, WallMs now);
  void OnChange(std::string_view key, const RowHead& head);
  void Finish(RangeRows rows);
  // A snapshot with all changes so far. Null until the range is ready.
  std::shared_ptr<const RangeRows> Rows();

 private:
  void MergeChanges();

  const txn::RangeCheck check_;
  std::shared_ptr<const RangeRows> rows_;
  std::map<std::string, RowHead, std::less<>> changes_;
};

}  // namespace decree::store
