// Steady estimates of each shard's size on disk and request rate. Files grow and shrink with every
// flush and compaction, and the planner would chase that. These figures change only when the shard
// does.
#pragma once

#include <map>
#include <span>

#include "rebalance/monitor/cluster_view.h"
#include "rebalance/monitor/hysteresis.h"

namespace decree::rebalance {

class ShardEstimates {
 public:
  // Completes `load`, whose other fields are set, from the reports of the shard's up-to-date
  // voters.
  void Estimate(ShardId shard, std::span<const ReplicaReport* const> voters, ShardLoad& load) const;
  // After all of those calls. A shard that could not be measured is taken to be like the others.
  static void FillGaps(ClusterView& view);
  // Keeps the view's estimates as the base of the next ones.
  void Remember(const ClusterView& view, Duration elapsed, Instant now);

 private:
  struct Shard {
    SteadyAverage ops;
    SteadyAverage led;
    SteadyAverage writes;
    std::uint64_t disk_bytes = 0;
    std::optional<double> compression;
  };

  std::map<ShardId, Shard> shards_;
  double mean_compression_ = 1;  // for shards that have not been measured
};

}  // namespace decree::rebalance
