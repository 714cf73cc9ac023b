#include "kv/routing/initial_values.h"

#include <iterator>
#include <utility>

#include "kv/api/shard_ranges.h"
#include "kv/api/watch.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"

namespace decree {

InitialValues::InitialValues(KeyRange range, Positions positions)
    : range_(std::move(range)), positions_(std::move(positions)) {
  DECREE_CHECK(!positions_.empty());
  // A page is held until the reader has taken it, and a node may have hundreds of slow readers.
  range_.max_bytes = std::size_t{128} << 10;
  if (DECREE_BUG_INITIAL_VALUES_STALE) range_.consistency = Consistency::kStale;
}

std::optional<KeyRange> InitialValues::Next() {
  if (complete_ || std::exchange(pending_, true)) return std::nullopt;
  return range_;
}

void InitialValues::Take(const ScanResult& page) {
  DECREE_CHECK(pending_ && !complete_);
  pending_ = false;
  complete_ = page.complete;
  if (!page.rows.empty()) range_.after = page.rows.back().key;
  for (const ScanRow& row : page.rows) {
    const auto next_shard = positions_.upper_bound(HashOfKey(row.key));
    DECREE_CHECK(next_shard != positions_.begin());
    if (row.version <= std::prev(next_shard)->second) continue;
    newer_.emplace(row.key, row.version);
    newer_bytes_ += EventBytes(row.key.size(), 0);
  }
}

bool InitialValues::Includes(const std::string& key, std::uint64_t version) {
  const auto scanned = newer_.find(key);
  if (scanned == newer_.end()) return false;
  const bool included = version <= scanned->second;
  if (version >= scanned->second) newer_.erase(scanned);
  return included;
}

}  // namespace decree
