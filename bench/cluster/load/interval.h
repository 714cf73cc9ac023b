// What every benchmark records about a span of time.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "bench/cluster/load/bench_workload.h"
#include "kv/base/histogram.h"

namespace decree::cli {

struct Interval {
  std::string name;
  double from_s = 0;  // since the load began
  double to_s = 0;

  // Of the requests that were due in the interval, however late they were sent. A stall therefore
  // shows in full. Failed requests count with the time that they took.
  std::map<RequestKind, Histogram> latency;
  std::uint64_t failed = 0;
  std::uint64_t unknown = 0;  // failed writes that may have been applied

  // Of the responses that arrived in the interval.
  std::uint64_t completed = 0;  // successfully
  std::uint64_t put_bytes = 0;
  std::uint64_t retries = 0;
  std::uint64_t redirects = 0;
  std::vector<std::uint64_t> served;  // successes of each client of a closed loop
  std::vector<double> gaps_s;         // each shard's longest time without a success

  double seconds() const { return to_s - from_s; }
  double rate() const { return to_s > from_s ? static_cast<double>(completed) / seconds() : 0; }
  Histogram Latency(bool reads = true, bool writes = true) const;
  void Append(const Interval& next);
};

// Consecutive intervals. One ends at each whole second, at each cut, and wherever the name changes.
using Timeline = std::vector<Interval>;

std::vector<Interval> ByName(const Timeline& timeline);    // joins neighbours of one name
std::vector<Interval> BySecond(const Timeline& timeline);  // whole seconds only
// Joins the intervals between two of their boundaries.
Interval Between(const Timeline& timeline, double from_s, double to_s);

}  // namespace decree::cli
