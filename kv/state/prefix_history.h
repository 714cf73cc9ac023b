// The events of watched prefixes that a shard's History has dropped for lack of room. Without them,
// heavy writes to other keys would reset a watcher that has missed nothing. Format level 3.
//
// Each prefix has an allowance of its own, so a busy one cannot push out the events of a quiet one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "decree/result.h"
#include "kv/api/watch.h"
#include "kv/engine/row_overlay.h"
#include "kv/state/kv_rows.h"

namespace decree::store {

inline constexpr std::size_t kMaxWatchedPrefixes = 64;      // of a shard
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

  // ---- applying; `now` is replicated time ----
  // Starts or renews a prefix, unless too many are in use. `start` is that of the History.
  void Watch(std::string_view prefix, HistoryStart start, WallMs now);
  void Restart();  // the History has a gap, so nothing older is of use
  // For each event that leaves the History, in order. True: the caller must store its row.
  bool Keeps(std::uint64_t version, const HistoryRow& event, WallMs now);
  Status Trim(WallMs now, RowOverlay& rows);
  void WriteFacts(RowOverlay& rows);

  // ---- reading ----
  // Whether a command that names the prefix would change something worth a slot.
  bool NeedsWatch(std::string_view prefix, WallMs now) const;
  // The version above which the rows hold what the request asks for; none if they do not.
  std::optional<std::uint64_t> StartFor(const WatchRequest& request) const;
  WallMs NextExpiry() const;  // 0: there are no rows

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

  bool IsReplaceable(const Prefix& prefix, WallMs now) const;

  const WallMs keep_ms_;
  const WallMs renew_ms_;
  const std::uint64_t allowance_bytes_;  // of a prefix, for each period
  const std::size_t trims_per_slot_;
  Facts facts_;
  bool changed_ = false;  // the facts row is behind
};

}  // namespace decree::store
