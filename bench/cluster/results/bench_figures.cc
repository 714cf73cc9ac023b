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

json::object IntervalJson(const Interval& interval) {
  json::object record{{"phase", interval.name},
                      {"from_s", interval.from_s},
                      {"seconds", interval.seconds()},
                      {"ops", interval.completed},
                      {"ops_per_s", interval.rate()},
                      {"failed", interval.failed},
                      {"unknown", interval.unknown},
                      {"retries", interval.retries},
                      {"redirects", interval.redirects},
                      {"all", LatencyJson(interval.Latency())},
                      {"reads", LatencyJson(interval.Latency(true, /*writes=*/false))},
                      {"writes", LatencyJson(interval.Latency(/*reads=*/false))}};
  for (const auto& [kind, latency] : interval.latency) record[NameOf(kind)] = LatencyJson(latency);
  if (interval.gaps_s.empty()) return record;
  const auto longest = std::ranges::max_element(interval.gaps_s);
  record["longest_gap_ms"] = *longest * 1000;
  record["longest_gap_shard"] = longest - interval.gaps_s.begin();
  json::array& gaps = record["longest_gaps_ms"].emplace_array();
  for (const double gap : interval.gaps_s) gaps.push_back(gap * 1000);
  return record;
}

json::value Lookup(const json::value& value, std::string_view pointer) {
  boost::system::error_code absent;
  const json::value* found = value.find_pointer(pointer, absent);
  return found != nullptr ? *found : json::value();
}

json::object SpreadJson(std::vector<double> figures) {
  std::sort(figures.begin(), figures.end());
  if (figures.empty()) figures.push_back(0);
  return {{"median", Median(figures)}, {"least", figures.front()}, {"most", figures.back()}};
}

}  // namespace decree::cli
