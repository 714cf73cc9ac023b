#include "server/node/clock/clock_alarms.h"

#include <cstdlib>

namespace decree::node {
namespace {

std::string DescribeSkew(std::int64_t skew_ms) {
  const std::int64_t seconds = (std::abs(skew_ms) + 500) / 1000;
  return std::to_string(seconds) + (skew_ms > 0 ? " s ahead of" : " s behind");
}

}  // namespace

std::vector<ClockAlarm> FindClockAlarms(const ClockReport& clocks) {
  std::vector<ClockAlarm> alarms;
  const ClockReading& cluster = clocks.cluster;
  if (!cluster.from_majority) return alarms;
  if (!cluster.agreed()) {
    const std::int64_t seconds = (cluster.latest - cluster.earliest + 500) / 1000;
    return {{{},
             "the clocks of the nodes differ by " + std::to_string(seconds) +
                 " s and no majority agrees; synchronize them"}};
  }
  for (const auto& [node, skew_ms] : clocks.skew_ms) {
    if (std::abs(skew_ms) < kClockToleranceMs) continue;
    alarms.push_back({node, "the clock of node " + ToString(node) + " is " + DescribeSkew(skew_ms) +
                                " the majority; synchronize it"});
  }
  return alarms;
}

}  // namespace decree::node
