// A replica's leadership as its host last saw it, and the choice of a successor.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "consensus/replica.h"
#include "server/node/replica/replica_context.h"

namespace decree::node {

class LeadershipTracker {
 public:
  LeadershipTracker(const ReplicaContext& context, const consensus::Replica& replica)
      : context_(context), replica_(replica) {}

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

  bool leads_ = false;
  std::optional<Instant> serves_since_;
  std::map<ReplicaId, int> transfer_attempts_;
};

}  // namespace decree::node
