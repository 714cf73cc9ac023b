// What was written to a shard of late, for those who watch it: an event a put and a delete, under
// its version. It is part of the shard's rows, so it survives whatever they survive, and the same
// on all replicas.
//
// It is kept only while the shard is watched. A kWatch command says so, for as long as the history
// reaches back and a little longer; the leader repeats it while somebody asks. All decisions depend
// on the log alone.
//
// An event is stamped with watch time: replicated time, or the floor of the WatchLease if that is
// later. server/node/write/watch_clock.h says what the lease is for.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "decree/result.h"
#include "kv/api/payload.h"
#include "kv/api/watch.h"
#include "kv/base/shard_range.h"
#include "kv/engine/row_writer.h"
#include "kv/state/foreign_rows.h"
#include "kv/state/prefix_history.h"
#include "kv/state/row_range.h"

namespace decree::store {

struct HistoryLimits {
  WallMs keep_ms = 10 * 60 * 1000;                // so far back, at least
  std::uint64_t bytes = std::uint64_t{16} << 20;  // but no more than this
  // How often an idle, watched shard writes. The clocks of leaders, and the moments when the shards
  // of one watch begin, differ by less.
  WallMs renew_ms = 20 * 1000;
  std::size_t trims_per_slot = 256;  // bounds the work of one batch

  // A lease outlasts its renewal by the difference that the clocks of leaders may have.
  WallMs lease_ms() const { return renew_ms + 1000; }
  // How far watch time may be ahead of replicated time.
  WallMs max_lead_ms() const { return 2 * lease_ms(); }
};

// Format level 5. None of its times ever falls.
struct WatchLease {
  std::uint64_t holder = 0;  // WatchStamp::leader of the last batch
  WallMs horizon_ms = 0;     // the holder may have told watchers that it has passed
  WallMs floor_ms = 0;       // of the times of further events
  WallMs latest_ms = 0;       // of the last event or start of history that was ahead of the clock
  bool operator==(const WatchLease&) const = default;
  DECREE_FIELDS(holder, horizon_ms, floor_ms, latest_ms)
};

struct HistoryFacts {
  WallMs watched_until_ms = 0;    // events are kept as long as replicated time is not above it
  std::uint64_t whole_after = 0;  // every event above this version is there
  WallMs whole_from_ms = 0;       // and every one from this time on
  std::uint64_t first = 0;        // version of the oldest row; 0: there is none
  WallMs first_ms = 0;
  std::uint64_t bytes = 0;  // of all rows
  Trailing<WatchLease> lease = {};
  DECREE_FIELDS(watched_until_ms, whole_after, whole_from_ms, first, first_ms, bytes, lease)
};

class History {
 public:
  explicit History(HistoryLimits limits) : limits_(limits), prefixes_(limits) {}

  Status Load(const RowView& view);  // after start-up, a snapshot, or a write that failed
  void SetLimits(std::uint64_t bytes, std::size_t prefixes) {
    limits_.bytes = bytes;
    prefixes_.SetLimits(bytes, prefixes);
  }

  // ---- applying; `now` is replicated time ----
  void BeginBatch(WallMs now, const WatchStamp& stamp);
  // `prefixes` is empty, or an encoded vector of the prefixes that are being watched.
  void Watch(WallMs now, std::uint64_t last_version, std::string_view prefixes);
  // Ends the history, because the keys were restored or recovered. The next one will not serve
  // cursors from before `valid_from`.
  void Invalidate(WallMs now, WallMs valid_from);
  void Add(std::uint64_t version, HistoryRow event, RowWriter& rows);
  Status Trim(WallMs now, const ForeignRows& hidden, RowWriter& rows);  // at the end of a slot
  void WriteFacts(RowWriter& rows);                                     // at the end of a batch
  // The first rows that Trim would read at that time, if any.
  std::optional<RowRange> TrimRange(WallMs now) const;

  // ---- reading; `last_version` and `now` are those of the view ----
  // `closed_ms`: the leader has promised that no further event will be stamped before it.
  Result<WatchResult> Read(const RowView& view, std::uint64_t last_version, WallMs now,
                           const WatchRequest& request, std::uint64_t* read_bytes = nullptr,
                           const ShardRange& range = {}, WallMs closed_ms = 0) const;
  // The keys of all events above a version.
  static Status VisitKeys(const RowView& view, std::uint64_t after,
                          const std::function<void(std::string_view)>& visit);
  const HistoryFacts& facts() const { return facts_; }
  const PrefixHistory& prefixes() const { return prefixes_; }
  WallMs NextExpiry() const;  // when rows that nobody will ask for have to go; 0: there are none

 private:
  struct Row;
  static Result<Row> Parse(std::string_view row_key, std::string_view row_value);
  class Page;
  bool Overdue(WallMs now) const;
  bool Wanted(const Row& row, std::uint64_t bytes, WallMs now) const;

  HistoryLimits limits_;
  HistoryFacts facts_;
  PrefixHistory prefixes_;
  std::size_t added_ = 0;  // in this slot
  bool changed_ = false;   // the facts row is behind
};

}  // namespace decree::store
