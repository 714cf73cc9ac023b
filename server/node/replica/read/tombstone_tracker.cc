#include "server/node/replica/read/tombstone_tracker.h"

#include "kv/base/bug.h"
#include "kv/base/check.h"

namespace decree::node {

void TombstoneTracker::Measure(const store::TombstoneRun& run) {
  if (measured_) return;
  // Most replicas never get here, and their writes should cost nothing extra.
  rows_.Observe([this](const store::RowBatch& batch) { OnWrite(batch); });
  measured_.emplace().Add(run.range);
  auto done = context_.OnWorker([this](const store::KeyRange& empty) {
    DECREE_CHECK(measured_.has_value());
    ranges_.Add(*measured_, empty);
    measured_.reset();
  });
  rows_.ReadInBackground(
      [run, done](const store::RowView& view) mutable { done(store::MeasureRun(view, run)); });
}

void TombstoneTracker::OnWrite(const store::RowBatch& batch) {
  for (const store::RowWrite& write : batch) {
    ranges_.OnWrite(write);
    if (measured_ && !DECREE_BUG_LATE_RANGE_TRUSTED) measured_->OnWrite(write);
  }
}

}  // namespace decree::node
