#include "server/node/context/tombstone_tracker.h"

#include <utility>

#include "kv/api/scan_shards.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/state/kv_rows.h"
#include "kv/state/own_keys_view.h"

namespace decree::node {
namespace {

// Of foreign rows. The next scan that meets a longer run measures on from there.
constexpr std::size_t kMaxMeasuredBytes = std::size_t{64} << 20;

}  // namespace

void TombstoneTracker::ScanNow(const ShardRange& own, const Scan& scan) {
  const auto view = rows_.View();
  const store::OwnKeysView own_keys(*view, own, kMaxScanBytes);
  const store::SkippingView skipping(own_keys, ranges_.get());
  scan(skipping);
  if (const auto& run = skipping.tombstones()) Measure(*run, own);
}

void TombstoneTracker::ScanInBackground(const ShardRange& own, std::string_view prefix, Scan scan) {
  const std::string first = store::DataKey(prefix);
  store::EmptyRanges ranges;
  ranges.Add(ranges_.get(), {first, store::PrefixEnd(first)});
  rows_.ReadInBackground(
      [scan = std::move(scan), own, ranges = std::move(ranges)](const store::RowView& view) {
        const store::OwnKeysView own_keys(view, own, kMaxScanBytes);
        scan(store::SkippingView(own_keys, ranges));
      });
}

void TombstoneTracker::Measure(const store::TombstoneRun& run, const ShardRange& own) {
  if (measured_) return;
  // Most replicas never get here, and their writes should cost nothing extra.
  rows_.Observe([this](std::span<const store::RowChange> batch) { OnWrite(batch); });
  measured_.emplace().Add(run.range);
  auto done = context_.OnWorker([this](const store::KeyRange& empty) {
    DECREE_CHECK(measured_.has_value());
    const store::EmptyRanges& found = *measured_;
    ranges_.Update([&](store::EmptyRanges& ranges) { ranges.Add(found, empty); });
    measured_.reset();
  });
  rows_.ReadInBackground([run, own, done](const store::RowView& view) mutable {
    done(store::MeasureRun(store::OwnKeysView(view, own, kMaxMeasuredBytes), run));
  });
}

void TombstoneTracker::OnWrite(std::span<const store::RowChange> batch) {
  ranges_.Update([&](store::EmptyRanges& ranges) {
    for (const store::RowChange& write : batch) {
      ranges.OnWrite(write);
      if (measured_ && !DECREE_BUG(LATE_RANGE_TRUSTED)) measured_->OnWrite(write);
    }
  });
}

}  // namespace decree::node
