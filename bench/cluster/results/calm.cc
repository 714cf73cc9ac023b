#include "bench/cluster/results/calm.h"

#include <algorithm>

#include "bench/cluster/results/bench_figures.h"

namespace decree::cli {
namespace {

// Relative to the median second.
constexpr double kStalledP99 = 4;
constexpr double kStalledRate = 0.5;

constexpr double kMaxSteadyDrift = 1.05;
constexpr double kMaxSteadySwing = 1.1;

double P99Ms(const Interval& interval) { return Ms(interval.Latency().Percentile(99)); }

}  // namespace

CalmFigures WithoutStalls(const Interval& calm, std::span<const Interval> seconds) {
  const CalmFigures whole{calm.rate(), P99Ms(calm)};
  seconds = SecondsWithin(seconds, calm.from_s, calm.to_s);
  std::vector<double> rates, p99s;
  for (const Interval& second : seconds) {
    rates.push_back(second.rate());
    if (!second.latency.empty()) p99s.push_back(P99Ms(second));
  }
  if (p99s.empty()) return whole;
  std::ranges::sort(rates);
  std::ranges::sort(p99s);
  // Of two middle seconds, the better one counts.
  const CalmFigures median{rates[rates.size() / 2], p99s[(p99s.size() - 1) / 2]};
  if (median.rate < kMinJudgedRate) return whole;
  const double max_p99_ms = kStalledP99 * median.p99_ms;
  Histogram kept;
  for (const Interval& second : seconds) {
    if (P99Ms(second) <= max_p99_ms) kept.Merge(second.Latency());
  }
  // A stall may also lie in the part of a second at either end.
  const bool stalled = std::max(p99s.back(), whole.p99_ms) > max_p99_ms;
  return {rates.front() < kStalledRate * median.rate ? median.rate : whole.rate,
          stalled ? Ms(kept.Percentile(99)) : whole.p99_ms};
}

std::span<const Interval> SecondsWithin(std::span<const Interval> seconds, double from_s,
                                        double to_s) {
  const auto first = std::ranges::lower_bound(seconds, from_s, {}, &Interval::from_s);
  return {first, std::ranges::upper_bound(first, seconds.end(), to_s, {}, &Interval::to_s)};
}

double Disagreement(double one, double other) {
  constexpr double kSmallest = 0.001;
  return std::max(one, other) / std::max(std::min(one, other), kSmallest);
}

bool IsSteady(const std::vector<double>& rates) {
  const std::size_t count = rates.size();
  return count >= 3 && rates.back() > 0 &&
         Disagreement(rates.back(), rates[count - 3]) <= kMaxSteadyDrift &&
         Disagreement(rates.back(), rates[count - 2]) <= kMaxSteadySwing;
}

}  // namespace decree::cli
