#include "kv/state/head_reader.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <vector>

#include "kv/state/kv_rows.h"

namespace decree::store {
namespace {

// A sorted load appends, so one seek shows that a whole batch replaces nothing. Few keys are often
// in order by chance, and cost less to look up.
bool AreAllAbsent(const Engine& rows, std::span<const std::string> row_keys) {
  constexpr std::size_t kMinKeysForSeek = 16;
  if (row_keys.size() < kMinKeysForSeek || !std::ranges::is_sorted(row_keys)) return false;
  const std::string until = row_keys.back() + '\0';
  const auto view = rows.UnpinnedView();
  const auto cursor = view->NewPrefixCursor(
      {.prefix = DataKey(""), .mode = ReadMode::kNonBlocking, .fill_cache = true, .until = until});
  cursor->Seek(row_keys.front());
  return cursor->Valid() ? cursor->key() >= until : cursor->status().has_value();
}

}  // namespace

void TryReadHeads(const Engine& rows, std::span<const std::string> row_keys,
                  const std::function<void(std::size_t index, const RowHead&)>& visit) {
  if (AreAllAbsent(rows, row_keys)) {
    for (std::size_t i = 0; i < row_keys.size(); ++i) visit(i, {});
    return;
  }
  const auto parse = [&visit](std::size_t index, std::optional<std::string_view> row) {
    if (!row) return visit(index, {});
    if (const Result<DataRow> data = ParseDataValue(*row)) visit(index, HeadOf(*data));
  };
  if (row_keys.size() > 1) {
    return rows.TryGetMany(std::vector<std::string_view>(row_keys.begin(), row_keys.end()), parse);
  }
  for (std::size_t i = 0; i < row_keys.size(); ++i) {
    if (const StoredRow row = rows.TryGet(row_keys[i])) parse(i, *row);
  }
}

}  // namespace decree::store
