// The one definition of what rebalancing costs, and the targets that reports are judged by.
#pragma once

#include <vector>

#include "bench/cluster/load/interval.h"
#include "client/cli/output.h"

namespace decree::cli {

// The `met_text` of a target that does not apply to the run. Its `met` is null.
inline constexpr char kFixedRate[] = "not judged at a fixed rate";

// The ratios `throughput`, `worst_second` and `p99` of a phase to the mean of the calm intervals
// beside it, without their stalls. If the phase is too short, `not_judged` says so instead of
// `throughput` and `p99`. If the calm intervals disagree on one of these, `noise` has the factor.
json::object CompareWithCalm(const Interval& phase, const std::vector<const Interval*>& calm,
                             const std::vector<Interval>& seconds);
// For each figure of a phase that has a target: {"min": limit} or {"max": limit}.
json::object PhaseLimits(bool closed_loop);
// The interval of a report whose `to_calm` has the worst value of a figure; null if none has one.
json::value WorstPhase(const json::value& report, const std::string& figure);

// Each element has `target`, `target_text`, `wanted`, `reached` and `met`. Scripts select them by
// `target`, which therefore never changes. What was not measured is not met.
// For people, there are `wanted_text`, `reached_text` and `met_text`.
json::array RebalanceTargets(const json::value& report);
json::array MoveTargets(const json::value& report);

}  // namespace decree::cli
