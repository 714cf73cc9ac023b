// Turns the sampled clocks into the alarms of `decree status`.
#pragma once

#include <string>
#include <vector>

#include "server/node/clock/clock_monitor.h"

namespace decree::node {

struct ClockAlarm {
  NodeId node;  // 0: the whole cluster
  std::string reason;
};

// `unstored_time` is the replicated time of a cluster that cannot store a clock offset, else 0.
std::vector<ClockAlarm> FindClockAlarms(const ClockReport& clocks, WallMs unstored_time);

}  // namespace decree::node
