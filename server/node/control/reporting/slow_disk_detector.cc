#include "server/node/control/reporting/slow_disk_detector.h"

#include <algorithm>
#include <utility>

namespace decree::node {
namespace {

constexpr Duration kSlowSync = 250ms;  // the default minimum election timeout
constexpr Duration kSlowSyncsInARow = 2500ms;
// An idle disk has no fast sync that would clear it.
constexpr Duration kSlowDiskForgotten = 60s;

}  // namespace

Duration SlowDiskDetector::Observe(Instant now, const store::DiskCounts& counts) {
  const Duration total(counts.syncs.sum());
  const std::uint64_t syncs = counts.syncs.count() - std::exchange(syncs_, counts.syncs.count());
  const Duration time = total - std::exchange(sync_time_, total);
  if (syncs > 0) {
    slow_mean_ = time / static_cast<std::int64_t>(syncs);
    slow_time_ = slow_mean_ >= kSlowSync ? slow_time_ + time : Duration{};
    slow_at_ = now;
  } else if (now - slow_at_ >= kSlowDiskForgotten) {
    slow_time_ = slow_mean_ = {};
  }
  if (slow_time_ + counts.running_sync < kSlowSyncsInARow) return {};
  return std::max(slow_mean_, counts.running_sync);
}

}  // namespace decree::node
