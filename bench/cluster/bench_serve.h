// decree bench put|get|ycsb|txn: what a cluster serves while nothing else happens to it. Any
// running cluster, or one of real processes that is started for it; only of these is it known what
// processor time and disk an operation costs.
#pragma once

#include <string>
#include <vector>

#include "bench/cluster/bench_cluster.h"
#include "bench/cluster/results/serve_report.h"

namespace decree::cli {

struct ServeBenchArgs : BenchArgs {
  std::string name;                    // of the command
  std::vector<std::string> workloads;  // FindMix knows them
  std::vector<std::size_t> in_flight{1, 64, 1000};
  double rate = 0;             // operations a second, whatever comes back; 0: as many as come back
  std::uint64_t accounts = 0;  // not 0: transfers are measured after each case
  double seconds = 5;
  double warm_up = 1;
  std::uint32_t runs = 1;
  bool cache = false;  // see bench_cache.h
};

BenchResult<report::Serve> RunBench(Context& context, const ServeBenchArgs& args);

}  // namespace decree::cli
