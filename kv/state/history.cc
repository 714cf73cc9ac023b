#include "kv/state/history.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "kv/api/shard_ranges.h"
#include "kv/api/subscription.h"
#include "kv/base/bug.h"
#include "kv/base/mark.h"
#include "kv/state/kv_rows.h"

namespace decree::store {
namespace {

constexpr std::string_view kHistoryFactsKey = "mhistory";
// One answer looks through so much; whoever asked goes on from there.
constexpr std::uint64_t kLookedThroughAtOnce = std::uint64_t{1} << 20;
// While the floor is ahead of the clock, watchers raise it by 1 ms at a time. A lease has room for
// so many steps.
constexpr WallMs kLeaseStepsMs = 250;

bool AtEvent(const RowCursor& cursor, std::string_view row_prefix = kHistoryPrefix) {
  return cursor.Valid() && cursor.key().starts_with(row_prefix);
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
  if (Status loaded = prefixes_.Load(view); !loaded) return loaded;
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

void History::BeginBatch(WallMs now, const WatchStamp& stamp) {
  WatchLease& lease = *facts_.lease;
  const WatchLease before = lease;
  if (lease.holder != stamp.leader && !DECREE_BUG(NEW_LEADER_IGNORES_HORIZON)) {
    lease.floor_ms = std::max(lease.floor_ms, lease.horizon_ms);
  }
  lease.holder = stamp.leader;
  lease.floor_ms = std::max(lease.floor_ms, stamp.floor_ms);
  // While events are recorded, the horizon bounds every cursor that is ahead of the clock.
  if (now <= facts_.watched_until_ms) lease.horizon_ms = std::max(lease.horizon_ms, lease.floor_ms);
  changed_ |= lease != before;
}

// What was written while nobody watched is missing: the history begins anew. Who comes back with a
// time after the end of the former one was there when this one began, here or, a little earlier, in
// another shard: nothing before it is owed to him.
void History::Watch(WallMs now, std::uint64_t last_version, std::string_view prefixes) {
  WatchLease& lease = *facts_.lease;
  if (now > facts_.watched_until_ms) {
    prefixes_.Restart();
    if (facts_.watched_until_ms != 0) SOMETIMES(history_began_anew);
    facts_.whole_after = last_version;
    const WallMs began_elsewhere = now - std::min(now, limits_.renew_ms);
    // Invalidate may have set a time that is still ahead. A lone survivor resumes its time where it
    // stopped, so until then its cursors look like those of the lost history.
    facts_.whole_from_ms =
        std::max({facts_.watched_until_ms + 1, began_elsewhere, facts_.whole_from_ms});
    if (lease.horizon_ms != 0) {  // cursors of the former history may lie ahead of `now`
      lease.floor_ms = std::max(lease.floor_ms, lease.horizon_ms + 1);
      facts_.whole_from_ms = std::max(facts_.whole_from_ms, lease.horizon_ms + 1);
      lease.latest_ms = lease.horizon_ms + 1;
    }
  }
  if (lease.holder != 0) {
    lease.horizon_ms =
        std::max({lease.horizon_ms, now + limits_.lease_ms(), lease.floor_ms + kLeaseStepsMs});
  }
  facts_.watched_until_ms = now + limits_.keep_ms + limits_.renew_ms;
  changed_ = true;
  const auto named = Decode<std::vector<std::string>>(prefixes);
  if (named) prefixes_.Watch(*named, {facts_.whole_after, facts_.whole_from_ms}, now);
}

void History::Invalidate(WallMs now, WallMs valid_from) {
  facts_.watched_until_ms = std::min(facts_.watched_until_ms, now - std::min<WallMs>(now, 1));
  facts_.whole_from_ms = std::max(facts_.whole_from_ms, valid_from);
  // The lost history may have had leases that this replica has not seen.
  WallMs& horizon_ms = facts_.lease->horizon_ms;
  if (horizon_ms != 0) horizon_ms = std::max(horizon_ms, valid_from + limits_.max_lead_ms());
  changed_ = true;
}

void History::Add(std::uint64_t version, HistoryRow event, RowWriter& rows) {
  if (event.time_ms > facts_.watched_until_ms) return;
  WatchLease& lease = *facts_.lease;
  if (event.time_ms < lease.floor_ms) event.time_ms = lease.latest_ms = lease.floor_ms;
  std::string row_key = HistoryKey(version);
  std::string row_value = HistoryValue(event);
  facts_.bytes += row_key.size() + row_value.size();
  rows.PutFresh(row_key, row_value);
  if (facts_.first == 0) {
    facts_.first = version;
    facts_.first_ms = event.time_ms;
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
Status History::Trim(WallMs now, const ForeignRows& hidden, RowWriter& rows) {
  const std::size_t most = limits_.trims_per_slot + 2 * std::exchange(added_, 0);
  if (Status trimmed = prefixes_.Trim(now, rows); !trimmed) return trimmed;
  if (!Overdue(now)) return {};
  HistoryFacts left = facts_;
  left.first = 0;
  left.first_ms = 0;
  std::vector<std::string> gone;
  RowBatch kept;  // for prefixes; the overlay must not change during the visit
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
    if (!DECREE_BUG(HISTORY_CUT_IN_SILENCE)) {
      left.whole_after = std::max(left.whole_after, row->version);
      left.whole_from_ms = std::max(left.whole_from_ms, row->event.time_ms + 1);
    }
    const bool foreign = hidden.HasKey(row->event.key) && !DECREE_BUG(FOREIGN_EVENT_KEPT);
    if (!foreign && prefixes_.Keeps(row->version, row->event, now)) {
      kept.push_back(
          {HistoryKey(row->version, kPrefixHistoryPrefix), std::string(row_value), true});
    }
    gone.emplace_back(row_key);
    return true;
  };
  const Status visited = rows.Visit(kHistoryPrefix, visit, HistoryKey(facts_.first));
  if (error) return *error;
  if (!visited) return visited;
  SOMETIMES(history_trimmed);
  for (const std::string& row_key : gone) rows.Delete(row_key);
  for (const RowWrite& row : kept) rows.Write(row.view());
  facts_ = left;
  changed_ = true;
  return {};
}

std::optional<RowRange> History::TrimRange(WallMs now) const {
  if (!Overdue(now)) return std::nullopt;
  return RowRange{HistoryKey(facts_.first), HistoryKey(UINT64_MAX), limits_.trims_per_slot};
}

void History::WriteFacts(RowWriter& rows) {
  prefixes_.WriteFacts(rows);
  if (!std::exchange(changed_, false)) return;
  rows.Put(kHistoryFactsKey, kRowFormat + Encode(facts_));
}

WallMs History::NextExpiry() const {
  const WallMs of_prefixes = prefixes_.NextExpiry();
  if (facts_.first == 0) return of_prefixes;
  if (of_prefixes == 0) return facts_.watched_until_ms;
  return std::min(of_prefixes, facts_.watched_until_ms);
}

// ---- reading ----

// Collects the answer to a request from one kind of rows after the other.
class History::Page {
 public:
  Page(const RowView& view, const WatchRequest& request, const ShardRange& range,
       WatchResult& result)
      : view_(view), request_(request), range_(range), result_(result) {}

  // Adds what the request asks for among the rows in (low, high]. False: the answer is full.
  Result<bool> Add(std::string_view row_prefix, std::uint64_t low, std::uint64_t high) {
    const std::unique_ptr<RowCursor> cursor = view_.NewPrefixCursor({row_prefix});
    const Result<std::uint64_t> start = request_.from == WatchFrom::kTime
                                            ? LastBefore(*cursor, row_prefix, low, high)
                                            : std::max(low, request_.position);
    if (!start) return start.error();
    result_.after = *start;
    cursor->Seek(HistoryKey(*start + 1, row_prefix));
    for (; AtEvent(*cursor, row_prefix); cursor->Next()) {
      const Result<Row> row = Parse(cursor->key(), cursor->value());
      if (!row) return row.error();
      if (!Add(*row)) return false;
    }
    if (!cursor->status()) return cursor->status().error();
    result_.after = std::max(result_.after, high);
    return true;
  }
  std::uint64_t read_bytes() const { return read_bytes_; }

 private:
  bool Add(const Row& row) {
    const HistoryRow& event = row.event;
    const bool asked = Selects(request_, event.key) && Owns(range_, event.key);
    const std::uint64_t size = EventBytes(event.key.size(), event.value.size());
    const bool full = asked && bytes_ + size > request_.max_bytes;
    if (full || read_bytes_ >= kLookedThroughAtOnce) {
      result_.time_ms = event.time_ms;
      if (full && result_.events.empty()) result_.next_bytes = size;
      return false;
    }
    read_bytes_ += row.bytes;
    result_.after = row.version;
    if (!asked) return true;
    bytes_ += size;
    result_.events.push_back(
        {event.kind, std::string(event.key), std::string(event.value), row.version});
    if (*request_.with_expiries) result_.expiries.push_back(event.expiry);
    if (*request_.with_times) result_.times->of_events.push_back(event.time_ms);
    return true;
  }

  // The last version in (low, high] whose event is before the requested time, or `low`: times never
  // fall as versions grow. All events up to `low` are before it, all above `high` are not.
  Result<std::uint64_t> LastBefore(RowCursor& cursor, std::string_view row_prefix,
                                   std::uint64_t low, std::uint64_t high) const {
    while (low < high) {
      const std::uint64_t middle = low + (high - low) / 2;
      cursor.Seek(HistoryKey(middle + 1, row_prefix));
      if (!cursor.status()) return cursor.status().error();
      if (!AtEvent(cursor, row_prefix)) {
        high = middle;
        continue;
      }
      const Result<Row> row = Parse(cursor.key(), cursor.value());
      if (!row) return row.error();
      const bool before = row->version <= high && row->event.time_ms < request_.position;
      (before ? low : high) = before ? row->version : middle;
    }
    return low;
  }

  const RowView& view_;
  const WatchRequest& request_;
  const ShardRange range_;
  WatchResult& result_;
  std::uint64_t bytes_ = 0;  // of the events in the answer
  std::uint64_t read_bytes_ = 0;
};

Result<WatchResult> History::Read(const RowView& view, std::uint64_t last_version, WallMs now,
                                  const WatchRequest& request, std::uint64_t* read_bytes,
                                  const ShardRange& range, WallMs closed_ms) const {
  WatchResult result;
  result.after = last_version;
  result.time_ms = std::max({now, facts_.lease->floor_ms, closed_ms});
  if (*request.with_times) result.times->latest_ms = std::max(now, facts_.lease->latest_ms);
  if (request.from == WatchFrom::kNow) return result;
  // The usual poll of a subscription, which needs no look at the rows.
  if (request.from == WatchFrom::kVersion && request.position == last_version) return result;
  Page page(view, request, range, result);
  Result<bool> has_room = true;
  if (!HistoryStart{facts_.whole_after, facts_.whole_from_ms}.Covers(request)) {
    const std::optional<std::uint64_t> start = prefixes_.StartFor(request);
    if (!start) {
      SOMETIMES(watch_beyond_the_history);
      result.reset = true;
      return result;
    }
    SOMETIMES(watch_resumed_by_its_prefix);
    has_room = page.Add(kPrefixHistoryPrefix, *start, facts_.whole_after);
  }
  if (has_room && *has_room) has_room = page.Add(kHistoryPrefix, facts_.whole_after, last_version);
  if (read_bytes != nullptr) *read_bytes += page.read_bytes();
  if (!has_room) return has_room.error();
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
