#include "server/node/control/reporting/vitals_meter.h"

#include <algorithm>

#include "kv/base/check.h"

namespace decree::node {

std::optional<VitalsMeter::Latency::Mean> VitalsMeter::Latency::Observe(std::uint64_t count,
                                                                        Duration total,
                                                                        Instant now) {
  constexpr std::size_t kMinMeans = 3;
  constexpr std::size_t kMaxMeans = 9;
  constexpr Duration kMaxAge = 20s;
  const Duration elapsed = std::max<Duration>(now - std::exchange(observed_at_, now), 1ms);
  if (count > count_) {
    const auto added = static_cast<std::int64_t>(count - count_);
    means_.push_back({now, std::max((total - total_) / added, Duration::zero()),
                      static_cast<std::uint64_t>(added * 1s / elapsed)});
  }
  count_ = count;
  total_ = total;
  while (!means_.empty() && (means_.size() > kMaxMeans || now - means_.front().at > kMaxAge))
    means_.pop_front();
  if (means_.size() < kMinMeans) return std::nullopt;
  std::vector<Mean> sorted(means_.begin(), means_.end());
  std::ranges::sort(sorted, {}, &Mean::latency);
  return sorted[(sorted.size() - 1) / 2];
}

rebalance::NodeVitals VitalsMeter::Measure(const NodeFigures& figures,
                                           const std::vector<WorkerSample>& workers, Instant now) {
  using rebalance::LatencyKind;
  DECREE_CHECK(workers_.empty() || workers_.size() == workers.size());
  rebalance::NodeVitals vitals;
  disk_reads_per_s_ = 0;
  const auto observe = [&](LatencyKind kind, std::size_t disk, std::uint64_t count,
                           Duration total) {
    const auto mean = latencies_[{kind, disk}].Observe(count, total, now);
    if (!mean) return;
    const auto us = static_cast<std::uint64_t>(mean->latency / 1us);
    if (us < vitals.latencies_us[kind]) return;
    vitals.latencies_us[kind] = us;
    if (kind == LatencyKind::kRead) disk_reads_per_s_ = mean->per_s;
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
