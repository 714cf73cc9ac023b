// Where a shard's leader should be, apart from load: on a healthy node, and there in
// `leader_zones` or else near a quorum.
#pragma once

#include <string>

#include "rebalance/planner/model.h"

namespace decree::rebalance {

// A leader leaves a node that is kAvoided, and is sent only to one that is kPreferred. The band in
// between keeps it from going back and forth when round trips vary.
enum class LeaderFit : std::uint8_t { kPreferred, kTolerated, kAvoided };

struct LeaderRating {
  LeaderFit fit = LeaderFit::kPreferred;
  bool by_zone = false;                // `leader_zones` decided
  const NodeHealth* health = nullptr;  // set if that decided
  bool by_links = false;               // more nodes reach another voter
  // Otherwise: the round trip to the nearest quorum, from this node and from the best voter.
  Duration round_trip{};
  Duration best_round_trip{};
};

// The node need not hold a replica of the shard.
LeaderRating RateLeader(const PlanModel& model, const ShardModel& shard, NodeId node);
inline bool IsPreferredLeader(const PlanModel& model, const ShardModel& shard,
                              const NodeModel& node) {
  return RateLeader(model, shard, node.id).fit == LeaderFit::kPreferred;
}
std::string WhyAvoided(NodeId node, const LeaderRating& rating);

}  // namespace decree::rebalance
