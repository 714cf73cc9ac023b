// How reports of benchmarks give what was measured.
#pragma once

#include <cstdint>
#include <vector>

#include "client/cli/output.h"
#include "kv/base/histogram.h"

namespace decree::cli {

double Share(double part, double whole);  // 0 of nothing
double Ms(std::int64_t ns);
json::object LatencyJson(const Histogram& latency);
json::object SpreadJson(std::vector<double> figures);  // of several runs: median, least, most

}  // namespace decree::cli
