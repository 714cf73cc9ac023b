#include "bench/cluster/results/bench_figures.h"

#include <algorithm>

#include "client/cli/bench_machine.h"
#include "kv/base/check.h"

namespace decree::cli {
namespace {

report::Latency LatencyOf(const Histogram& latency) {
  return {.count = latency.count(),
          .p50_ms = Ms(latency.Percentile(50)),
          .p99_ms = Ms(latency.Percentile(99)),
          .p999_ms = Ms(latency.Percentile(99.9)),
          .max_ms = Ms(latency.max())};
}

}  // namespace

double Share(double part, double whole) { return whole > 0 ? part / whole : 0; }

double Ms(std::int64_t ns) { return static_cast<double>(ns) / 1e6; }

report::Traffic TrafficOf(const Interval& interval) {
  const auto of_kind = [&](RequestKind kind) -> Omittable<report::Latency> {
    const auto found = interval.latency.find(kind);
    if (found == interval.latency.end()) return {};
    return LatencyOf(found->second);
  };
  report::Traffic traffic{.phase = interval.name,
                          .from_s = interval.from_s,
                          .seconds = interval.seconds(),
                          .ops = interval.completed,
                          .ops_per_s = interval.rate(),
                          .failed = interval.failed,
                          .unknown = interval.unknown,
                          .retries = interval.retries,
                          .redirects = interval.redirects,
                          .all = LatencyOf(interval.Latency()),
                          .reads = LatencyOf(interval.Latency(true, /*writes=*/false)),
                          .writes = LatencyOf(interval.Latency(/*reads=*/false)),
                          .read = of_kind(RequestKind::kRead),
                          .update = of_kind(RequestKind::kUpdate),
                          .insert = of_kind(RequestKind::kInsert),
                          .scan = of_kind(RequestKind::kScan),
                          .read_modify_write = of_kind(RequestKind::kReadModifyWrite)};
  if (interval.gaps_s.empty()) return traffic;
  const auto longest = std::ranges::max_element(interval.gaps_s);
  traffic.longest_gap_ms = *longest * 1000;
  traffic.longest_gap_shard = longest - interval.gaps_s.begin();
  std::vector<double>& gaps = traffic.longest_gaps_ms.emplace();
  for (const double gap : interval.gaps_s) gaps.push_back(gap * 1000);
  return traffic;
}

report::Range RangeOf(std::vector<double> figures) {
  DECREE_CHECK(!figures.empty());
  std::ranges::sort(figures);
  return {.median = Median(figures), .least = figures.front(), .most = figures.back()};
}

}  // namespace decree::cli
