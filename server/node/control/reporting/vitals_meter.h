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
  // At the time of the read latency that Measure has last returned, on that disk.
  std::uint64_t disk_reads_per_s() const { return disk_reads_per_s_; }

 private:
  // The median over the last few reports, so that one stall does not count.
  class Latency {
   public:
    struct Mean {
      Instant at;
      Duration latency;
      std::uint64_t per_s = 0;
    };
    // Takes totals since the start. None: there are too few recent samples.
    std::optional<Mean> Observe(std::uint64_t count, Duration total, Instant now);

   private:
    std::uint64_t count_ = 0;
    Duration total_{};
    Instant observed_at_;
    std::deque<Mean> means_;
  };

  std::map<std::pair<rebalance::LatencyKind, std::size_t>, Latency> latencies_;  // by disk
  std::vector<WorkerSample> workers_;
  std::uint64_t samples_ = 0;
  std::uint64_t disk_reads_per_s_ = 0;
  Duration sample_delays_{};
};

}  // namespace decree::node
