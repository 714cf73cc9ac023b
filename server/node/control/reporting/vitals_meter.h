// Turns a node's counters into the latencies and the load that it reports. Call it once per report.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "rebalance/monitor/node_report.h"
#include "server/node/common/node_figures.h"

namespace decree::node {

class VitalsMeter {
 public:
  struct WorkerSample {
    Instant at;
    Duration delay{};              // from when the sample was due
    std::optional<Duration> busy;  // Executor::BusyTime
  };

  // `workers` has the same order in every call. Leaves `disks` empty.
  rebalance::NodeVitals Measure(const NodeFigures& figures,
                                const std::vector<WorkerSample>& workers, Instant now);

 private:
  // The median over the last few reports, so that one stall does not count.
  class Latency {
   public:
    // Takes totals since the start. None: there are too few recent samples.
    std::optional<Duration> Observe(std::uint64_t count, Duration total, Instant now);

   private:
    std::uint64_t count_ = 0;
    Duration total_{};
    std::deque<std::pair<Instant, Duration>> means_;
  };

  std::map<std::pair<rebalance::LatencyKind, std::size_t>, Latency> latencies_;  // by disk
  std::vector<WorkerSample> workers_;
  std::uint64_t samples_ = 0;
  Duration sample_delays_{};
};

}  // namespace decree::node
