#include "server/node/clock/clock_alarms.h"

#include <cstdlib>

namespace decree::node {
namespace {

std::string DescribeSkew(std::int64_t skew_ms) {
  const std::int64_t seconds = (std::abs(skew_ms) + 500) / 1000;
  return std::to_string(seconds) + (skew_ms > 0 ? " s ahead of" : " s behind");
}

}  // namespace

std::vector<ClockAlarm> FindClockAlarms(const ClockReport& clocks, WallMs unstored_time) {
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
  const std::int64_t offset_ms = static_cast<std::int64_t>(unstored_time) - cluster.latest;
  if (unstored_time != 0 && std::abs(offset_ms) >= 2 * kClockToleranceMs) {
    alarms.push_back({{},
                      "replicated time is " + DescribeSkew(offset_ms) +
                          " the clocks, and a restart can change TTLs; run `decree upgrade "
                          "finalize` to store the clock offset"});
  }
  return alarms;
}

}  // namespace decree::node
