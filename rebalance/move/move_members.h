// Which members a Seal names: pure arithmetic over the present configuration.
#pragma once

#include <set>
#include <vector>

#include "rebalance/move/move.h"

namespace decree::rebalance {

// How many of so many replicas vote: the largest odd number of them.
inline std::size_t VotesOf(std::size_t replicas) {
  return replicas % 2 == 0 && replicas > 0 ? replicas - 1 : replicas;
}

struct NextMembers {
  std::vector<consensus::Member> voters;    // sorted by id; an odd number
  std::vector<consensus::Member> learners;  // sorted by id
};

struct MemberFacts {
  std::set<ReplicaId> caught_up;  // learners that may get a vote
  std::set<ReplicaId> dead;       // voters that stay as learners
  ReplicaId leader;               // keeps its vote before others do
  std::uint32_t wanted = 3;       // copies
  NodeZones zones = {};
  std::set<NodeId> maintained = {};  // nodes under maintenance
  std::set<NodeId> all_shards = {};  // nodes that want a voter of every shard
  std::set<NodeId> minority = {};    // see MinorityNodes
};

// The nodes that together must hold only a minority of a group's voters, because they come and go
// with an application: the ephemeral ones and those with all_shards. If the others are too few for
// a quorum, it is only the ephemeral ones, and if the rest is still too few, none. A sole voter
// survives no loss anyway, so all_shards gets it.
std::set<NodeId> MinorityNodes(const PlacementState& state, const std::set<NodeId>& all_shards,
                               std::size_t replicas);

// The members after `move`: its source is gone; voters stay voters; the target, then the other
// learners caught up, get votes until the number wanted is reached, or the largest odd one below
// it. Only a move that sheds a copy leaves fewer voters than there were. Then a learner takes a
// voter's vote wherever that spreads the voters better over the zones, or no worse if its node
// wants all shards; or if the minority has too many votes; or if the only voter is under
// maintenance.
NextMembers MembersAfter(const MoveRecord& move, const consensus::Config& config,
                         const MemberFacts& facts);

// The most of these members that one zone holds.
std::size_t LargestZone(const std::vector<consensus::Member>& members, const NodeZones& zones);

}  // namespace decree::rebalance
