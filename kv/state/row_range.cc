#include "kv/state/row_range.h"

#include <string_view>

#include "kv/base/check.h"

namespace decree::store {

bool LoadRange(const RowView& view, const RowRange& range, ReadMode mode) {
  constexpr std::size_t kMaxBytes = std::size_t{2} << 20;
  DECREE_CHECK(!range.from.empty());
  PrefixRange bounds{std::string_view(range.from).substr(0, 1), mode, true};
  if (!range.with_next) bounds.until = range.until;
  const auto cursor = view.NewPrefixCursor(bounds);
  std::size_t bytes = 0;
  cursor->Seek(range.from);
  for (std::size_t rows = 0; rows < range.max_rows && bytes < kMaxBytes; ++rows) {
    if (!cursor->Valid() || cursor->key() >= range.until) break;
    bytes += cursor->value().size();
    cursor->Next();
  }
  return cursor->status().has_value();
}

}  // namespace decree::store
