#include "kv/state/earliest_expiry.h"

#include <algorithm>
#include <memory>

#include "kv/base/bug.h"
#include "kv/base/check.h"

namespace decree::store {

Result<WallMs> FindExpiry(const RowView& view, WallMs from, ReadMode mode,
                          const ForeignRows& hidden) {
  const std::unique_ptr<RowCursor> cursor = view.NewPrefixCursor({"e", mode});
  cursor->Seek(ExpiryKey(from, {}));
  for (std::size_t skipped = 0; cursor->Valid() && hidden.HasRow(cursor->key()); cursor->Next()) {
    if (mode == ReadMode::kNonBlocking && ++skipped > kMaxNonBlockingForeignRows)
      return Errc::kBusy;
  }
  if (!cursor->status()) return cursor->status().error();
  if (!cursor->Valid() || !cursor->key().starts_with('e')) return kNoExpiry;
  const Result<ExpiryRow> row = ParseExpiryRow(cursor->key(), cursor->value());
  if (!row) return row.error();
  return row->expires_at_ms;
}

void EarliestExpiry::Set(WallMs first) {
  value_ = first;
  is_estimate_ = false;
}

void EarliestExpiry::SetEstimate(WallMs bound) {
  value_ = bound;
  is_estimate_ = true;
}

void EarliestExpiry::OnAdded(WallMs expires_at_ms) {
  value_ = std::min(value_, expires_at_ms);
  if (added_ && !DECREE_BUG(EXPIRY_SEARCH_MISSES_PUT)) added_ = std::min(*added_, expires_at_ms);
}

std::optional<WallMs> EarliestExpiry::BeginSearch() {
  if (!is_estimate_ || added_) return std::nullopt;
  added_ = kNoExpiry;
  return value_;
}

// The row that was found may have been purged since. The estimate then stays.
void EarliestExpiry::EndSearch(const Result<WallMs>& found) {
  DECREE_CHECK(added_.has_value());
  const WallMs added = added_.value_or(kNoExpiry);
  added_.reset();
  if (found && std::min(*found, added) >= value_) Set(std::min(*found, added));
}

}  // namespace decree::store
