#include "kv/routing/watch/initial_values.h"

#include <iterator>
#include <utility>

#include "kv/api/shard_ranges.h"
#include "kv/api/watch.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"

namespace decree {

InitialValues::InitialValues(const WatchScope& scope, Positions positions)
    : range_{.prefix = scope.text},
      positions_(std::move(positions)),
      one_key_(scope.kind != WatchScope::Kind::kPrefix) {
  DECREE_CHECK(!positions_.empty());
  if (DECREE_BUG_INITIAL_VALUES_STALE) range_.consistency = Consistency::kStale;
}

// A scan for one key would involve other shards, which may be down.
Operation InitialValues::Next(std::size_t max_bytes) const {
  DECREE_CHECK(!complete_);
  if (one_key_) return {.key = range_.prefix, .consistency = range_.consistency};
  KeyRange page = range_;
  page.max_bytes = max_bytes;
  return ToOperation(std::move(page), {});
}

std::vector<ScanRow> InitialValues::Take(OperationResult&& result) {
  DECREE_CHECK(!complete_);
  ScanResult& page = result.scan;
  if (ReadResult& read = result.read; one_key_ && result.code == Errc::kOk) {
    page.rows.push_back({range_.prefix, std::move(read.value), read.version, read.expires_at_ms});
  }
  complete_ = one_key_ || page.complete;
  if (!page.rows.empty()) range_.after = page.rows.back().key;
  for (const ScanRow& row : page.rows) {
    const auto next_shard = positions_.upper_bound(HashOfKey(row.key));
    DECREE_CHECK(next_shard != positions_.begin());
    if (row.version <= std::prev(next_shard)->second) continue;
    newer_.emplace(row.key, row.version);
    newer_bytes_ += EventBytes(row.key.size(), 0);
  }
  return std::move(page.rows);
}

bool InitialValues::Includes(const std::string& key, std::uint64_t version) {
  const auto scanned = newer_.find(key);
  if (scanned == newer_.end()) return false;
  const bool included = version <= scanned->second;
  if (version >= scanned->second) newer_.erase(scanned);
  return included;
}

}  // namespace decree
