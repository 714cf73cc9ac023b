// Spaces the starts of moves on nodes that serve requests. However small its shard, a move costs
// dozens of syncs and milliseconds of CPU time, so the byte rate alone lets them come in a burst.
#pragma once

#include <map>

#include "kv/base/ids.h"
#include "kv/base/time.h"

namespace decree::rebalance {

class MoveSpacing {
 public:
  static constexpr Duration kInterval = 64ms;

  // When a move between these nodes may start: at most `max_wait` from now. Either may be none.
  Instant Reserve(Instant now, NodeId source, NodeId target, Duration max_wait);

 private:
  std::map<NodeId, Instant> next_start_;
};

}  // namespace decree::rebalance
