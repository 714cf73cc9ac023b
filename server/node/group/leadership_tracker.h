// A replica's leadership as its host last saw it, the wait for an election's winner, and the choice
// of a successor.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "consensus/replica.h"
#include "server/node/context/replica_context.h"

namespace decree::node {

// How long requests wait for an election that is under way.
inline Duration MaxElectionWait(const consensus::Options& options) { return 2 * options.heartbeat; }

class LeadershipTracker {
 public:
  LeadershipTracker(const ReplicaContext& context, const consensus::Replica& replica)
      : context_(context),
        replica_(replica),
        promised_(replica.promised()),
        epoch_(replica.config().epoch) {}

  // Call after each of the replica's events. True if AwaitsLeader has just become false.
  bool FollowElection();
  // An election is about to end, so requests are held: refused without a leader hint, their clients
  // would back off for much longer than it takes.
  bool AwaitsLeader() const { return awaits_leader_; }
  // When FollowElection must be called even if no event arrives.
  Instant deadline() const { return awaits_leader_ ? wait_ends_ : kNever; }

  // The host has finished handling a leadership change.
  void Update(bool leads);
  // Lags the replica's role until Update. While it is true, the replicated clock is anchored.
  bool leads() const { return leads_; }
  // Time spent as a ready leader, at least 1; 0 if the replica is not one.
  std::uint64_t ServingMs() const;
  // Picks the target of a leadership transfer and counts the attempt. 0: no voter is responsive.
  ReplicaId PickSuccessor();

 private:
  const ReplicaContext& context_;
  const consensus::Replica& replica_;

  consensus::Ballot promised_;
  Epoch epoch_;
  Instant wait_ends_;
  bool awaits_leader_ = false;
  bool leads_ = false;
  std::optional<Instant> serves_since_;
  std::map<ReplicaId, int> transfer_attempts_;
};

}  // namespace decree::node
