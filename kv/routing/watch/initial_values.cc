#include "kv/routing/watch/initial_values.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "kv/api/shard_ranges.h"
#include "kv/api/watch.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree {

InitialValues::InitialValues(const WatchScope& scope, Positions positions, WallMs latest_ms)
    : range_{.prefix = scope.text, .consistency = Consistency::kPerShard},
      positions_(std::move(positions)),
      one_key_(scope.kind != WatchScope::Kind::kPrefix),
      latest_ms_(DECREE_BUG(SYNCED_BEFORE_OLD_EVENTS) ? 0 : latest_ms) {
  DECREE_CHECK(!positions_.empty());
  if (DECREE_BUG(INITIAL_VALUES_STALE)) range_.consistency = Consistency::kStale;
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
  if (!complete_ && !page.rows.empty()) range_.after = page.rows.back().key;
  for (const ScanRow& row : page.rows) {
    const auto next_shard = positions_.upper_bound(HashOfKey(row.key));
    DECREE_CHECK(next_shard != positions_.begin());
    if (row.version <= std::prev(next_shard)->second) continue;
    newer_.emplace(row.key, row.version);
    newer_bytes_ += EventBytes(row.key.size(), 0);
  }
  if (!complete_) return std::move(page.rows);
  for (ScanRow& row : page.rows) {
    ScanRow& held = held_.values[row.key];
    held = std::move(row);
  }
  return {};
}

bool InitialValues::Includes(const WatchItem& event) {
  const auto scanned = newer_.find(event.key);
  if (scanned == newer_.end()) return false;
  const bool included = event.version <= scanned->second;
  if (event.version >= scanned->second) newer_.erase(scanned);
  if (included && latest_ms_ != 0) latest_ms_ = std::max(latest_ms_, event.time_ms);
  return included;
}

bool InitialValues::AllowsCursor(WallMs cursor) const {
  return latest_ms_ == 0 || (newer_.empty() && cursor > latest_ms_);
}

void InitialValues::Hold(WatchItemPtr event) {
  DECREE_CHECK(holding());
  held_bytes_ += EventBytes(event->key.size(), event->value.size());
  held_.events.push_back(std::move(event));
}

// If a key of an earlier page has changed, no cursor fits between the values and the events.
InitialValues::Rest InitialValues::Release(WallMs reached_ms) {
  DECREE_CHECK(holding());
  released_ = true;
  Rest rest = std::exchange(held_, {});
  const auto is_early = [this](const WatchItemPtr& event) { return event->time_ms <= latest_ms_; };
  const auto changes_earlier_page = [&](const WatchItemPtr& event) {
    return is_early(event) && event->key <= range_.after;
  };
  if (!AllowsCursor(reached_ms) || std::ranges::any_of(rest.events, changes_earlier_page)) {
    SOMETIMES(watch_synced_without_a_cursor);
    return rest;
  }
  for (const WatchItemPtr& event : rest.events) {
    if (!is_early(event)) continue;
    SOMETIMES(event_merged_into_initial_values);
    rest.values[event->key] = {event->key, event->value, event->version,
                               event->expiry.expires_at_ms};
    if (event->kind == WatchItemKind::kDelete) rest.values.erase(event->key);
  }
  std::erase_if(rest.events, is_early);
  rest.cursor = rest.events.empty() ? reached_ms : latest_ms_ + 1;
  return rest;
}

}  // namespace decree
