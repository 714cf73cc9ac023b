// The one definition of what rebalancing costs, and the targets that reports are judged by.
#pragma once

#include <vector>

#include "bench/cluster/load/interval.h"
#include "bench/cluster/results/move_report.h"
#include "bench/cluster/results/rebalance_report.h"

namespace decree::cli {

// The `met_text` of a target that does not apply to the run.
inline constexpr char kFixedRate[] = "not judged at a fixed rate";

// It has one of the two.
struct Limit {
  Omittable<double> min;
  Omittable<double> max;
};
BOOST_DESCRIBE_STRUCT(Limit, (), (min, max))

struct CostLimits {
  Limit throughput;
  Limit worst_second;
  Omittable<Limit> p99;
  Omittable<Limit> pause_ms;
};
BOOST_DESCRIBE_STRUCT(CostLimits, (), (throughput, worst_second, p99, pause_ms))

// One of the figures of a report::Cost.
struct CostFigure {
  const char* name;
  Omittable<double> report::Cost::* value;
  Omittable<double> report::Noise::* noise;  // null if the calm intervals play no part
  bool lower_is_worse;

  std::optional<double> NoiseIn(const report::Cost& cost) const {
    return cost.noise && noise != nullptr ? (*cost.noise).*noise : std::nullopt;
  }
};
inline constexpr CostFigure kThroughputCost{"throughput", &report::Cost::throughput,
                                            &report::Noise::throughput, true};
inline constexpr CostFigure kP99Cost{"p99", &report::Cost::p99, &report::Noise::p99, false};

// Compares a phase with the mean of the calm intervals beside it, without their stalls.
report::Cost CompareWithCalm(const Interval& phase, const std::vector<const Interval*>& calm,
                             const std::vector<Interval>& seconds);
CostLimits PhaseLimits(bool closed_loop);

struct PhaseCost {
  std::string phase;
  double value = 0;
  std::optional<double> noise;
};
// The interval with the worst value of a figure, if any has one.
std::optional<PhaseCost> WorstPhase(const report::RebalanceRun& run, const CostFigure& figure);

std::vector<report::Target> RebalanceTargets(const report::Rebalance& run);
std::vector<report::Target> MoveTargets(const report::Move& run);

}  // namespace decree::cli
