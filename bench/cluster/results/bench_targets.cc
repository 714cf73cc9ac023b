#include "bench/cluster/results/bench_targets.h"

#include <algorithm>
#include <optional>

#include "bench/cluster/results/bench_figures.h"
#include "bench/cluster/results/calm.h"
#include "client/cli/bench_machine.h"

namespace decree::cli {
namespace {

constexpr double kMinJudgedSeconds = 2;
constexpr std::uint64_t kMinJudgedRequests = 100;  // fewer have no p99

constexpr CostFigure kWorstSecondCost{"worst second", &report::Cost::worst_second,
                                      &report::Noise::throughput, true};
constexpr CostFigure kPauseCost{"pause", &report::Cost::pause_ms, nullptr, false};

using Targets = std::vector<report::Target>;

Limit AtLeast(double limit) { return {.min = limit}; }
Limit AtMost(double limit) { return {.max = limit}; }

// `noise`: the factor by which `reached` may be wrong, or 0. A larger miss is still a miss.
report::Target Compare(const std::string& name, const std::string& label,
                       std::optional<double> reached, const Limit& limit, double noise = 0) {
  const bool minimum = limit.min.has_value();
  const double bound = limit.min.value_or(limit.max.value_or(0));
  const std::string wanted = (minimum ? ">= " : "<= ") + Digits(bound);
  const bool count = bound == 0;
  report::Target target{.target = name,
                        .target_text = label,
                        .wanted = wanted,
                        .wanted_text = count ? "0" : wanted,
                        .reached = reached,
                        .reached_text = Digits(reached, count ? 0 : 2)};
  if (reached && count) target.reached = static_cast<std::uint64_t>(*reached);
  if (!reached) {
    target.met_text = "not measured";
  } else if (noise > 0 && (minimum ? *reached * noise >= bound : *reached / noise <= bound)) {
    target.met_text = "too noisy to judge";
  } else {
    const bool met = minimum ? *reached >= bound : *reached <= bound;
    target.met = met;
    target.met_text = met ? "yes" : "no";
  }
  return target;
}

// More CPU time must not lower the throughput.
void AddCapacityTarget(const report::RebalanceRun& run, Targets& targets) {
  if (!run.capacity || run.capacity->ideal.value_or(0) <= 1 || !run.settings.closed_loop) return;
  const std::string name = "throughput after the join / before";
  const double noise = run.capacity->not_judged ? kMaxRateNoise : 0;
  targets.push_back(Compare(name, name, run.capacity->ratio, AtLeast(1), noise));
}

void AddCorrectnessTargets(const report::RebalanceRun& run, Targets& targets) {
  const auto violations =
      run.history.transform([](const report::History& one) { return one.violations; });
  targets.push_back(Compare("operations that break the order", "linearizability violations",
                            violations, AtMost(0)));
  if (!run.digests) return;
  targets.push_back(Compare("shards with unequal replicas", "shards whose replicas differ",
                            run.digests->unequal, AtMost(0)));
}

report::Target FailureTarget(std::uint64_t failed) {
  return Compare("failed requests, unknown outcomes too",
                 "failed requests, including unknown outcomes", failed, AtMost(0));
}

// A control has no target for its speed.
Targets PairedTargets(const report::Rebalance& run) {
  Targets targets;
  const auto add = [&](const char* name, std::optional<double> reached, const Limit& limit) {
    targets.push_back(Compare(name, name, reached, limit));
  };
  std::optional<double> throughput, capacity;
  if (run.paired) throughput = run.paired->throughput.ratio;
  if (run.paired && run.paired->capacity) capacity = run.paired->capacity->ratio;
  if (run.settings.moves > 0)
    add("throughput with moves / calm", throughput, PhaseLimits(/*closed_loop=*/true).throughput);
  if (run.settings.grow > 0) add("throughput after the join / control", capacity, AtLeast(1));
  targets.push_back(FailureTarget(run.failed));
  if (run.control_run)
    add("failed requests of the control cluster", run.control_run->failed, AtMost(0));
  AddCorrectnessTargets(run, targets);
  return targets;
}

}  // namespace

// In a closed loop, latency mirrors the throughput and says nothing more.
CostLimits PhaseLimits(bool closed_loop) {
  if (closed_loop) return {.throughput = AtLeast(0.85), .worst_second = AtLeast(0.65)};
  return {.throughput = AtLeast(0.97),
          .worst_second = AtLeast(0.65),
          .p99 = AtMost(1.3),
          .pause_ms = AtMost(20)};
}

report::Cost CompareWithCalm(const Interval& phase, const std::vector<const Interval*>& calm,
                             const std::vector<Interval>& seconds) {
  double rate = 0;
  double p99_ms = 0;
  std::uint64_t requests = 0;
  std::vector<CalmFigures> sides;
  for (const Interval* side : calm) {
    sides.push_back(WithoutStalls(*side, seconds));
    rate += sides.back().rate / static_cast<double>(calm.size());
    p99_ms += sides.back().p99_ms / static_cast<double>(calm.size());
    requests += side->completed;
  }
  if (requests == 0) return {.not_judged = "no calm interval beside it"};
  report::Noise noise;
  if (const double factor = Disagreement(sides.front().rate, sides.back().rate);
      factor > kMaxRateNoise)
    noise.throughput = factor;
  const auto [low_ms, high_ms] = std::minmax(sides.front().p99_ms, sides.back().p99_ms);
  if (low_ms > 0 && high_ms > kMaxP99Noise * low_ms) {
    noise.p99 = high_ms / low_ms;
    p99_ms = low_ms;  // A disturbance only ever raises it.
  }
  report::Cost ratios{.calm_ops_per_s = rate, .calm_p99_ms = p99_ms};
  // This also covers a short phase, so that no stall goes unjudged.
  std::optional<double> worst;
  for (const Interval& second : seconds) {
    if (second.to_s > phase.from_s && second.from_s < phase.to_s)
      worst = std::min(second.rate(), worst.value_or(second.rate()));
  }
  if (worst && rate >= kMinJudgedRate) ratios.worst_second = *worst / rate;
  if (phase.seconds() < kMinJudgedSeconds || requests < kMinJudgedRequests ||
      rate * phase.seconds() < kMinJudgedRequests) {
    ratios.not_judged = "too short to judge";
    return ratios;
  }
  if (noise.throughput || noise.p99) ratios.noise = noise;
  ratios.throughput = phase.rate() / rate;
  ratios.p99 = Share(Ms(phase.Latency().Percentile(99)), p99_ms);
  return ratios;
}

std::optional<PhaseCost> WorstPhase(const report::RebalanceRun& run, const CostFigure& figure) {
  std::optional<PhaseCost> worst;
  for (const report::Phase& phase : run.intervals) {
    if (!phase.to_calm) continue;
    const std::optional<double> value = (*phase.to_calm).*figure.value;
    if (value &&
        (!worst || (figure.lower_is_worse ? *value < worst->value : *value > worst->value)))
      worst = PhaseCost{phase.phase, *value, figure.NoiseIn(*phase.to_calm)};
  }
  return worst;
}

Targets RebalanceTargets(const report::Rebalance& run) {
  const report::RebalanceSettings& settings = run.settings;
  if (settings.paired) return PairedTargets(run);
  const CostLimits limits = PhaseLimits(settings.closed_loop);
  Targets targets;
  const auto add_worst = [&](const std::string& name, const std::string& label,
                             const CostFigure& figure, const std::optional<Limit>& limit) {
    if (!limit) return;
    const std::optional<PhaseCost> worst = WorstPhase(run, figure);
    targets.push_back(worst ? Compare(name, label + " (" + worst->phase + ")", worst->value, *limit,
                                      worst->noise.value_or(0))
                            : Compare(name, label, std::nullopt, *limit));
  };
  // Three nodes hold every shard, so another joins before the manual moves.
  const bool joins_first = settings.nodes == 3 && settings.grow > 0;
  const std::string of = joins_first ? ", of the control run" : ", of before";
  add_worst("throughput while shards move" + of, "lowest throughput / calm", kThroughputCost,
            limits.throughput);
  // Keeping up with a fixed rate says nothing about the capacity that moves take.
  if (report::Target& target = targets.back(); !settings.closed_loop && target.met == true) {
    target.met.reset();
    target.met_text = kFixedRate;
  }
  add_worst("p99 while shards move" + of, "highest p99 / calm", kP99Cost, limits.p99);
  targets.push_back(FailureTarget(run.failed));
  add_worst("median pause of a switch, ms", "highest median write pause, ms", kPauseCost,
            limits.pause_ms);
  // A balancer that is left to itself follows the load, and does not aim at equal counts.
  if (settings.grow > 0 && !settings.balancer_on) {
    targets.push_back(Compare("replicas from the mean after filling",
                              "max deviation from mean replicas per node",
                              run.filling.furthest_from_mean, AtMost(1)));
    targets.push_back(Compare("bytes moved to fill, of the least",
                              "bytes moved to new nodes / minimum", run.filling.bytes_of_least,
                              AtMost(1.1)));
  }
  AddCorrectnessTargets(run, targets);
  if (WorstPhase(run, kWorstSecondCost))
    add_worst("worst second", "worst second / calm", kWorstSecondCost, limits.worst_second);
  AddCapacityTarget(run, targets);
  return targets;
}

Targets MoveTargets(const report::Move& run) {
  return {Compare("speed up to catch_up, of cp and sync", "speed until catch_up / cp and sync",
                  run.up_to_catch_up.of_copy, AtLeast(0.6)),
          Compare("speed with verify, of cp and sync", "speed including verify / cp and sync",
                  run.verified.of_copy, AtLeast(0.3))};
}

}  // namespace decree::cli
