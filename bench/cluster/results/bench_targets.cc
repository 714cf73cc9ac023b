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

json::object AtLeast(double limit) { return {{"min", limit}}; }
json::object AtMost(double limit) { return {{"max", limit}}; }

// `noise`: the factor by which `reached` may be wrong, or 0. A larger miss is still a miss.
json::object Compare(const std::string& name, const std::string& label, const json::value& reached,
                     const json::value& limit, double noise = 0) {
  const bool minimum = limit.as_object().contains("min");
  const double bound = Number(limit, minimum ? "min" : "max");
  const double value = reached.is_null() ? 0 : reached.to_number<double>();
  const bool met = !reached.is_null() && (minimum ? value >= bound : value <= bound);
  const bool noisy = noise > 0 && (minimum ? value * noise >= bound : value / noise <= bound);
  const char* const verdict = noisy ? "too noisy to judge" : met ? "yes" : "no";
  const std::string wanted = (minimum ? ">= " : "<= ") + Digits(bound);
  const bool count = bound == 0;
  return {{"target", name},
          {"target_text", label},
          {"wanted", wanted},
          {"wanted_text", count ? "0" : wanted},
          {"reached", reached},
          {"reached_text", reached.is_null() ? "-" : Digits(value, count ? 0 : 2)},
          {"met", noisy || reached.is_null() ? json::value() : json::value(met)},
          {"met_text", reached.is_null() ? "not measured" : verdict}};
}

// More CPU time must not lower the throughput.
void AddCapacityTarget(const json::value& report, json::array& targets) {
  const json::value& capacity = At(report, "capacity");
  if (Number(capacity, "ideal") <= 1 || Lookup(report, "/settings/closed_loop") != true) return;
  const std::string name = "throughput after the join / before";
  const double noise = At(capacity, "not_judged").is_null() ? 0 : kMaxRateNoise;
  targets.push_back(Compare(name, name, At(capacity, "ratio"), AtLeast(1), noise));
}

void AddCorrectnessTargets(const json::value& report, json::array& targets) {
  targets.push_back(Compare("operations that break the order", "linearizability violations",
                            Lookup(report, "/history/violations"), AtMost(0)));
  if (At(report, "digests").is_null()) return;
  targets.push_back(Compare("shards with unequal replicas", "shards whose replicas differ",
                            Lookup(report, "/digests/unequal"), AtMost(0)));
}

json::object FailureTarget(const json::value& failed) {
  return Compare("failed requests, unknown outcomes too",
                 "failed requests, including unknown outcomes", failed, AtMost(0));
}

// A control has no target for its speed.
json::array PairedTargets(const json::value& report) {
  json::array targets;
  const auto add = [&](const char* name, const char* pointer, const json::value& limit) {
    targets.push_back(Compare(name, name, Lookup(report, pointer), limit));
  };
  const json::value& settings = At(report, "settings");
  if (Number(settings, "moves") > 0) {
    add("throughput with moves / calm", "/paired/throughput/ratio",
        PhaseLimits(/*closed_loop=*/true).at("throughput"));
  }
  if (Number(settings, "grow") > 0)
    add("throughput after the join / control", "/paired/capacity/ratio", AtLeast(1));
  targets.push_back(FailureTarget(At(report, "failed")));
  if (!At(report, "control_run").is_null())
    add("failed requests of the control cluster", "/control_run/failed", AtMost(0));
  AddCorrectnessTargets(report, targets);
  return targets;
}

}  // namespace

// In a closed loop, latency mirrors the throughput and says nothing more.
json::object PhaseLimits(bool closed_loop) {
  if (closed_loop) return {{"throughput", AtLeast(0.85)}, {"worst_second", AtLeast(0.65)}};
  return {{"throughput", AtLeast(0.97)},
          {"worst_second", AtLeast(0.65)},
          {"p99", AtMost(1.3)},
          {"pause_ms", AtMost(20)}};
}

json::object CompareWithCalm(const Interval& phase, const std::vector<const Interval*>& calm,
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
  if (requests == 0) return {{"not_judged", "no calm interval beside it"}};
  json::object noise;
  if (const double factor = Disagreement(sides.front().rate, sides.back().rate);
      factor > kMaxRateNoise)
    noise["throughput"] = factor;
  const auto [low_ms, high_ms] = std::minmax(sides.front().p99_ms, sides.back().p99_ms);
  if (low_ms > 0 && high_ms > kMaxP99Noise * low_ms) {
    noise["p99"] = high_ms / low_ms;
    p99_ms = low_ms;  // A disturbance only ever raises it.
  }
  json::object ratios{{"calm_ops_per_s", rate}, {"calm_p99_ms", p99_ms}};
  // This also covers a short phase, so that no stall goes unjudged.
  std::optional<double> worst;
  for (const Interval& second : seconds) {
    if (second.to_s > phase.from_s && second.from_s < phase.to_s)
      worst = std::min(second.rate(), worst.value_or(second.rate()));
  }
  if (worst && rate >= kMinJudgedRate) ratios["worst_second"] = *worst / rate;
  if (phase.seconds() < kMinJudgedSeconds || requests < kMinJudgedRequests ||
      rate * phase.seconds() < kMinJudgedRequests) {
    ratios["not_judged"] = "too short to judge";
    return ratios;
  }
  if (!noise.empty()) ratios["noise"] = noise;
  ratios["throughput"] = phase.rate() / rate;
  ratios["p99"] = Share(Ms(phase.Latency().Percentile(99)), p99_ms);
  return ratios;
}

json::value WorstPhase(const json::value& report, const std::string& figure) {
  const double sign = PhaseLimits(false).at(figure).as_object().contains("min") ? -1 : 1;
  const auto cost = [&](const json::value& one) {
    return sign * Number(At(one, "to_calm"), figure);
  };
  json::value worst;
  for (const json::value& phase : List(report, "intervals")) {
    if (Lookup(phase, "/to_calm/" + figure).is_null()) continue;
    if (worst.is_null() || cost(phase) > cost(worst)) worst = phase;
  }
  return worst;
}

json::array RebalanceTargets(const json::value& report) {
  if (Lookup(report, "/settings/paired") == true) return PairedTargets(report);
  const bool closed_loop = Lookup(report, "/settings/closed_loop") == true;
  const json::object limits = PhaseLimits(closed_loop);
  // Three nodes hold every shard, so another joins before the manual moves.
  const bool joins_first =
      Lookup(report, "/settings/nodes") == 3 && Lookup(report, "/settings/grow") != 0;
  json::array targets;
  const auto add_worst = [&](const std::string& name, std::string label,
                             const std::string& figure) {
    const json::value worst = WorstPhase(report, figure);
    if (!worst.is_null()) label += " (" + Field(worst, "phase") + ")";
    const json::value reached = Lookup(worst, "/to_calm/" + figure);
    const double noise =
        Number(Lookup(worst, "/to_calm/noise"), figure == "worst_second" ? "throughput" : figure);
    if (limits.contains(figure))
      targets.push_back(Compare(name, label, reached, limits.at(figure), noise));
  };
  const auto add = [&](const char* name, const char* label, const char* pointer, double limit) {
    targets.push_back(Compare(name, label, Lookup(report, pointer), AtMost(limit)));
  };
  const std::string of = joins_first ? ", of the control run" : ", of before";
  add_worst("throughput while shards move" + of, "lowest throughput / calm", "throughput");
  // Keeping up with a fixed rate says nothing about the capacity that moves take.
  if (json::value& target = targets.back(); !closed_loop && target.at("met") == true) {
    target.at("met") = nullptr;
    target.at("met_text") = kFixedRate;
  }
  add_worst("p99 while shards move" + of, "highest p99 / calm", "p99");
  targets.push_back(FailureTarget(At(report, "failed")));
  add_worst("median pause of a switch, ms", "highest median write pause, ms", "pause_ms");
  // A balancer that is left to itself follows the load, and does not aim at equal counts.
  if (Lookup(report, "/settings/grow") != 0 && Lookup(report, "/settings/balancer_on") != true) {
    add("replicas from the mean after filling", "max deviation from mean replicas per node",
        "/filling/furthest_from_mean", 1);
    add("bytes moved to fill, of the least", "bytes moved to new nodes / minimum",
        "/filling/bytes_of_least", 1.1);
  }
  AddCorrectnessTargets(report, targets);
  if (!WorstPhase(report, "worst_second").is_null())
    add_worst("worst second", "worst second / calm", "worst_second");
  AddCapacityTarget(report, targets);
  return targets;
}

json::array MoveTargets(const json::value& report) {
  return {Compare("speed up to catch_up, of cp and sync", "speed until catch_up / cp and sync",
                  Lookup(report, "/up_to_catch_up/of_copy"), AtLeast(0.6)),
          Compare("speed with verify, of cp and sync", "speed including verify / cp and sync",
                  Lookup(report, "/verified/of_copy"), AtLeast(0.3))};
}

}  // namespace decree::cli
