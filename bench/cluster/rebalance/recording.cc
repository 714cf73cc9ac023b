#include "bench/cluster/rebalance/recording.h"

#include <algorithm>

#include "bench/cluster/rebalance/capacity.h"
#include "bench/cluster/rebalance/paired_report.h"
#include "bench/cluster/results/bench_figures.h"
#include "bench/cluster/results/bench_targets.h"
#include "bench/cluster/results/bench_timeline.h"
#include "client/cli/bench_machine.h"

namespace decree::cli {
namespace {

constexpr int kMinObservedCalmS = 3;  // a shorter pause between moves belongs to their phase

bool IsCalm(const Interval& one) {
  return one.name == "baseline" || one.name == "calm" || one.name == "after";
}
bool IsJudged(const Interval& one) {
  return !IsCalm(one) && one.name != "warm_up" && one.name != "settle";
}

// The phase of a move, and when it began. A drain counts from its request, because a stall may hold
// up the moves too.
std::pair<std::string, double> CauseOfMove(const report::MoveSpan& move,
                                           const std::vector<report::NodeEvent>& events) {
  if (move.kind == "split") return {"split", move.from_s};
  std::optional<double> drain_s;
  bool joined = false;
  for (const auto& [at_s, node, state] : events) {
    // Events are polled, so a short move may end before its cause is seen.
    if (at_s > move.to_s + 1) break;
    joined |= node == move.to && state == "joined";
    if (node != move.from) continue;
    if (state == "up") drain_s.reset();
    if (!drain_s && (state == "draining" || state == "drained")) drain_s = at_s;
  }
  if (drain_s) return {"drain", std::min(move.from_s, *drain_s)};
  return {joined ? "add_node" : "moves", move.from_s};
}

// Of the ended moves of one phase, or of all.
report::MoveTotals TotalsOf(const std::vector<report::MoveSpan>& moved, const std::string& phase) {
  std::vector<double> times, durations, pauses;
  std::uint64_t rolled_back = 0;
  double bytes = 0, wasted = 0;
  for (const report::MoveSpan& move : moved) {
    if ((!phase.empty() && move.phase != phase) || move.running) continue;
    if (!move.done) {
      ++rolled_back;
      wasted += static_cast<double>(move.bytes_done);
      continue;
    }
    bytes += static_cast<double>(move.bytes);
    times.insert(times.end(), {move.from_s, move.to_s});
    durations.push_back(move.to_s - move.from_s);
    if (move.switch_pause_ms) pauses.push_back(*move.switch_pause_ms);
  }
  for (std::vector<double>* figures : {&times, &durations, &pauses}) std::ranges::sort(*figures);
  // A move that no write met reports 0, which would hide the pauses of the others.
  const std::vector<double> waits(std::ranges::upper_bound(pauses, 0.0), pauses.end());
  const double seconds = times.empty() ? 0 : times.back() - times.front();
  return {.done = durations.size(),
          .rolled_back = rolled_back,
          .bytes = bytes,
          .mib = bytes / (1 << 20),
          .bytes_wasted = wasted,
          .seconds = seconds,
          .bytes_per_s = Share(bytes, seconds),
          .move_median_s = Median(durations),
          .switch_pauses = pauses.size(),
          .switch_pauses_waited = waits.size(),
          .switch_pause_median_ms = Median(pauses),
          .switch_pause_waited_median_ms = Median(waits),
          .switch_pause_max_ms = pauses.empty() ? 0 : pauses.back()};
}

std::string NoiseText(double noise) {
  return "too noisy to judge: the calm intervals differ " + Digits(noise) + " times";
}

std::string CostText(const std::string& phase, const report::Cost& cost) {
  std::string text = phase + ": ";
  text += cost.not_judged.value_or("throughput " + Digits(cost.throughput) + ", p99 " +
                                   Digits(cost.p99));
  if (cost.worst_second) text += ", worst second " + Digits(cost.worst_second);
  for (const CostFigure& figure : {kThroughputCost, kP99Cost}) {
    if (const std::optional<double> noise = figure.NoiseIn(cost))
      text.append("\n    its ").append(figure.name).append(" is ").append(NoiseText(*noise));
  }
  return text;
}

using ReportedPhases = std::vector<report::Phase>;

ReportedPhases JudgeIntervals(const Recording& run, const std::vector<Interval>& seconds) {
  const std::vector<Interval> all = ByName(run.timeline);
  ReportedPhases records;
  const bool limited = !run.report.settings.node_cpu.empty();
  for (auto one = all.begin(); one != all.end(); ++one) {
    report::Phase& record = records.emplace_back(TrafficOf(*one));
    if (!IsJudged(*one) || run.report.settings.paired) continue;
    std::vector<const Interval*> calm;
    const auto usable = [](const Interval& side) { return IsCalm(side) && side.seconds() >= 1; };
    const auto before = std::find_if(std::reverse_iterator(one), all.rend(), usable);
    const auto after = std::find_if(one, all.end(), usable);
    if (before != all.rend()) calm.push_back(&*before);
    if (after != all.end()) calm.push_back(&*after);
    // With CPU limits, the sides of a join or drain differ by design. That with fewer nodes counts.
    if (limited && calm.size() == 2 && one->name == "add_node") calm.pop_back();
    if (limited && calm.size() == 2 && one->name == "drain") calm = {calm.back()};
    report::Cost cost = CompareWithCalm(*one, calm, seconds);
    const report::MoveTotals moves = TotalsOf(run.moved, one->name);
    if (moves.done > 0) cost.pause_ms = moves.switch_pause_waited_median_ms;
    record.to_calm = cost;
    record.cost_text = CostText(one->name, cost);
  }
  return records;
}

// Compares phases with the one of `bases` that is named `base`, or else has their own name.
report::PhaseRatios AddRatios(ReportedPhases& phases,
                              Omittable<report::Ratios> report::Phase::* field,
                              const ReportedPhases& bases, const char* base) {
  const auto compare = [&](const char* name) -> report::Ratios {
    const auto phase = std::ranges::find(phases, name, &report::Phase::phase);
    const auto other =
        std::ranges::find(bases, base != nullptr ? base : name, &report::Phase::phase);
    if (phase == phases.end() || other == bases.end() || other->ops == 0) return {};
    const report::Ratios ratios{.throughput = Share(phase->ops_per_s, other->ops_per_s),
                                .p50 = Share(phase->all.p50_ms, other->all.p50_ms),
                                .p99 = Share(phase->all.p99_ms, other->all.p99_ms)};
    (*phase).*field = ratios;
    return ratios;
  };
  return {compare("moves"), compare("add_node"), compare("drain"), compare("after")};
}

std::string Headline(const report::RebalanceRun& run) {
  if (run.paired) return PairedHeadline(*run.paired, run.settings);
  const CostFigure& figure = run.settings.closed_loop ? kThroughputCost : kP99Cost;
  const std::optional<PhaseCost> worst = WorstPhase(run, figure);
  std::string skipped;
  for (const report::Phase& phase : run.intervals) {
    if (phase.to_calm && phase.to_calm->not_judged)
      skipped += (skipped.empty() ? " Not judged: " : ", ") + phase.phase;
  }
  if (!worst) return skipped.empty() ? "Nothing moved." : "No phase could be judged.";
  if (worst->noise) skipped.insert(0, " This figure is " + NoiseText(*worst->noise) + ".");
  return "Worst phase: " + worst->phase + ", with " + Digits(worst->value) + " times the calm " +
         figure.name + "." + skipped;
}

}  // namespace

void Recording::Attempt(const std::function<void()>& step) {
  try {
    step();
  } catch (const std::exception& failure) {
    problems.emplace_back(failure.what());
  }
}

void LabelObservedPhases(Recording& run) {
  for (report::MoveSpan& move : run.moved) {
    const auto [cause, from_s] = CauseOfMove(move, run.events);
    move.phase = cause;
    for (Interval& one : run.timeline) {
      if (one.to_s > from_s && one.from_s < move.to_s && (!IsJudged(one) || one.name == "moves"))
        one.name = cause;
    }
  }
  const auto end = run.timeline.end();
  for (auto last = std::ranges::find_if(run.timeline, IsJudged); last != end;) {
    const auto next = std::find_if(last + 1, end, IsJudged);
    // A stall between two moves is not calm, however long it lasts.
    const auto served = [](const Interval& one) { return one.completed > 0; };
    if (next != end && std::count_if(last + 1, next, served) < kMinObservedCalmS)
      std::for_each(last + 1, next, [&](Interval& one) { one.name = last->name; });
    last = next;
  }
}

report::Rebalance RebalanceReport(const Recording& run, const Recording* control) {
  const std::vector<Interval> seconds = BySecond(run.timeline);
  report::Rebalance all{run.report};
  all.intervals = JudgeIntervals(run, seconds);
  if (run.peak) {
    all.phases.emplace_back(TrafficOf(*run.peak));
    all.failed = run.peak->failed;
    all.most_ops_per_s = run.peak->rate();
  }
  for (const report::Phase& one : all.intervals) {
    all.failed += one.failed;
    if (one.phase != "calm" && one.phase != "balance" && one.phase != "settle")
      all.phases.push_back(one);
    if (one.phase == "split") all.split = TotalsOf(run.moved, "split");
  }
  all.moves = TotalsOf(run.moved, "moves");
  all.add_node = TotalsOf(run.moved, "add_node");
  all.drain = TotalsOf(run.moved, "drain");
  all.ratios_to_baseline =
      AddRatios(all.phases, &report::Phase::ratios_to_baseline, all.phases, "baseline");
  if (control != nullptr) {
    const report::RebalanceRun& other = all.control_run.emplace(RebalanceReport(*control));
    all.ratios_to_control =
        AddRatios(all.phases, &report::Phase::ratios_to_control, other.phases, nullptr);
  }
  all.each_second = EachSecondOf(seconds);
  all.moved = run.moved;
  all.events = run.events;
  all.disks = run.disks;
  all.nodes_joined_s = run.joins_s;
  all.problems = run.problems;
  all.summary = "Completed moves and splits: " + std::to_string(TotalsOf(run.moved, "").done) +
                ". Failed requests: " + std::to_string(all.failed) + ".";
  all.capacity = CapacityOf(run);
  all.headline = Headline(all);
  all.targets = RebalanceTargets(all);
  return all;
}

}  // namespace decree::cli
