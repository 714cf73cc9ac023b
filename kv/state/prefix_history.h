// The events of watched prefixes that a shard's History has dropped for lack of room. Without them,
// heavy writes to other keys would reset a watcher that has missed nothing. Format level 3.
//
// Each prefix has an allowance of its own, so a busy one cannot push out the events of a quiet one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "decree/result.h"
#include "kv/api/watch.h"
#include "kv/base/flat_map.h"
#include "kv/engine/row_writer.h"
#include "kv/state/kv_rows.h"

namespace decree::store {

inline constexpr std::size_t kMaxWatchedPrefixes = 64;      // before scaling (shard_quotas.h)
inline constexpr std::size_t kMaxWatchedPrefixBytes = 128;  // a longer one is shortened

// Every event above this version, and from this time on, is stored.
struct HistoryStart {
  std::uint64_t after = 0;
  WallMs from_ms = 0;
  void MovePast(std::uint64_t version, WallMs time_ms);
  bool Covers(const WatchRequest& request) const;
  DECREE_FIELDS(after, from_ms)
};

struct HistoryLimits;

class PrefixHistory {
 public:
  explicit PrefixHistory(const HistoryLimits& limits);

  Status Load(const RowView& view);
  void SetLimits(std::uint64_t history_bytes, std::size_t prefixes);

  // ---- applying; `now` is replicated time ----
  // Starts or renews prefixes, unless too many are in use. `start` is that of the History.
  void Watch(const std::vector<std::string>& named, HistoryStart start, WallMs now);
  void Restart();  // the History has a gap, so nothing older is of use
  // For each event that leaves the History, in order. True: the caller must store its row.
  bool Keeps(std::uint64_t version, const HistoryRow& event, WallMs now);
  Status Trim(WallMs now, RowWriter& rows);
  void WriteFacts(RowWriter& rows);

  // ---- reading ----
  // Whether a command that names the prefix would change something worth a slot.
  bool NeedsWatch(std::string_view prefix, WallMs now) const;
  // The version above which the rows hold what the request asks for; none if they do not.
  std::optional<std::uint64_t> StartFor(const WatchRequest& request) const;
  WallMs NextExpiry() const;  // 0: there are no rows
  std::size_t size() const { return facts_.prefixes.size(); }
  std::size_t CountInUse(WallMs now) const;  // those that no other can replace

 private:
  struct Prefix {
    std::string text;
    WallMs watched_ms = 0;  // when a command last named it
    HistoryStart start;
    std::uint64_t bytes = 0;  // of the events kept for it since `bytes_since_ms`
    WallMs bytes_since_ms = 0;
    DECREE_FIELDS(text, watched_ms, start, bytes, bytes_since_ms)
  };
  struct Facts {
    std::vector<Prefix> prefixes;
    HistoryStart start;       // of all prefixes: older events have expired
    std::uint64_t first = 0;  // version of the oldest row; 0: there is none
    WallMs first_ms = 0;
    DECREE_FIELDS(prefixes, start, first, first_ms)
  };

  bool IsReplaceable(WallMs watched_ms, WallMs now) const;
  void Reindex();

  const WallMs keep_ms_;
  const WallMs renew_ms_;
  std::uint64_t allowance_bytes_;  // of a prefix, for each period
  std::size_t max_prefixes_ = kMaxWatchedPrefixes;
  const std::size_t trims_per_slot_;
  Facts facts_;
  // Derived from the prefixes, of which there may be thousands.
  FlatMap<std::string, std::size_t> positions_;
  std::set<std::size_t> lengths_;
  WallMs oldest_watched_ms_ = 0;
  bool changed_ = false;  // the facts row is behind
};

}  // namespace decree::store
