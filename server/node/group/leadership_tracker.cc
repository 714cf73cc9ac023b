#include "server/node/group/leadership_tracker.h"

#include <utility>

#include "kv/base/check.h"

namespace decree::node {

// A new promise means that a candidate passed PreVote or was told to take over, and a new epoch
// starts with an election. A replica that merely lost its leader may be cut off, and holds nothing.
// Neither does the placement group, whose proposals belong to one leadership.
bool LeadershipTracker::FollowElection() {
  if (promised_ != replica_.promised() || epoch_ != replica_.config().epoch) {
    promised_ = replica_.promised();
    epoch_ = replica_.config().epoch;
    if (!awaits_leader_) wait_ends_ = context_.Now() + MaxElectionWait(context_.config().consensus);
  }
  const bool awaits = !replica_.leader() && context_.Now() < wait_ends_ &&
                      replica_.config().IsVoter(context_.key().replica) &&
                      context_.key().shard != kPlacementShard;
  return std::exchange(awaits_leader_, awaits) && !awaits;
}

void LeadershipTracker::Update(bool leads) {
  const bool serves = leads && replica_.ReadyLeader();
  if (serves && !serves_since_) serves_since_ = context_.Now();
  if (!serves) serves_since_.reset();
  leads_ = leads;
}

std::uint64_t LeadershipTracker::ServingMs() const {
  if (!serves_since_) return 0;
  DECREE_CHECK(leads_);
  return 1 + static_cast<std::uint64_t>((context_.Now() - *serves_since_) / milliseconds(1));
}

// Counting attempts keeps a peer that never takes over from being picked every time.
ReplicaId LeadershipTracker::PickSuccessor() {
  const Duration timeout = context_.config().consensus.election_min;
  std::optional<std::pair<int, Slot>> best;  // fewer times asked, then a higher slot
  ReplicaId target;
  for (const consensus::Member& voter : replica_.config().voters) {
    const auto heard = replica_.HeardAt(voter.id);
    if (voter.id == context_.key().replica || !heard || context_.Now() - *heard > timeout) continue;
    const std::pair<int, Slot> rank{-transfer_attempts_[voter.id],
                                    *replica_.DurableChosenOf(voter.id)};
    if (best && rank <= *best) continue;
    best = rank;
    target = voter.id;
  }
  if (target) ++transfer_attempts_[target];
  return target;
}

}  // namespace decree::node
