// The leader's side of watch time, by which a watch resumes (docs/internals/consensus.md, "Watch
// time").
//
// An idle leader tells watchers that no later event will be stamped before some time, and writes
// nothing for that. It keeps this promise through the floor in its own batches. All other leaders
// keep it because the promise ends at the horizon of a lease in the shard's rows, and any batch
// that is not from the lease's holder is stamped at that horizon or later. No clock is trusted.
#pragma once

#include "consensus/replica.h"
#include "kv/api/payload.h"
#include "kv/state/state_machine.h"
#include "server/node/context/replica_context.h"
#include "server/node/group/leader_clock.h"

namespace decree::node {

class WatchClock {
 public:
  WatchClock(const ReplicaContext& context, const consensus::Replica& replica,
             const store::KvMachine& kv, LeaderClock& clock)
      : context_(context), replica_(replica), kv_(kv), clock_(clock) {}

  // This leader's further batches take the lease.
  void WantLease();
  // It wants the lease, and none of those batches has been applied yet.
  bool AwaitsLease() const;
  // Stamps further events at this time or later, unless it is implausibly far ahead.
  void AdvanceTo(WallMs time_ms);
  // True: Close cannot reach the time of AdvanceTo, and the caller must propose a kWatch command,
  // which extends the lease.
  bool TakeEarlyRenewal();
  // Returns a time before which every event of the shard has been applied here.
  WallMs Close();

  // For the next batch, which has that replicated time. Empty unless it wants the lease.
  WatchStamp Stamp(WallMs time_ms);

 private:
  bool WantsLease() const { return stamp_.leader != 0 && ballot_ == replica_.promised(); }

  const ReplicaContext& context_;
  const consensus::Replica& replica_;
  const store::KvMachine& kv_;
  LeaderClock& clock_;
  consensus::Ballot ballot_;  // that `stamp_.leader` stands for
  WatchStamp stamp_;
  WallMs next_step_ms_ = 0;  // these two are replicated times
  WallMs next_early_renewal_ms_ = 0;
  WallMs closed_ms_ = 0;  // never above the floor of `stamp_`
};

}  // namespace decree::node
