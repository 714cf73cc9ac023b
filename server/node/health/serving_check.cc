#include "server/node/health/serving_check.h"

namespace decree::node {

Status CheckServing(const ShardMap& map, const PeerMonitor& peers) {
  constexpr Duration kMaxSilence = 5s;
  for (const ShardId shard : map.Ids()) {
    int reached_minus_silent = 0;
    for (const ReplicaPlace& place : map.Find(shard)->replicas) {
      if (place.voter) reached_minus_silent += peers.SilenceOf(place.node) < kMaxSilence ? 1 : -1;
    }
    if (reached_minus_silent > 0) return {};
  }
  return Error(Errc::kUnavailable, "this node has reached no shard's quorum for " +
                                       std::to_string(kMaxSilence / 1s) + " s");
}

}  // namespace decree::node
