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

std::vector<ClockAlarm> FindClockAlarms(const ClockReport& clocks);

}  // namespace decree::node
