// decree bench rebalance: what a cluster serves while shards move, nodes join and drain, and shards
// split. Calm intervals lie between these phases. A running cluster gets no node added or drained.
//
// A control run repeats the intervals with the same lengths and starts the same nodes, but nothing
// moves. It shows how much the figures vary without moves.
#pragma once

#include "bench/cluster/bench_cluster.h"
#include "bench/cluster/load/bench_workload.h"
#include "bench/cluster/results/rebalance_report.h"
#include "decree/node.h"

namespace decree::cli {

inline constexpr std::chrono::seconds kRunTimeout{10};  // of each request

struct RebalanceArgs : BenchArgs {
  RebalanceArgs() : BenchArgs{.nodes = 4, .shards = 16, .keys = 20'000, .value_bytes = 1024} {}
  Mix mix() const;
  bool auto_shards() const { return !running && shards == kAutoShards; }
  // What the cluster does by itself is then being measured, so it keeps its default settings.
  bool balancer_on() const { return paired ? paired_join : auto_shards() || !node_cpu.empty(); }

  std::string workload;      // empty: a, but uniform
  std::string distribution;  // empty: that of the workload
  bool closed_loop = false;
  std::size_t in_flight = 64;
  bool per_node = false;  // `in_flight` counts for each node that serves requests
  double share = 0.5;     // of the peak throughput, for an open loop
  double rate = 0;        // instead of a share
  std::uint32_t moves = 20;
  std::uint32_t grow = 1;
  bool together = false;  // the new nodes join at once
  bool drain = true;
  std::vector<double> node_cpu;  // cores of each node, also of those that join; empty: no limits
  std::uint32_t warm_up_s = 0;   // at least
  bool split = false;
  double observe_s = 0;  // above zero: it only records, for that long
  std::uint32_t phase_seconds = 10;
  bool control = true;
  // With `paired`, `moves` run at once, and `phase_seconds` is the least length of a window.
  bool paired = false;
  bool paired_join = false;    // a control cluster runs beside one that grows
  std::uint32_t paired_s = 0;  // how long the ratio is measured
};

report::RebalanceSettings SettingsOf(const RebalanceArgs& args, const report::ClusterSize& size);

BenchResult<report::Rebalance> RunBench(Context& context, const RebalanceArgs& args);

}  // namespace decree::cli
