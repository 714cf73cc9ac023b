// Finds what will soon fail on this node, for its log and for the alarms of `decree status`.
// Control executor only.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "rebalance/monitor/node_report.h"
#include "server/node/control/state/control_context.h"

namespace decree::node {

class EarlyWarnings {
 public:
  // Returns the present warnings, and logs each at most once an hour.
  std::vector<rebalance::NodeWarning> Check(ControlContext& node);

 private:
  std::map<std::string, Instant> next_log_;  // by kind and limit
};

}  // namespace decree::node
