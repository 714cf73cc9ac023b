#include "rebalance/scheduler/move_spacing.h"

#include <algorithm>

#include "kv/base/check.h"

namespace decree::rebalance {

Instant MoveSpacing::Reserve(Instant now, NodeId source, NodeId target, Duration max_wait) {
  DECREE_CHECK(max_wait >= Duration::zero());
  std::erase_if(next_start_, [now](const auto& next) { return next.second <= now; });
  Instant start = now;
  for (const NodeId node : {source, target}) {
    if (const auto next = next_start_.find(node); next != next_start_.end()) {
      start = std::max(start, next->second);
    }
  }
  start = std::min(start, now + max_wait);
  for (const NodeId node : {source, target}) {
    if (node) next_start_[node] = start + kInterval;
  }
  return start;
}

}  // namespace decree::rebalance
