// decree bench rebalance: what a cluster serves while shards move, nodes join and drain, and shards
// split. Calm intervals lie between these phases. A running cluster gets no node added or drained.
//
// A control run repeats the intervals with the same lengths and starts the same nodes, but nothing
// moves. It shows how much the figures vary without moves.
#pragma once

#include "bench/cluster/bench_cluster.h"
#include "bench/cluster/load/bench_workload.h"

namespace decree::cli {

struct RebalanceArgs : BenchArgs {
  RebalanceArgs() : BenchArgs{.nodes = 4, .shards = 16, .keys = 20'000, .value_bytes = 1024} {}
  Mix mix() const;

  std::string workload;      // empty: a, but uniform
  std::string distribution;  // empty: that of the workload
  std::string protocol = "native";
  bool closed_loop = false;
  std::size_t in_flight = 64;
  double share = 0.5;  // of the peak throughput, for an open loop
  double rate = 0;     // instead of a share
  std::uint32_t moves = 20;
  std::uint32_t grow = 1;
  bool split = false;
  double observe_s = 0;  // above zero: it only records, for that long
  std::uint32_t phase_seconds = 10;
  bool control = true;
};

BenchResult RunBench(Context& context, const RebalanceArgs& args);

}  // namespace decree::cli
