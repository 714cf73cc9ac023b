#include "server/node/replica/read/tombstone_tracker.h"

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/state/own_keys_view.h"

namespace decree::node {
namespace {

// Of foreign rows. The next scan that meets a longer run measures on from there.
constexpr std::size_t kMaxMeasuredBytes = std::size_t{64} << 20;

}  // namespace

void TombstoneTracker::Measure(const store::TombstoneRun& run, const ShardRange& own) {
  if (measured_) return;
  // Most replicas never get here, and their writes should cost nothing extra.
  rows_.Observe([this](const store::RowBatch& batch) { OnWrite(batch); });
  measured_.emplace().Add(run.range);
  auto done = context_.OnWorker([this](const store::KeyRange& empty) {
    DECREE_CHECK(measured_.has_value());
    ranges_.Add(*measured_, empty);
    measured_.reset();
  });
  rows_.ReadInBackground([run, own, done](const store::RowView& view) mutable {
    done(store::MeasureRun(store::OwnKeysView(view, own, kMaxMeasuredBytes), run));
  });
}

void TombstoneTracker::OnWrite(const store::RowBatch& batch) {
  for (const store::RowWrite& write : batch) {
    ranges_.OnWrite(write);
    if (measured_ && !DECREE_BUG_LATE_RANGE_TRUSTED) measured_->OnWrite(write);
  }
}

}  // namespace decree::node
