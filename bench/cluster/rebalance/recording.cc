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
std::pair<std::string, double> CauseOfMove(const json::value& move, const json::array& events) {
  const double from_s = Number(move, "from_s");
  if (At(move, "kind") == "split") return {"split", from_s};
  std::optional<double> drain_s;
  bool joined = false;
  for (const json::value& event : events) {
    // Events are polled, so a short move may end before its cause is seen.
    if (Number(event, "at_s") > Number(move, "to_s") + 1) break;
    const std::string state = Field(event, "state");
    joined |= At(event, "node") == At(move, "to") && state == "joined";
    if (At(event, "node") != At(move, "from")) continue;
    if (state == "up") drain_s.reset();
    if (!drain_s && (state == "draining" || state == "drained")) drain_s = Number(event, "at_s");
  }
  if (drain_s) return {"drain", std::min(from_s, *drain_s)};
  return {joined ? "add_node" : "moves", from_s};
}

// Of the ended moves of one phase, or of all.
json::object MovesJson(const json::array& moved, const std::string& phase) {
  std::vector<double> times, durations, pauses;
  std::uint64_t rolled_back = 0;
  double bytes = 0, wasted = 0;
  for (const json::value& move : moved) {
    if ((!phase.empty() && Field(move, "phase") != phase) || At(move, "running") == true) continue;
    if (At(move, "done") == false) {
      ++rolled_back;
      wasted += Number(move, "bytes_done");
      continue;
    }
    bytes += Number(move, "bytes");
    times.insert(times.end(), {Number(move, "from_s"), Number(move, "to_s")});
    durations.push_back(Number(move, "to_s") - Number(move, "from_s"));
    if (At(move, "switch_pause_ms").is_number()) pauses.push_back(Number(move, "switch_pause_ms"));
  }
  for (std::vector<double>* figures : {&times, &durations, &pauses}) std::ranges::sort(*figures);
  // A move that no write met reports 0, which would hide the pauses of the others.
  const std::vector<double> waits(std::ranges::upper_bound(pauses, 0.0), pauses.end());
  const double seconds = times.empty() ? 0 : times.back() - times.front();
  return {{"done", durations.size()},
          {"rolled_back", rolled_back},
          {"bytes", bytes},
          {"mib", bytes / (1 << 20)},
          {"bytes_wasted", wasted},
          {"seconds", seconds},
          {"bytes_per_s", Share(bytes, seconds)},
          {"move_median_s", Median(durations)},
          {"switch_pauses", pauses.size()},
          {"switch_pauses_waited", waits.size()},
          {"switch_pause_median_ms", Median(pauses)},
          {"switch_pause_waited_median_ms", Median(waits)},
          {"switch_pause_max_ms", pauses.empty() ? 0 : pauses.back()}};
}

// Empty if the calm intervals agree on the figure.
std::string NoiseText(const json::value& cost, const std::string& figure) {
  const json::value noise = Lookup(cost, "/noise/" + figure);
  if (noise.is_null()) return {};
  return "too noisy to judge: the calm intervals differ " + Digits(noise) + " times";
}

std::string CostText(const std::string& phase, const json::value& cost) {
  std::string text = phase + ": ";
  text += At(cost, "p99").is_null()
              ? Field(cost, "not_judged")
              : "throughput " + Digits(At(cost, "throughput")) + ", p99 " + Digits(At(cost, "p99"));
  const json::value& worst = At(cost, "worst_second");
  if (!worst.is_null()) text += ", worst second " + Digits(worst);
  for (const char* figure : {"throughput", "p99"}) {
    if (const std::string noise = NoiseText(cost, figure); !noise.empty())
      text.append("\n    its ").append(figure).append(" is ").append(noise);
  }
  return text;
}

json::array IntervalsJson(const Recording& run, const std::vector<Interval>& seconds) {
  const std::vector<Interval> all = ByName(run.timeline);
  json::array records;
  const bool limited = !Lookup(run.report, "/settings/node_cpu/0").is_null();
  const bool paired = Lookup(run.report, "/settings/paired") == true;
  for (auto one = all.begin(); one != all.end(); ++one) {
    json::object& record = records.emplace_back(IntervalJson(*one)).as_object();
    if (!IsJudged(*one) || paired) continue;
    std::vector<const Interval*> calm;
    const auto usable = [](const Interval& side) { return IsCalm(side) && side.seconds() >= 1; };
    const auto before = std::find_if(std::reverse_iterator(one), all.rend(), usable);
    const auto after = std::find_if(one, all.end(), usable);
    if (before != all.rend()) calm.push_back(&*before);
    if (after != all.end()) calm.push_back(&*after);
    // With CPU limits, the sides of a join or drain differ by design. That with fewer nodes counts.
    if (limited && calm.size() == 2 && one->name == "add_node") calm.pop_back();
    if (limited && calm.size() == 2 && one->name == "drain") calm = {calm.back()};
    json::object cost = CompareWithCalm(*one, calm, seconds);
    const json::object moves = MovesJson(run.moved, one->name);
    if (moves.at("done") != 0) cost["pause_ms"] = moves.at("switch_pause_waited_median_ms");
    record.insert({{"to_calm", cost}, {"cost_text", CostText(one->name, cost)}});
  }
  return records;
}

// Compares phases with the one of `bases` that is named `base`, or else has their own name.
json::object AddRatios(json::array& phases, const char* field, const json::array& bases,
                       const char* base) {
  json::object all;
  for (const char* name : {"moves", "add_node", "drain", "after"}) {
    json::object& ratios = all[name].emplace_object();
    const auto name_of = [](const json::value& phase) { return Field(phase, "phase"); };
    const auto phase = std::ranges::find(phases, name, name_of);
    const auto other = std::ranges::find(bases, base != nullptr ? base : name, name_of);
    if (phase == phases.end() || other == bases.end() || At(*other, "ops") == 0) continue;
    const auto ratio = [&](const char* figure) {
      return Share(Lookup(*phase, figure).to_number<double>(),
                   Lookup(*other, figure).to_number<double>());
    };
    ratios = {{"throughput", ratio("/ops_per_s")},
              {"p50", ratio("/all/p50_ms")},
              {"p99", ratio("/all/p99_ms")}};
    phase->as_object()[field] = ratios;
  }
  return all;
}

std::string Headline(const json::value& report) {
  if (!At(report, "paired").is_null()) return PairedHeadline(report);
  const std::string figure = Lookup(report, "/settings/closed_loop") == true ? "throughput" : "p99";
  const json::value worst = WorstPhase(report, figure);
  std::string skipped;
  for (const json::value& phase : List(report, "intervals")) {
    if (!Lookup(phase, "/to_calm/not_judged").is_null())
      skipped += (skipped.empty() ? " Not judged: " : ", ") + Field(phase, "phase");
  }
  if (worst.is_null()) return skipped.empty() ? "Nothing moved." : "No phase could be judged.";
  if (const std::string noise = NoiseText(At(worst, "to_calm"), figure); !noise.empty())
    skipped.insert(0, " This figure is " + noise + ".");
  return "Worst phase: " + Field(worst, "phase") + ", with " +
         Digits(Lookup(worst, "/to_calm/" + figure)) + " times the calm " + figure + "." + skipped;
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
  for (json::value& move : run.moved) {
    const auto [cause, from_s] = CauseOfMove(move, run.events);
    move.as_object()["phase"] = cause;
    const double to_s = Number(move, "to_s");
    for (Interval& one : run.timeline) {
      if (one.to_s > from_s && one.from_s < to_s && (!IsJudged(one) || one.name == "moves"))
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

json::object RebalanceReport(const Recording& run, const json::value& control) {
  const std::vector<Interval> seconds = BySecond(run.timeline);
  const json::array intervals = IntervalsJson(run, seconds);
  json::object report = run.report;
  // Scripts find `phases` by position, so the intervals between them are only in `intervals`.
  json::array phases;
  if (run.peak) phases.push_back(IntervalJson(*run.peak));
  std::uint64_t failed = run.peak ? run.peak->failed : 0;
  for (const json::value& one : intervals) {
    failed += one.at("failed").to_number<std::uint64_t>();
    const std::string name = Field(one, "phase");
    if (name != "calm" && name != "balance" && name != "settle") phases.push_back(one);
    if (name == "split") report["split"] = MovesJson(run.moved, "split");
  }
  for (const char* name : {"moves", "add_node", "drain"}) report[name] = MovesJson(run.moved, name);
  report["ratios_to_baseline"] = AddRatios(phases, "ratios_to_baseline", phases, "baseline");
  if (!control.is_null()) {
    report["ratios_to_control"] =
        AddRatios(phases, "ratios_to_control", List(control, "phases"), nullptr);
    report["control_run"] = control;
  }
  report.insert({{"most_ops_per_s", run.peak ? run.peak->rate() : 0},
                 {"phases", phases},
                 {"intervals", intervals},
                 {"failed", failed},
                 {"each_second", SecondsJson(seconds)},
                 {"moved", run.moved},
                 {"events", run.events},
                 {"disks", run.disks},
                 {"nodes_joined_s", json::value_from(run.joins_s)},
                 {"problems", json::value_from(run.problems)}});
  report["summary"] = "Completed moves and splits: " + Field(MovesJson(run.moved, ""), "done") +
                      ". Failed requests: " + std::to_string(failed) + ".";
  if (const json::value capacity = CapacityJson(run); !capacity.is_null())
    report["capacity"] = capacity;
  report.emplace("headline", Headline(report));
  report.emplace("targets", RebalanceTargets(report));
  return report;
}

}  // namespace decree::cli
