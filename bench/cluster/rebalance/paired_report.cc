#include "bench/cluster/rebalance/paired_report.h"

#include <algorithm>

#include "bench/cluster/results/bench_figures.h"
#include "bench/cluster/results/confidence.h"
#include "client/cli/bench_machine.h"
#include "kv/base/check.h"

namespace decree::cli {
namespace {

// A wave of compactions slows one of two clusters for ten seconds or more, so their batches are
// longer than those of alternating windows, where it slows both kinds.
constexpr std::size_t kJoinBatches = 5;
// Equal clusters can differ by 5% for a whole run, which no spread within that run shows.
constexpr double kBetweenClustersDeviation = 0.03;

// The bytes of a move are spread over its time. Its clock is the cluster's, so it may seem to reach
// into a calm window.
void AddMovedBytes(const report::MoveSpan& move, std::vector<PairedWindow>& windows) {
  const auto overlap_s = [&](const PairedWindow& window) {
    if (window.kind == "calm") return 0.0;
    return std::max(0.0, std::min(move.to_s, window.from_s + window.seconds) -
                             std::max(move.from_s, window.from_s));
  };
  double total_s = 0;
  for (const PairedWindow& window : windows) total_s += overlap_s(window);
  for (PairedWindow& window : windows)
    window.bytes_moved += static_cast<double>(move.bytes_done) * Share(overlap_s(window), total_s);
}

// A window that is stalled from start to end must lower a ratio, but keep its logarithm finite.
double PositiveOps(const PairedWindow& window) { return std::max(window.ops, 1.0); }
double PositiveRate(const PairedWindow& window) { return PositiveOps(window) / window.seconds; }
double PositiveP99(const PairedWindow& window) {
  return window.p99_ms > 0 ? window.p99_ms : 1000 * window.seconds;
}

report::RatioEstimate AsRatio(const Estimate& estimate) {
  return {.ratio = estimate.value, .low = estimate.low, .high = estimate.high};
}

std::vector<report::Window> ReportedWindows(const std::vector<PairedWindow>& windows) {
  std::vector<report::Window> records;
  records.reserve(windows.size());
  for (const PairedWindow& window : windows) {
    records.push_back({.kind = window.kind,
                       .from_s = window.from_s,
                       .seconds = window.seconds,
                       .ops_per_s = window.ops / window.seconds,
                       .p99_ms = window.p99_ms,
                       .bytes_moved = window.bytes_moved,
                       .node_cpu_s = window.node_cpu_s});
  }
  return records;
}

double MovedPerSecond(const std::vector<PairedWindow>& windows, const std::string& kind) {
  double bytes = 0, seconds = 0;
  for (const PairedWindow& window : windows) {
    if (window.kind != kind) continue;
    bytes += window.bytes_moved;
    seconds += window.seconds;
  }
  return Share(bytes, seconds);
}

std::string IntervalText(const report::RatioEstimate& ratio) {
  return " (95% interval: " + Digits(ratio.low) + " to " + Digits(ratio.high) + ").";
}

}  // namespace

std::vector<PairedWindow> WindowsOf(const Recording& run, const std::vector<WindowMark>& marks) {
  std::vector<PairedWindow> windows;
  for (std::size_t i = 1; i < marks.size(); ++i) {
    const WindowMark& begin = marks[i - 1];
    const Interval interval = Between(run.timeline, begin.at_s, marks[i].at_s);
    windows.push_back({.kind = begin.kind,
                       .from_s = begin.at_s,
                       .seconds = interval.seconds(),
                       .ops = static_cast<double>(interval.completed),
                       .p99_ms = Ms(interval.Latency().Percentile(99)),
                       .node_cpu_s = marks[i].node_cpu_s - begin.node_cpu_s});
  }
  for (const report::MoveSpan& move : run.moved) AddMovedBytes(move, windows);
  return windows;
}

report::Paired ComparePairedMoves(const std::vector<PairedWindow>& windows) {
  DECREE_CHECK(windows.size() % 2 == 1);
  std::vector<Quotient> throughput, p99, cpu_ns;
  for (std::size_t i = 1; i < windows.size(); i += 2) {
    const PairedWindow &before = windows[i - 1], &moving = windows[i], &after = windows[i + 1];
    DECREE_CHECK(before.kind == "calm" && moving.kind == "moves" && after.kind == "calm");
    const double calm_rate = (PositiveRate(before) + PositiveRate(after)) / 2;
    throughput.push_back({PositiveOps(moving), calm_rate * moving.seconds});
    p99.push_back({PositiveP99(moving), (PositiveP99(before) + PositiveP99(after)) / 2});
    // Saturated nodes use all the CPU time that they get, so moves show in the time per request.
    const double calm_s_per_op =
        (before.node_cpu_s + after.node_cpu_s) / (PositiveOps(before) + PositiveOps(after));
    const double extra_s = moving.node_cpu_s - moving.ops * calm_s_per_op;
    if (moving.bytes_moved > 0) cpu_ns.push_back({extra_s * 1e9, moving.bytes_moved});
  }
  report::Paired paired{.throughput = AsRatio(EstimateRatio(throughput, kMaxBatches)),
                        .p99 = AsRatio(EstimateRatio(p99, kMaxBatches)),
                        .bytes_per_s = MovedPerSecond(windows, "moves"),
                        .windows = ReportedWindows(windows)};
  if (cpu_ns.size() >= 2) {
    const auto [mean, low, high] = EstimateMean(cpu_ns, kMaxBatches);
    paired.cpu_ns_per_byte = report::MeanEstimate{mean, low, high};
  }
  return paired;
}

report::Paired ComparePairedJoin(const std::vector<PairedWindow>& growing,
                                 const std::vector<PairedWindow>& control) {
  DECREE_CHECK(growing.size() == control.size());
  std::vector<Quotient> throughput, p99, capacity;
  for (std::size_t i = 0; i < growing.size(); ++i) {
    const PairedWindow& window = growing[i];
    DECREE_CHECK(window.kind == control[i].kind);
    const Quotient ops{PositiveOps(window), PositiveRate(control[i]) * window.seconds};
    if (window.kind == "after") capacity.push_back(ops);
    if (window.kind != "add_node") continue;
    throughput.push_back(ops);
    p99.push_back({PositiveP99(window), PositiveP99(control[i])});
  }
  const auto ratio = [](const std::vector<Quotient>& samples) {
    return AsRatio(EstimateRatio(samples, kJoinBatches, kBetweenClustersDeviation));
  };
  return {.capacity = ratio(capacity),
          .throughput = ratio(throughput),
          .p99 = ratio(p99),
          .bytes_per_s = MovedPerSecond(growing, "add_node"),
          .windows = ReportedWindows(growing),
          .control_windows = ReportedWindows(control)};
}

std::string PairedHeadline(const report::Paired& paired,
                           const report::RebalanceSettings& settings) {
  if (paired.capacity) {
    return (settings.grow > 0 ? "After the join, " : "Without a join, ") +
           std::to_string(settings.nodes + settings.grow) + " nodes had " +
           Digits(paired.capacity->ratio) + " times the throughput of " +
           std::to_string(settings.nodes) + IntervalText(*paired.capacity);
  }
  const std::string moved = FormatBytes(paired.bytes_per_s);
  return (settings.moves > 0 ? "While shards moved at " + moved + "/s, the saturated cluster had "
                             : "With no moves, every other window had ") +
         Digits(paired.throughput.ratio) + " times the calm throughput" +
         IntervalText(paired.throughput);
}

}  // namespace decree::cli
