// A lower bound on the expiry times in a shard's expiry index. It tells when the next purge is due
// and where it starts, and whether a count may skip values. Any true bound gives the same results,
// so replicas may have different ones.
//
// A purge reads the index only up to its own time. Any number of deleted rows can follow, one for
// each TTL that was renewed, so the next live row is searched separately, on any thread.
#pragma once

#include <optional>

#include "decree/result.h"
#include "kv/base/time.h"
#include "kv/engine/engine.h"
#include "kv/state/foreign_rows.h"
#include "kv/state/kv_rows.h"

namespace decree::store {

// The first expiry time in the index at or after `from`; kNoExpiry if there is none.
Result<WallMs> FindExpiry(const RowView& view, WallMs from, ReadMode mode,
                          const ForeignRows& hidden = {});

class EarliestExpiry {
 public:
  WallMs value() const { return value_; }  // kNoExpiry: the index is empty

  void Set(WallMs first);
  // No row expires before `bound`, but the first one may be much later.
  void SetEstimate(WallMs bound);
  void OnAdded(WallMs expires_at_ms);

  // If a search is needed and none is running: the `from` for FindExpiry. Take the view before the
  // rows change, and pass the result to EndSearch.
  std::optional<WallMs> BeginSearch();
  void EndSearch(const Result<WallMs>& found);

 private:
  WallMs value_ = kNoExpiry;
  bool is_estimate_ = false;
  // Set during a search: the earliest of the rows that were added after its view.
  std::optional<WallMs> added_;
};

}  // namespace decree::store
