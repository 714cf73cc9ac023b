// What one run of `decree bench rebalance` has recorded, and the report that is made of it.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "bench/cluster/load/interval.h"
#include "client/cli/output.h"

namespace decree::cli {

// What is known about a calm interval besides its requests.
struct CalmSample {
  double at_s = 0;                 // a time within it
  bool steady = true;              // false: the wait for a steady rate before it was given up
  std::vector<double> node_cores;  // CPU time per second, of each local node
  double load_cores = 0;
};

struct Recording {
  // An exception becomes one of the problems, so that a run that fails still has a report.
  void Attempt(const std::function<void()>& step);

  json::object report;  // the fields that need no analysis
  std::optional<Interval> peak;
  Timeline timeline;
  json::array moved;   // MoveSpanJson records, each with its `phase`
  json::array events;  // `at_s`, `node`, and its new `state` or "joined"
  json::array disks;
  std::vector<double> joins_s;  // since the beginning of add_node
  std::vector<std::string> problems;
  std::vector<CalmSample> calms;
  std::optional<double> join_s;  // if the throughput is compared across that time
};

// Names the seconds of an observed run after the moves that ran in them.
void LabelObservedPhases(Recording& run);
// `control`: the report of the control run, or null.
json::object RebalanceReport(const Recording& run, const json::value& control);

}  // namespace decree::cli
