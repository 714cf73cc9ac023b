#include "bench/cluster/results/bench_figures.h"

#include <algorithm>

#include "client/cli/bench_machine.h"

namespace decree::cli {

double Share(double part, double whole) { return whole > 0 ? part / whole : 0; }

double Ms(std::int64_t ns) { return static_cast<double>(ns) / 1e6; }

json::object LatencyJson(const Histogram& latency) {
  return {{"count", latency.count()},
          {"p50_ms", Ms(latency.Percentile(50))},
          {"p99_ms", Ms(latency.Percentile(99))},
          {"p999_ms", Ms(latency.Percentile(99.9))},
          {"max_ms", Ms(latency.max())}};
}

json::object SpreadJson(std::vector<double> figures) {
  std::sort(figures.begin(), figures.end());
  if (figures.empty()) figures.push_back(0);
  return {{"median", Median(figures)}, {"least", figures.front()}, {"most", figures.back()}};
}

}  // namespace decree::cli
