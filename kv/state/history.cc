#include "kv/state/history.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "kv/base/bug.h"
#include "kv/base/mark.h"
#include "kv/state/kv_rows.h"

namespace decree::store {
namespace {

constexpr std::string_view kHistoryFactsKey = "mhistory";
// One answer looks through so much; whoever asked goes on from there.
constexpr std::uint64_t kLookedThroughAtOnce = std::uint64_t{1} << 20;

bool AtEvent(const RowCursor& cursor) {
  return cursor.Valid() && cursor.key().starts_with(kHistoryPrefix);
}

}  // namespace

struct History::Row {
  std::uint64_t version = 0;
  HistoryRow event;
  std::uint64_t bytes = 0;  // as they count
};

Result<History::Row> History::Parse(std::string_view row_key, std::string_view row_value) {
  const Result<std::uint64_t> version = ParseHistoryKey(row_key);
  if (!version) return version.error();
  const Result<HistoryRow> event = ParseHistoryValue(row_value);
  if (!event) return event.error();
  return Row{*version, *event, row_key.size() + row_value.size()};
}

Status History::Load(const RowView& view) {
  facts_ = {};
  added_ = 0;
  changed_ = false;
  const auto row = view.Get(kHistoryFactsKey);
  if (!row) return row.error();
  if (!*row) return {};
  const std::string_view bytes = **row;
  if (bytes.empty() || bytes.front() != kRowFormat) {
    return Error(Errc::kCorruption, "the watch history metadata has an unknown format");
  }
  const Result<HistoryFacts> facts = Decode<HistoryFacts>(bytes.substr(1));
  if (!facts) return facts.error();
  facts_ = *facts;
  return {};
}

// ---- applying ----

// What was written while nobody watched is missing: the history begins anew. Who comes back with a
// time after the end of the former one was there when this one began, here or, a little earlier, in
// another shard: nothing before it is owed to him.
void History::Watch(WallMs now, std::uint64_t last_version) {
  if (now > facts_.watched_until_ms) {
    if (facts_.watched_until_ms != 0) SOMETIMES(history_began_anew);
    facts_.whole_after = last_version;
    const WallMs began_elsewhere = now - std::min(now, limits_.renew_ms);
    facts_.whole_from_ms = std::max(facts_.watched_until_ms + 1, began_elsewhere);
  }
  facts_.watched_until_ms = now + limits_.keep_ms + limits_.renew_ms;
  changed_ = true;
}

void History::Add(KeyEventKind kind, std::string_view key, std::string_view value,
                  std::uint64_t version, WallMs now, RowOverlay& rows) {
  if (now > facts_.watched_until_ms) return;
  std::string row_key = HistoryKey(version);
  std::string row_value = HistoryValue({now, kind, key, value});
  facts_.bytes += row_key.size() + row_value.size();
  rows.PutFresh(std::move(row_key), std::move(row_value));
  if (facts_.first == 0) {
    facts_.first = version;
    facts_.first_ms = now;
  }
  ++added_;
  changed_ = true;
}

// Not at once when the oldest row is a little too old: each time costs a look at the rows.
bool History::Overdue(WallMs now) const {
  if (facts_.first == 0) return false;
  return now > facts_.watched_until_ms || facts_.first <= facts_.whole_after ||
         facts_.first_ms + limits_.keep_ms + limits_.keep_ms / 64 < now ||
         facts_.bytes > limits_.bytes;
}

bool History::Wanted(const Row& row, std::uint64_t bytes, WallMs now) const {
  return now <= facts_.watched_until_ms && row.version > facts_.whole_after &&
         row.event.time_ms + limits_.keep_ms >= now && bytes <= limits_.bytes / 16 * 15;
}

// More rows go than came, so that the history shrinks to its limits whatever is written.
Status History::Trim(WallMs now, RowOverlay& rows) {
  const std::size_t most = limits_.trims_per_slot + 2 * std::exchange(added_, 0);
  if (!Overdue(now)) return {};
  HistoryFacts left = facts_;
  left.first = 0;
  left.first_ms = 0;
  std::vector<std::string> gone;
  std::optional<Error> error;
  const auto visit = [&](std::string_view row_key, std::string_view row_value) {
    const Result<Row> row = Parse(row_key, row_value);
    if (!row) {
      error = row.error();
      return false;
    }
    if (gone.size() == most || Wanted(*row, left.bytes, now)) {
      left.first = row->version;
      left.first_ms = row->event.time_ms;
      return false;
    }
    left.bytes -= row->bytes;
    if (!DECREE_BUG_HISTORY_CUT_IN_SILENCE) {
      left.whole_after = std::max(left.whole_after, row->version);
      left.whole_from_ms = std::max(left.whole_from_ms, row->event.time_ms + 1);
    }
    gone.emplace_back(row_key);
    return true;
  };
  const Status visited = rows.Visit(kHistoryPrefix, visit, HistoryKey(facts_.first));
  if (error) return *error;
  if (!visited) return visited;
  SOMETIMES(history_trimmed);
  for (std::string& row_key : gone) rows.Delete(std::move(row_key));
  facts_ = left;
  changed_ = true;
  return {};
}

std::optional<RowRange> History::TrimRange(WallMs now) const {
  if (!Overdue(now)) return std::nullopt;
  return RowRange{HistoryKey(facts_.first), HistoryKey(UINT64_MAX), limits_.trims_per_slot};
}

void History::WriteFacts(RowOverlay& rows) {
  if (!std::exchange(changed_, false)) return;
  rows.Put(std::string(kHistoryFactsKey), kRowFormat + Encode(facts_));
}

WallMs History::NextExpiry() const { return facts_.first == 0 ? 0 : facts_.watched_until_ms; }

// ---- reading ----

// The last version in (low, high] whose event is before `time`, or `low`: times never fall as
// versions grow. All events up to `low` are before it, all above `high` are not.
Result<std::uint64_t> History::LastBefore(RowCursor& cursor, std::uint64_t low, std::uint64_t high,
                                          WallMs time) {
  while (low < high) {
    const std::uint64_t middle = low + (high - low) / 2;
    cursor.Seek(HistoryKey(middle + 1));
    if (!cursor.status()) return cursor.status().error();
    if (!AtEvent(cursor)) {
      high = middle;
      continue;
    }
    const Result<Row> row = Parse(cursor.key(), cursor.value());
    if (!row) return row.error();
    const bool before = row->version <= high && row->event.time_ms < time;
    (before ? low : high) = before ? row->version : middle;
  }
  return low;
}

Result<WatchResult> History::Read(const RowView& view, std::uint64_t last_version, WallMs now,
                                  const WatchRequest& request, std::uint64_t* read_bytes) const {
  WatchResult result;
  result.after = last_version;
  result.time_ms = now;
  if (request.from == WatchFrom::kNow) return result;
  const bool by_time = request.from == WatchFrom::kTime;
  if (request.position < (by_time ? facts_.whole_from_ms : facts_.whole_after)) {
    SOMETIMES(watch_beyond_the_history);
    result.reset = true;
    return result;
  }
  const std::unique_ptr<RowCursor> cursor = view.NewPrefixCursor({kHistoryPrefix});
  std::uint64_t after = request.position;
  if (by_time) {
    const auto found = LastBefore(*cursor, facts_.whole_after, last_version, request.position);
    if (!found) return found.error();
    after = *found;
  }
  std::uint64_t bytes = 0;
  std::uint64_t looked = 0;
  for (cursor->Seek(HistoryKey(after + 1)); AtEvent(*cursor); cursor->Next()) {
    const Result<Row> row = Parse(cursor->key(), cursor->value());
    if (!row) return row.error();
    const HistoryRow& event = row->event;
    const bool asked = event.key.starts_with(request.prefix);
    const std::uint64_t size = EventBytes(event.key.size(), event.value.size());
    const bool full = asked && bytes + size > request.max_bytes;
    if (full || looked >= kLookedThroughAtOnce) {
      result.after = after;
      result.time_ms = event.time_ms;
      if (full && result.events.empty()) result.next_bytes = size;
      return result;
    }
    looked += row->bytes;
    if (read_bytes != nullptr) *read_bytes += row->bytes;
    after = row->version;
    if (!asked) continue;
    bytes += size;
    result.events.push_back(
        {event.kind, std::string(event.key), std::string(event.value), row->version});
  }
  if (!cursor->status()) return cursor->status().error();
  result.after = std::max(after, last_version);
  return result;
}

Status History::VisitKeys(const RowView& view, std::uint64_t after,
                          const std::function<void(std::string_view)>& visit) {
  const std::unique_ptr<RowCursor> cursor = view.NewPrefixCursor({kHistoryPrefix});
  for (cursor->Seek(HistoryKey(after + 1)); AtEvent(*cursor); cursor->Next()) {
    const Result<Row> row = Parse(cursor->key(), cursor->value());
    if (!row) return row.error();
    visit(row->event.key);
  }
  return cursor->status();
}

}  // namespace decree::store
