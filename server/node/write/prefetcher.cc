#include "server/node/write/prefetcher.h"

#include <optional>
#include <string>
#include <utility>

#include "kv/base/mark.h"
#include "kv/engine/failed_read.h"
#include "kv/state/earliest_expiry.h"
#include "kv/state/kv_reads.h"
#include "kv/state/kv_rows.h"

namespace decree::node {

std::size_t Prefetcher::Start(const consensus::ChosenDecree& chosen) {
  const Slot slot = chosen.slot;
  const store::ColdRows cold = kv_.Prefetch(chosen);
  for (const std::string& key : cold.keys) {
    SOMETIMES(head_prefetched_in_background);
    auto read = context_.AfterRead([this, slot, key](const store::StoredRow& row) {
      kv_.OnPrefetched(slot, key, row);
      host_.OnPrefetched(slot);
    });
    host_.rows().GetInBackground(store::DataKey(key), std::move(read));
  }
  for (const store::RowRange& range : cold.ranges) {
    auto loaded = context_.AfterRead([this, slot] { host_.OnPrefetched(slot); });
    host_.rows().ReadInBackground([range, loaded](const store::RowView& view) mutable {
      store::LoadRange(view, range, store::ReadMode::kBlocking);  // Apply reports what fails
      loaded();
    });
  }
  std::size_t reads = cold.keys.size() + cold.ranges.size();
  for (const store::RangeRead& read : cold.checks) reads += StartRangeRead(read) ? 1 : 0;
  return reads;
}

// False: the range was in memory. After a failure Apply reads it itself, and reports the error if
// it persists.
bool Prefetcher::StartRangeRead(const store::RangeRead& read) {
  using Rows = Result<store::RangeRows>;
  const ShardRange own = kv_.HasForeignRows() ? kv_.facts().split.range : ShardRange();
  Rows at_once;
  tombstones_.ScanNow(own, [&](const store::RowView& view) {
    at_once = store::ReadRange(view, read, store::ReadMode::kNonBlocking);
  });
  if (at_once) {
    kv_.OnPrefetched(read, *std::move(at_once));
    return false;
  }
  SOMETIMES(range_prefetched_in_background);
  auto done = context_.AfterRead([this, read](Rows rows) {
    if (rows) kv_.OnPrefetched(read, *std::move(rows));
    host_.OnPrefetched(read.slot);
  });
  tombstones_.ScanInBackground(own, read.op.key, [read, done](const store::RowView& view) mutable {
    done(store::ReadRange(view, read, store::ReadMode::kBlocking));
  });
  return true;
}

// Until it ends, the leader may propose empty batches in vain.
void Prefetcher::SearchExpiry() {
  const std::optional<WallMs> from = kv_.BeginExpirySearch();
  if (!from) return;
  SOMETIMES(expiry_searched_in_background);
  auto done = context_.OnWorker([this](const Result<WallMs>& found) {
    if (!found && !store::WouldBlock(found)) return host_.Fail(store::AsFailedRead(found.error()));
    kv_.EndExpirySearch(found);
    host_.WakeAt(context_.Now());  // to schedule the expiry anew
  });
  host_.rows().ReadInBackground(
      [from = *from, hidden = kv_.facts().hidden(), done](const store::RowView& view) mutable {
        done(store::FindExpiry(view, from, store::ReadMode::kBlocking, hidden));
      });
}

}  // namespace decree::node
