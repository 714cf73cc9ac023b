// How reports of benchmarks give what was measured.
#pragma once

#include <cstdint>
#include <vector>

#include "bench/cluster/load/interval.h"
#include "bench/cluster/results/serve_report.h"

namespace decree::cli {

double Share(double part, double whole);  // 0 of nothing
double Ms(std::int64_t ns);
report::Traffic TrafficOf(const Interval& interval);
report::Range RangeOf(std::vector<double> figures);  // of at least one

}  // namespace decree::cli
