// X25: which shards should split, and why one cannot. Pure: time comes in with the view.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "kv/base/time.h"
#include "rebalance/planner/planner.h"

namespace decree::rebalance {

struct SplitObstacle {
  std::string rule;  // as in RejectedMove
  Error error;       // kConflict if it passes by itself, else kImpossible
};

// What keeps the shard from splitting now. `during_sweep`: one compaction may serve several splits.
std::optional<SplitObstacle> FindSplitObstacle(const ClusterView& view, ShardId shard,
                                               bool during_sweep = false);

// A split that has a cause, but has not started.
struct PendingSplit {
  ShardId shard;
  std::optional<std::uint64_t> starts_in_s;  // none: `rule` prevents it
  std::string rule;
  std::string reason;  // a whole sentence
};

struct SplitAdvice {
  std::vector<StartSplit> start;
  std::vector<PendingSplit> pending;  // those of `start` too
  // These are about to become much cheaper to copy, so balancing leaves them for now.
  std::set<ShardId> shrinking;
  std::size_t planned_shards = 0;  // once the splits for the disks have ended; 0: none are coming
};

// Remembers since when each cause has held, so that a passing peak splits nothing. One object
// serves one placement leadership, and continues the waits that are in the placement state.
class SplitPlanner {
 public:
  // Call regularly. No split starts while the setting `split` is off.
  void Observe(const ClusterView& view);
  SplitAdvice Advise(const ClusterView& view) const;
  const SplitWaits& waits() const { return waits_; }

 private:
  SplitWaits waits_;
  std::optional<WallMs> first_observed_ms_;
  SplitWaits inherited_;  // whose cause this leader has not seen yet
};

}  // namespace decree::rebalance
