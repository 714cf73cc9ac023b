// The current values that a watch delivers before its events. They are scanned after every shard
// has named its position, so each write is in the scan, after that position, or both.
//
// A watch must not resume before an event that the values replace. So the last page of values is
// held back until the watch has passed the last such event. It takes in the other events up to that
// time, which makes it the state at a cursor.
//
// Pure, single-threaded: KeyWatch asks for Next() and has the scans carried out.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <unordered_map>
#include <vector>

#include "kv/api/command.h"
#include "kv/routing/key_scan.h"
#include "kv/routing/watch/watch_page.h"

namespace decree {

class InitialValues {
 public:
  // The version after which each watched shard's events begin, by the shard's first hash.
  using Positions = std::map<std::uint64_t, std::uint64_t>;
  // No event up to the positions is later than `latest_ms`. 0: events have no times.
  InitialValues(const WatchScope& scope, Positions positions, WallMs latest_ms);

  // The scan or get that comes next. The caller sets its timeout.
  Operation Next(std::size_t max_bytes) const;
  // Returns the rows in its result, whose code must be kOk or kNotFound. It keeps the last page.
  std::vector<ScanRow> Take(OperationResult&& result);
  bool complete() const { return complete_; }
  // Too many keys were written during the scan to remember them, so the watch must start over.
  bool overflowed() const { return newer_bytes_ > kMaxNewerBytes; }

  // Whether the scan returned this version of the key or a later one. Call for each event in order.
  bool Includes(const WatchItem& event);
  // Whether a watch that resumes there gets nothing older than the values.
  bool AllowsCursor(WallMs cursor) const;
  WallMs latest_ms() const { return latest_ms_; }  // of the replaced events that are known

  // ---- between the end of the scan and Release ----
  bool holding() const { return complete_ && !released_; }
  void Hold(WatchItemPtr event);
  bool full() const { return held_bytes_ > kMaxHeldBytes; }
  struct Rest {
    std::map<std::string, ScanRow> values;
    WallMs cursor = kExpiredCursor;  // after the values and before the events
    std::vector<WatchItemPtr> events;
  };
  // All events before `reached_ms` must have been passed to Includes or Hold.
  Rest Release(WallMs reached_ms);

 private:
  static constexpr std::size_t kMaxNewerBytes = std::size_t{16} << 20;
  static constexpr std::size_t kMaxHeldBytes = std::size_t{1} << 20;

  KeyRange range_;  // Take has returned the keys up to its `after`
  Positions positions_;
  const bool one_key_;
  bool complete_ = false;
  // The scanned versions that are above their shard's position, until their event arrives.
  std::unordered_map<std::string, std::uint64_t> newer_;
  std::size_t newer_bytes_ = 0;
  WallMs latest_ms_;
  Rest held_;
  std::size_t held_bytes_ = 0;  // of its events
  bool released_ = false;
};

}  // namespace decree
