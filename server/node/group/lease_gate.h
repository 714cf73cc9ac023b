// Decides which followers a leader grants read leases to. Writes wait for every holder, so one that
// is late or far gets none. The gate times the votes of those that ask, and adds the results to the
// node's record of each peer: one shard's experience then protects all. Safety does not depend on
// it.
#pragma once

#include <vector>

#include "consensus/replica.h"
#include "server/node/context/replica_context.h"

namespace decree::node {

class LeaseGate {
 public:
  LeaseGate(const ReplicaContext& context, const consensus::Replica& replica)
      : context_(context), replica_(replica) {}

  // False: the request for a lease must be dropped.
  bool Admit(const consensus::Member& from);
  // Call it after each pass over the replica.
  void TimeVotes();

 private:
  struct Applicant {
    consensus::Member member;
    Slot first_needed;  // what was chosen when it first asked
    Instant asked_at;
    Instant lease_ends;
    // One vote is timed at once.
    Slot slot;
    Instant proposed_at;
    Instant due = kNever;  // known once a quorum has voted
  };

  bool CatchesUp(const Applicant& voter) const {
    return replica_.VotedBy(voter.member.id) < voter.first_needed;
  }
  void TimeVote(Applicant& voter, Instant now) const;
  bool SharesLagWithOthers(NodeId node, Instant now) const;
  bool IsFar(NodeId node) const;

  const ReplicaContext& context_;
  const consensus::Replica& replica_;
  std::vector<Applicant> applicants_;
  Slot proposed_;  // the last slot, while there are applicants
  Instant proposed_at_;
};

}  // namespace decree::node
