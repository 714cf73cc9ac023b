// How reports of benchmarks give what was measured.
#pragma once

#include <cstdint>
#include <vector>

#include "bench/cluster/load/interval.h"
#include "bench/cluster/results/report_fields.h"
#include "client/cli/output.h"

namespace decree::cli {

double Share(double part, double whole);  // 0 of nothing
double Ms(std::int64_t ns);
json::object LatencyJson(const Histogram& latency);
json::object IntervalJson(const Interval& interval);
// The value at a JSON pointer such as "/all/p99_ms"; null if there is none.
json::value Lookup(const json::value& value, std::string_view pointer);
json::object SpreadJson(std::vector<double> figures);  // of several runs: median, least, most

}  // namespace decree::cli
