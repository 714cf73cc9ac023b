// X25: which shards should split, and why one cannot. Pure: time comes in with the view.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "kv/base/time.h"
#include "rebalance/planner/planner.h"

namespace decree::rebalance {

struct SplitObstacle {
  std::string rule;  // as in RejectedMove
  Error error;       // kConflict if it passes by itself, else kImpossible
};

// What keeps the shard from splitting now. `force`: although old clients were seen (X24).
std::optional<SplitObstacle> FindSplitObstacle(const ClusterView& view, ShardId shard, bool force);

struct SplitAdvice {
  std::vector<StartSplit> start;
  std::vector<RejectedMove> rejected;
};

// Remembers since when each cause has held, so that a passing peak splits nothing.
class SplitPlanner {
 public:
  enum class Cause : std::uint8_t { kSize, kNodes, kLoad };

  // Call regularly. Nothing is advised while the setting `split` is off.
  void Observe(const ClusterView& view, Instant now);
  SplitAdvice Advise(const ClusterView& view, Instant now) const;

 private:
  std::map<std::pair<ShardId, Cause>, Instant> since_;
};

}  // namespace decree::rebalance
