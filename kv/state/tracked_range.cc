#include "kv/state/tracked_range.h"

#include <algorithm>

#include "kv/api/limits.h"
#include "kv/base/check.h"
#include "kv/state/kv_rows.h"

namespace decree::store {

std::size_t MaxRangeRows(const txn::RangeCheck& check) {
  return std::min(check.keys(), kMaxRangeKeys) + txn::kSurplusRangeKeys + 1;
}

bool TrackedRange::Serves(const txn::RangeCheck& other, WallMs now) {
  if (other.span != check_.span || other.range != check_.range) return false;
  if (!ready()) return other.keys() <= check_.keys() + txn::kSurplusRangeKeys / 2;
  MergeChanges();
  const auto live = [now](const auto& row) { return !HasExpired(row.second.expires_at_ms, now); };
  return rows_->complete ||
         std::cmp_greater(std::ranges::count_if(rows_->heads, live), other.keys());
}

// An import into the range must not fill the memory. Its keys alone show that the check fails.
void TrackedRange::OnChange(std::string_view key, const RowHead& head) {
  if (!check_.Covers(key)) return;
  changes_.insert_or_assign(std::string(key), head);
  if (changes_.size() <= 2 * kMaxRangeKeys) return;
  Finish({.complete = false});
  MergeChanges();
}

void TrackedRange::Finish(RangeRows rows) {
  DECREE_CHECK(rows.next.empty());
  if (!ready()) rows_ = std::make_shared<const RangeRows>(std::move(rows));
}

std::shared_ptr<const RangeRows> TrackedRange::Rows() {
  if (ready()) MergeChanges();
  return rows_;
}

void TrackedRange::MergeChanges() {
  if (changes_.empty()) return;
  RangeRows merged{.complete = rows_->complete};
  for (const auto& row : rows_->heads) {
    if (!changes_.contains(row.first)) merged.heads.push_back(row);
  }
  for (const auto& [key, head] : std::exchange(changes_, {})) {
    if (head.exists) merged.heads.emplace_back(key, head);
  }
  if (const std::size_t limit = MaxRangeRows(check_); merged.heads.size() > limit) {
    merged.heads.resize(limit);
    merged.complete = false;
  }
  rows_ = std::make_shared<const RangeRows>(std::move(merged));
}

}  // namespace decree::store
