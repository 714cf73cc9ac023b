// Key ranges that hold many tombstones and no row, such as the head of a queue. A scan seeks past
// them instead of stepping over every tombstone. Compaction cannot do this job for a busy queue,
// because it would have to run many times per second.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "kv/base/rcu_cell.h"
#include "kv/engine/engine.h"

namespace decree::store {

struct KeyRange {
  std::string from;  // inclusive
  std::string to;    // exclusive
};

// A set of keys that have no row. It stays true if it is told of every write, and forgets ranges
// to stay within kMaxBytes. Not thread-safe.
class EmptyRanges {
 public:
  static constexpr std::size_t kMaxBytes = std::size_t{128} << 10;

  void Add(KeyRange range);
  void Add(const EmptyRanges& others, const KeyRange& within);
  void OnWrite(const RowChange& write);

  // Where a cursor that seeks `key` may seek instead. Null if no range is in its way.
  const std::string* Skip(std::string_view key, bool reverse) const;
  // The first `count` ranges that a cursor meets after it seeks `key`.
  EmptyRanges Ahead(std::string_view key, bool reverse, std::size_t count) const;
  bool empty() const { return ranges_.empty(); }
  std::size_t bytes() const { return bytes_; }

 private:
  using Ranges = std::map<std::string, std::string, std::less<>>;  // from -> to

  void Insert(KeyRange range);
  KeyRange Take(Ranges::const_iterator range);

  Ranges ranges_;  // no two of them overlap or touch
  std::size_t bytes_ = 0;
};

// Ranges that one thread maintains and others copy from. Neither side waits.
class SharedEmptyRanges {
 public:
  SharedEmptyRanges() { ranges_.Publish({}); }

  // On that one thread.
  const EmptyRanges& get() const { return *ranges_.current(); }
  template <class Change>
  void Update(const Change& change) {
    ranges_.Update(change);
    ranges_.ReleaseUnpinned();
  }

  // During an update it returns no range.
  EmptyRanges CopyAhead(std::string_view key, bool reverse, std::size_t count) const {
    const auto ranges = ranges_.Read();
    return ranges ? ranges->Ahead(key, reverse, count) : EmptyRanges();
  }

 private:
  RcuCell<EmptyRanges> ranges_;
};

// The part of a prefix that a non-blocking cursor had before it when tombstones made it give up.
struct TombstoneRun {
  std::string prefix;
  KeyRange range;
  bool reverse = false;
};

// Blocks. Returns the part of the run before its first row, which is empty after an error.
KeyRange MeasureRun(const RowView& view, const TombstoneRun& run);

// A view whose prefix cursors seek past the ranges. Both arguments must describe the same moment,
// and outlive the view. The view must outlive its cursors.
class SkippingView final : public RowView {
 public:
  SkippingView(const RowView& view, const EmptyRanges& ranges) : view_(view), ranges_(ranges) {}

  StoredRow Get(std::string_view key) const override { return view_.Get(key); }
  std::unique_ptr<RowCursor> NewCursor() const override { return view_.NewCursor(); }
  std::unique_ptr<RowCursor> NewPrefixCursor(const PrefixRange& range) const override;

  const std::optional<TombstoneRun>& tombstones() const { return tombstones_; }

 private:
  class Cursor;

  const RowView& view_;
  const EmptyRanges& ranges_;
  mutable std::optional<TombstoneRun> tombstones_;
};

}  // namespace decree::store
