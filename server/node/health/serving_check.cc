#include "server/node/health/serving_check.h"

#include <algorithm>
#include <set>

#include "rebalance/monitor/quorum.h"

namespace decree::node {
namespace {

bool ReachesQuorum(const ShardEntry& group, const PeerMonitor& peers, Duration max_silence) {
  int reached_minus_silent = 0;
  for (const ReplicaPlace& place : group.replicas) {
    if (place.voter) reached_minus_silent += peers.SilenceOf(place.node) < max_silence ? 1 : -1;
  }
  return reached_minus_silent > 0;
}

}  // namespace

Status CheckServing(const ShardMap& map, const PeerMonitor& peers) {
  constexpr Duration kMaxSilence = 5s;
  for (const ShardId shard : map.Ids()) {
    if (ReachesQuorum(*map.Find(shard), peers, kMaxSilence)) return {};
  }
  return Error(Errc::kUnavailable, "this node has reached no shard's quorum for " +
                                       std::to_string(kMaxSilence / 1s) + " s");
}

std::string DescribeLostQuorums(const ShardMap& map, const PeerMonitor& peers) {
  constexpr Duration kMaxSilence = 2s;  // longer than an election
  if (map.placement.replicas.empty() || ReachesQuorum(map.placement, peers, kMaxSilence)) return {};
  std::vector<ShardId> groups = map.Ids();
  std::erase_if(groups,
                [&](ShardId shard) { return ReachesQuorum(*map.Find(shard), peers, kMaxSilence); });
  const char* const effect = groups.empty() ? "moves, repairs and administration have stopped"
                                            : "their reads and writes have stopped";
  groups.push_back(kPlacementShard);
  std::set<NodeId> silent;
  for (const ShardId group : groups) {
    for (const ReplicaPlace& place : map.Find(group)->replicas) {
      if (place.voter && peers.SilenceOf(place.node) >= kMaxSilence) silent.insert(place.node);
    }
  }
  return "this node reaches no quorum of " + rebalance::NameGroups(groups) + ", so " + effect +
         "; bring back " + rebalance::NameNodes(silent);
}

}  // namespace decree::node
