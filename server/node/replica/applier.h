// Applies chosen decrees to the state machine in slot order. A leader applies at once, because
// clients are waiting. A follower collects slots briefly and applies them in one row batch.
#pragma once

#include <vector>

#include "consensus/replica.h"
#include "kv/state/state_machine.h"
#include "server/node/replica/host_loop.h"
#include "server/node/replica/host_watch.h"
#include "server/node/replica/replica_context.h"

namespace decree::node {

class Applier {
 public:
  class Listener {
   public:
    // The rows are as of the last slot of `run`; the replica has not been told yet.
    virtual void OnRunApplied(const AppliedRun& run, Instant started, Instant ended) = 0;
    // The replica has been told its new applied slot.
    virtual void OnAppliedSlotAdvanced() = 0;

   protected:
    ~Listener() = default;
  };

  Applier(const ReplicaContext& context, HostLoop& loop, Listener& listener,
          consensus::Replica& replica, const store::Engine& engine, store::StateMachine& machine)
      : context_(context),
        loop_(loop),
        listener_(listener),
        replica_(replica),
        engine_(engine),
        machine_(machine),
        may_defer_(dynamic_cast<store::KvMachine*>(&machine) != nullptr) {}

  // These three close the host if the state machine fails.
  void OnChosen(std::vector<consensus::ChosenDecree>&& chosen);
  void ApplyWaiting();
  void ApplyIfDue();

  Instant deadline() const { return apply_at_; }  // for ApplyIfDue
  void Close();

 private:
  bool ApplyRun(const std::vector<consensus::ChosenDecree>& run);

  const ReplicaContext& context_;
  HostLoop& loop_;
  Listener& listener_;
  consensus::Replica& replica_;
  const store::Engine& engine_;
  store::StateMachine& machine_;
  const bool may_defer_;  // false in the placement group

  std::vector<consensus::ChosenDecree> unapplied_;  // in slot order
  Instant apply_at_ = kNever;                       // set only while decrees wait
};

}  // namespace decree::node
