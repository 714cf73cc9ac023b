#include "bench/cluster/rebalance/capacity.h"

#include <algorithm>

#include "bench/cluster/results/bench_figures.h"
#include "bench/cluster/results/calm.h"
#include "client/cli/bench_machine.h"

namespace decree::cli {
namespace {

constexpr double kMinTimedGain = 1.05;  // a smaller one is within the drift of a steady rate
constexpr std::size_t kGainHoldsSeconds = 5;

double MeanRate(std::span<const Interval> seconds) {
  double sum = 0;
  for (const Interval& second : seconds) sum += second.rate();
  return Share(sum, static_cast<double>(seconds.size()));
}

// The first second that reaches the rate and is no lone peak.
std::optional<double> TimeOfRate(std::span<const Interval> seconds, double rate) {
  for (; !seconds.empty(); seconds = seconds.subspan(1)) {
    const auto next = seconds.first(std::min(kGainHoldsSeconds, seconds.size()));
    if (next.front().rate() >= rate && MeanRate(next) >= rate) return next.front().from_s;
  }
  return std::nullopt;
}

bool HalvesDisagree(const Interval& calm, std::span<const Interval> seconds) {
  seconds = SecondsWithin(seconds, calm.from_s, calm.to_s);
  const std::size_t half = seconds.size() / 2;
  return Disagreement(MeanRate(seconds.first(half)), MeanRate(seconds.last(half))) > kMaxRateNoise;
}

double CoresOfFirst(const std::vector<double>& limits, std::size_t nodes) {
  double cores = 0;
  for (std::size_t i = 0; i < nodes; ++i) cores += limits.at(i);
  return cores;
}

report::CapacitySide SideOf(const Interval& interval, const CalmSample& sample) {
  return {.nodes = sample.node_cores.size(),
          .ops_per_s = interval.rate(),
          .from_s = interval.from_s,
          .to_s = interval.to_s,
          .node_cores_used = sample.node_cores,
          .load_cores_used = sample.load_cores};
}

std::string SideText(const std::string& name, const report::CapacitySide& side) {
  std::string line =
      "  " + name + ": " + FormatCount(side.ops_per_s) + " operations/s; cores used by the nodes:";
  for (const double cores : side.node_cores_used) line += " " + Digits(cores);
  return line + ", by the load: " + Digits(side.load_cores_used);
}

std::vector<std::string> CapacityText(const report::Capacity& capacity, bool joined) {
  std::string head = joined ? "Throughput after the join: " : "Throughput without a join: ";
  head += Digits(capacity.ratio) + " times that before";
  if (capacity.ideal) head += " (ideal: " + Digits(capacity.ideal) + ")";
  std::vector<std::string> lines{head + ".", SideText("before", capacity.before),
                                 SideText("after", capacity.after)};
  if (capacity.gain_90_s) {
    lines.push_back("  90% of the gain was reached after " + Digits(capacity.gain_90_s, 0) + " s.");
  } else if (joined) {
    lines.emplace_back("  There is no clear gain, so no time until 90% of it.");
  }
  if (capacity.moves_end_s)
    lines.push_back("  The last move or split ended after " + Digits(capacity.moves_end_s, 0) +
                    " s.");
  if (capacity.not_judged) lines.push_back("  This run is " + *capacity.not_judged + ".");
  return lines;
}

}  // namespace

std::optional<report::Capacity> CapacityOf(const Recording& run) {
  if (!run.join_s) return std::nullopt;
  const double join_s = *run.join_s;
  const auto later = std::ranges::upper_bound(run.calms, join_s, {}, &CalmSample::at_s);
  if (later == run.calms.begin() || later == run.calms.end()) return std::nullopt;
  const auto earlier = later - 1;
  const std::vector<Interval> all = ByName(run.timeline);
  const std::vector<Interval> seconds = BySecond(run.timeline);
  const Interval& before = *std::ranges::upper_bound(all, earlier->at_s, {}, &Interval::to_s);
  const Interval& after = *std::ranges::upper_bound(all, later->at_s, {}, &Interval::to_s);
  const double ratio = Share(after.rate(), before.rate());
  report::Capacity capacity{
      .before = SideOf(before, *earlier), .after = SideOf(after, *later), .ratio = ratio};
  if (const std::vector<double>& limits = run.report.settings.node_cpu; !limits.empty()) {
    capacity.ideal = CoresOfFirst(limits, later->node_cores.size()) /
                     CoresOfFirst(limits, earlier->node_cores.size());
  }
  const bool joined = later->node_cores.size() > earlier->node_cores.size();
  const auto gained_s = TimeOfRate(SecondsWithin(seconds, join_s, after.to_s),
                                   before.rate() + 0.9 * (after.rate() - before.rate()));
  // At the latest, the interval after the join has reached it as a whole.
  if (joined && ratio >= kMinTimedGain)
    capacity.gain_90_s = std::min(gained_s.value_or(after.from_s), after.from_s) - join_s;
  double end_s = join_s;
  for (const report::MoveSpan& move : run.moved) {
    if (move.to_s < after.to_s) end_s = std::max(end_s, move.to_s);
  }
  if (end_s > join_s) capacity.moves_end_s = end_s - join_s;
  if (!run.report.settings.closed_loop) {
    capacity.not_judged = "at a fixed rate, which does not show the capacity";
  } else if (!earlier->steady || !later->steady || HalvesDisagree(before, seconds) ||
             HalvesDisagree(after, seconds)) {
    capacity.not_judged = "too noisy to judge: the rate was not steady; raise --phase-seconds";
  }
  capacity.text = CapacityText(capacity, joined);
  return capacity;
}

}  // namespace decree::cli
