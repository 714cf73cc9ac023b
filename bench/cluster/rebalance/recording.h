// What one run of `decree bench rebalance` has recorded, and the report that is made of it.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "bench/cluster/load/interval.h"
#include "bench/cluster/results/rebalance_report.h"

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

  report::RebalanceRun report;  // the fields that need no analysis
  std::optional<Interval> peak;
  Timeline timeline;
  std::vector<report::MoveSpan> moved;
  std::vector<report::NodeEvent> events;
  std::vector<report::DisksAfter> disks;
  std::vector<double> joins_s;  // since the beginning of add_node
  std::vector<std::string> problems;
  std::vector<CalmSample> calms;
  std::optional<double> join_s;  // if the throughput is compared across that time
};

// Names the seconds of an observed run after the moves that ran in them.
void LabelObservedPhases(Recording& run);
report::Rebalance RebalanceReport(const Recording& run, const Recording* control = nullptr);

}  // namespace decree::cli
