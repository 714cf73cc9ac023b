// The report of `decree bench rebalance`.
#pragma once

#include "bench/cluster/results/report.h"

namespace decree::cli::report {

struct RebalanceSettings : ClusterSize {
  bool running = false;
  std::uint32_t grow = 0;
  bool together = false;
  bool drain = false;
  std::vector<double> node_cpu;
  bool auto_shards = false;
  bool balancer_on = false;
  std::uint64_t keys = 0;
  std::uint64_t value_bytes = 0;
  std::string workload;
  std::string distribution;
  std::string protocol;
  bool closed_loop = false;
  std::uint64_t in_flight = 0;
  bool per_node = false;
  std::uint32_t warm_up = 0;
  double share = 0;
  double rate = 0;
  std::uint32_t moves = 0;
  bool split = false;
  double observe_s = 0;
  std::uint32_t phase_seconds = 0;
  bool control = false;
  Omittable<bool> paired;  // never false
  Omittable<std::uint32_t> seconds;
};
BOOST_DESCRIBE_STRUCT(RebalanceSettings, (ClusterSize),
                      (running, grow, together, drain, node_cpu, auto_shards, balancer_on, keys,
                       value_bytes, workload, distribution, protocol, closed_loop, in_flight,
                       per_node, warm_up, share, rate, moves, split, observe_s, phase_seconds,
                       control, paired, seconds))

// The factors by which the calm intervals beside a phase disagree, if that is too much.
struct Noise {
  Omittable<double> throughput;
  Omittable<double> p99;
};
BOOST_DESCRIBE_STRUCT(Noise, (), (throughput, p99))

// A phase relative to the calm intervals beside it.
struct Cost {
  Omittable<double> calm_ops_per_s;
  Omittable<double> calm_p99_ms;
  Omittable<double> worst_second;
  Omittable<std::string> not_judged;  // instead of `throughput` and `p99`
  Omittable<Noise> noise;
  Omittable<double> throughput;
  Omittable<double> p99;
  Omittable<double> pause_ms;
};
BOOST_DESCRIBE_STRUCT(Cost, (),
                      (calm_ops_per_s, calm_p99_ms, worst_second, not_judged, noise, throughput,
                       p99, pause_ms))

struct Ratios {
  Omittable<double> throughput;
  Omittable<double> p50;
  Omittable<double> p99;
};
BOOST_DESCRIBE_STRUCT(Ratios, (), (throughput, p50, p99))

struct PhaseRatios {
  Ratios moves;
  Ratios add_node;
  Ratios drain;
  Ratios after;
};
BOOST_DESCRIBE_STRUCT(PhaseRatios, (), (moves, add_node, drain, after))

struct Phase : Traffic {
  Omittable<Cost> to_calm;
  Omittable<std::string> cost_text;
  Omittable<Ratios> ratios_to_baseline;
  Omittable<Ratios> ratios_to_control;
};
BOOST_DESCRIBE_STRUCT(Phase, (Traffic), (to_calm, cost_text, ratios_to_baseline, ratios_to_control))

// An array for each figure is small, and what a plot needs.
struct EachSecond {
  std::vector<std::uint64_t> ops;
  std::vector<std::uint64_t> failed;
  std::vector<double> p50_ms;
  std::vector<double> p99_ms;
  std::vector<double> p999_ms;
};
BOOST_DESCRIBE_STRUCT(EachSecond, (), (ops, failed, p50_ms, p99_ms, p999_ms))

struct MoveSpan {
  ShardId shard;
  std::string kind;
  std::optional<std::uint32_t> from;
  std::optional<std::uint32_t> to;
  bool done = false;
  double from_s = 0;
  double to_s = 0;
  std::uint64_t bytes = 0;
  std::uint64_t bytes_done = 0;
  std::optional<double> switch_pause_ms;
  std::string phase;
  bool running = false;
};
BOOST_DESCRIBE_STRUCT(MoveSpan, (),
                      (shard, kind, from, to, done, from_s, to_s, bytes, bytes_done,
                       switch_pause_ms, phase, running))

struct MoveTotals {
  std::uint64_t done = 0;
  std::uint64_t rolled_back = 0;
  double bytes = 0;
  double mib = 0;
  double bytes_wasted = 0;
  double seconds = 0;
  double bytes_per_s = 0;
  double move_median_s = 0;
  std::uint64_t switch_pauses = 0;
  std::uint64_t switch_pauses_waited = 0;
  double switch_pause_median_ms = 0;
  double switch_pause_waited_median_ms = 0;
  double switch_pause_max_ms = 0;
};
BOOST_DESCRIBE_STRUCT(MoveTotals, (),
                      (done, rolled_back, bytes, mib, bytes_wasted, seconds, bytes_per_s,
                       move_median_s, switch_pauses, switch_pauses_waited, switch_pause_median_ms,
                       switch_pause_waited_median_ms, switch_pause_max_ms))

struct NodeEvent {
  double at_s = 0;
  std::uint32_t node = 0;
  std::string state;  // the new one, or "joined"
};
BOOST_DESCRIBE_STRUCT(NodeEvent, (), (at_s, node, state))

struct DiskLoad {
  std::uint32_t node = 0;
  std::uint32_t disk = 0;
  std::string state;
  std::uint64_t replicas = 0;
  std::uint64_t bytes = 0;
  double ops_per_s = 0;
};
BOOST_DESCRIBE_STRUCT(DiskLoad, (), (node, disk, state, replicas, bytes, ops_per_s))

struct DisksAfter {
  std::string phase;
  std::vector<DiskLoad> disks;
};
BOOST_DESCRIBE_STRUCT(DisksAfter, (), (phase, disks))

// The moves that filled new nodes, and the least that would have done it.
struct Filling {
  std::vector<std::string> replicas;  // of each node, after each join
  Omittable<double> furthest_from_mean;
  std::uint64_t moves = 0;
  std::uint64_t fewest_moves = 0;
  double bytes = 0;
  double least_bytes = 0;
  Omittable<double> bytes_of_least;
};
BOOST_DESCRIBE_STRUCT(Filling, (),
                      (replicas, furthest_from_mean, moves, fewest_moves, bytes, least_bytes,
                       bytes_of_least))

struct History {
  std::uint64_t operations = 0;
  std::uint64_t violations = 0;
  std::uint64_t writes_of_unknown_fate = 0;
  bool linearizable = false;
};
BOOST_DESCRIBE_STRUCT(History, (), (operations, violations, writes_of_unknown_fate, linearizable))

struct ShardDigests {
  std::uint64_t equal = 0;
  std::vector<std::string> digests;
};
BOOST_DESCRIBE_STRUCT(ShardDigests, (), (equal, digests))

struct Digests {
  std::uint64_t shards = 0;
  std::uint64_t unequal = 0;
  ShardDigests before;
  ShardDigests after;
};
BOOST_DESCRIBE_STRUCT(Digests, (), (shards, unequal, before, after))

struct CapacitySide {
  std::uint64_t nodes = 0;
  double ops_per_s = 0;
  double from_s = 0;
  double to_s = 0;
  std::vector<double> node_cores_used;
  double load_cores_used = 0;
};
BOOST_DESCRIBE_STRUCT(CapacitySide, (),
                      (nodes, ops_per_s, from_s, to_s, node_cores_used, load_cores_used))

struct Capacity {
  CapacitySide before;
  CapacitySide after;
  double ratio = 0;
  std::optional<double> ideal;
  std::optional<double> gain_90_s;
  std::optional<double> moves_end_s;
  Omittable<std::string> not_judged;
  std::vector<std::string> text;
};
BOOST_DESCRIBE_STRUCT(Capacity, (),
                      (before, after, ratio, ideal, gain_90_s, moves_end_s, not_judged, text))

// `low` and `high` bound a 95% confidence interval.
struct RatioEstimate {
  double ratio = 0;
  double low = 0;
  double high = 0;
};
BOOST_DESCRIBE_STRUCT(RatioEstimate, (), (ratio, low, high))

struct MeanEstimate {
  double mean = 0;
  double low = 0;
  double high = 0;
};
BOOST_DESCRIBE_STRUCT(MeanEstimate, (), (mean, low, high))

struct Window {
  std::string kind;
  double from_s = 0;
  double seconds = 0;
  double ops_per_s = 0;
  double p99_ms = 0;
  double bytes_moved = 0;
  double node_cpu_s = 0;
};
BOOST_DESCRIBE_STRUCT(Window, (),
                      (kind, from_s, seconds, ops_per_s, p99_ms, bytes_moved, node_cpu_s))

struct Paired {
  Omittable<RatioEstimate> capacity;  // of a join
  RatioEstimate throughput;
  RatioEstimate p99;
  double bytes_per_s = 0;
  Omittable<MeanEstimate> cpu_ns_per_byte;
  std::vector<Window> windows;
  Omittable<std::vector<Window>> control_windows;
};
BOOST_DESCRIBE_STRUCT(Paired, (),
                      (capacity, throughput, p99, bytes_per_s, cpu_ns_per_byte, windows,
                       control_windows))

struct RebalanceRun : Header {
  // Recorded during the run:
  RebalanceSettings settings;
  Filling filling;
  Omittable<json::object> cluster_settings;
  Omittable<double> began_ms;
  Omittable<double> offered_ops_per_s;
  Omittable<Digests> digests;
  std::vector<std::string> complaints;
  Omittable<History> history;
  Omittable<Paired> paired;
  // Worked out at its end:
  Omittable<MoveTotals> split;
  MoveTotals moves;
  MoveTotals add_node;
  MoveTotals drain;
  PhaseRatios ratios_to_baseline;
  Omittable<PhaseRatios> ratios_to_control;
  double most_ops_per_s = 0;
  // Scripts find these by position, so the intervals between them are only in `intervals`.
  std::vector<Phase> phases;
  std::vector<Phase> intervals;
  std::uint64_t failed = 0;
  EachSecond each_second;
  std::vector<MoveSpan> moved;
  std::vector<NodeEvent> events;
  std::vector<DisksAfter> disks;
  std::vector<double> nodes_joined_s;
  std::vector<std::string> problems;
  std::string summary;
  Omittable<Capacity> capacity;
  std::string headline;
  std::vector<Target> targets;
};
BOOST_DESCRIBE_STRUCT(RebalanceRun, (Header),
                      (settings, filling, cluster_settings, began_ms, offered_ops_per_s, digests,
                       complaints, history, paired, split, moves, add_node, drain,
                       ratios_to_baseline, ratios_to_control, most_ops_per_s, phases, intervals,
                       failed, each_second, moved, events, disks, nodes_joined_s, problems, summary,
                       capacity, headline, targets))

struct Rebalance : RebalanceRun {
  Omittable<RebalanceRun> control_run;
};
BOOST_DESCRIBE_STRUCT(Rebalance, (RebalanceRun), (control_run))

}  // namespace decree::cli::report
