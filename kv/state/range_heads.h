// The ranges that a replica holds in memory: those that it reads as a leader, the cached ones, and
// those that it reads for slots without a hint. Such a read may see any state from its Begin on.
// Later changes are kept here and laid over it.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "kv/state/range_cache.h"
#include "kv/state/tracked_range.h"

namespace decree::store {

struct RangeRead {
  Slot slot;
  WallMs time_ms = 0;  // at or before that of the slot
  BatchOp op;
};

class RangeHeads {
 public:
  // `applied` is the last slot in the rows. Returns false if no read is needed, because the
  // range is cached or the same read has begun already.
  bool Begin(const RangeRead& read, Slot applied);
  void Finish(const RangeRead& read, RangeRows rows);
  // Must be called for every change of a data row.
  void OnChange(std::string_view key, const RowHead& head, Slot slot);
  // Returns nothing if what was read cannot decide the check.
  std::optional<txn::RangeState> Validate(Slot slot, const BatchOpView& op, WallMs now);
  void Release(Slot applied, std::size_t cache_bytes);
  void Reset();  // forgets all but the tracked ranges

  // The result learns of every change for as long as it has an owner.
  std::shared_ptr<TrackedRange> Track(const txn::RangeCheck& check);
  std::shared_ptr<TrackedRange> FindTracked(const txn::RangeCheck& check, WallMs now);
  // As in RangeCache.
  const KeyHeads* FindCached(const txn::RangeCheck& check) const { return cache_.Find(check); }
  void Cache(const txn::RangeCheck& check, const KeyHeads& heads);

 private:
  struct Read {
    Slot as_of;
    std::optional<RangeRows> rows;
  };
  struct Change {
    RowHead head;
    Slot slot;
  };

  std::map<std::tuple<Slot, std::string, std::string>, Read> reads_;  // by slot, key and value
  std::map<std::string, Change, std::less<>> changes_;
  std::size_t changes_after_pruning_ = 0;
  RangeCache cache_;
  std::vector<std::weak_ptr<TrackedRange>> tracked_;
};

}  // namespace decree::store
