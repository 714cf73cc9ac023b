// decree bench move: how fast a shard moves between two processes on this machine, unthrottled and
// without load, against `cp` of the same files with `sync`. The stages are taken from the decree
// log, each move beside a copy of its own.
#pragma once

#include "bench/cluster/bench_cluster.h"
#include "bench/cluster/results/move_report.h"

namespace decree::cli {

struct MoveBenchArgs : BenchArgs {
  MoveBenchArgs() : BenchArgs{.nodes = 1, .shards = 1, .value_bytes = 1024} {}
  std::uint64_t mib = 256;
  std::uint32_t moves = 5;  // there and back in turn
};

BenchResult<report::Move> RunBench(Context& context, const MoveBenchArgs& args);

}  // namespace decree::cli
