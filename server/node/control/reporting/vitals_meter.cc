#include "server/node/control/reporting/vitals_meter.h"

#include <algorithm>

#include "kv/base/check.h"

namespace decree::node {

std::optional<Duration> VitalsMeter::Latency::Observe(std::uint64_t count, Duration total,
                                                      Instant now) {
  constexpr std::size_t kMinMeans = 3;
  constexpr std::size_t kMaxMeans = 9;
  constexpr Duration kMaxAge = 20s;
  if (count > count_)
    means_.emplace_back(now, (total - total_) / static_cast<std::int64_t>(count - count_));
  count_ = count;
  total_ = total;
  while (!means_.empty() && (means_.size() > kMaxMeans || now - means_.front().first > kMaxAge))
    means_.pop_front();
  if (means_.size() < kMinMeans) return std::nullopt;
  std::vector<Duration> sorted;
  sorted.reserve(means_.size());
  for (const auto& [at, mean] : means_) sorted.push_back(mean);
  std::ranges::sort(sorted);
  return std::max(sorted[(sorted.size() - 1) / 2], Duration::zero());
}

rebalance::NodeVitals VitalsMeter::Measure(const NodeFigures& figures,
                                           const std::vector<WorkerSample>& workers, Instant now) {
  using rebalance::LatencyKind;
  DECREE_CHECK(workers_.empty() || workers_.size() == workers.size());
  rebalance::NodeVitals vitals;
  const auto observe = [&](LatencyKind kind, std::size_t disk, std::uint64_t count,
                           Duration total) {
    const std::optional<Duration> latency = latencies_[{kind, disk}].Observe(count, total, now);
    if (!latency) return;
    std::uint64_t& worst = vitals.latencies_us[kind];
    worst = std::max(worst, static_cast<std::uint64_t>(*latency / 1us));
  };
  for (std::size_t i = 0; i < figures.disks.size(); ++i) {
    if (figures.disks[i].failed) continue;
    const store::DiskCounts& counts = figures.disks[i].counts;
    observe(LatencyKind::kSync, i, counts.syncs.count(), Duration(counts.syncs.sum()));
    observe(LatencyKind::kRead, i, counts.row_reads, counts.row_read_time);
  }
  for (std::size_t i = 0; i < workers_.size(); ++i) {
    ++samples_;
    sample_delays_ += workers[i].delay;
    const Duration elapsed = workers[i].at - workers_[i].at;
    if (!workers[i].busy || !workers_[i].busy || elapsed <= Duration::zero()) continue;
    const std::int64_t percent = 100 * (*workers[i].busy - *workers_[i].busy) / elapsed;
    vitals.busy_percents.push_back(
        static_cast<std::uint32_t>(std::clamp<std::int64_t>(percent, 0, 100)));
  }
  workers_ = workers;
  // Only a node that gets requests samples its timers. The reports' own delays cover the others.
  const Histogram& timers = figures.times.worker_delays;
  observe(LatencyKind::kEventLoop, 0, timers.count() + samples_,
          Duration(timers.sum()) + sample_delays_);
  return vitals;
}

}  // namespace decree::node
