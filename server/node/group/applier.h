// Applies chosen decrees to the state machine in slot order, as soon as they can be.
//
// A slot first waits for the reads that the service starts for it, so that only this shard waits
// for the disk. A backlog is applied one row batch at a time, with the worker's other tasks in
// between. The placement group always applies at once.
#pragma once

#include <cstddef>
#include <deque>
#include <vector>

#include "consensus/replica.h"
#include "kv/state/state_machine.h"
#include "server/node/common/host_watch.h"
#include "server/node/context/replica_context.h"
#include "server/node/group/replica_service.h"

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
          ReplicaService& service, consensus::Replica& replica, store::Engine& engine,
          store::StateMachine& machine)
      : context_(context),
        loop_(loop),
        listener_(listener),
        service_(service),
        replica_(replica),
        engine_(engine),
        machine_(machine),
        no_yield_through_(replica.chosen()) {}

  // These four close the host if the state machine fails.
  void OnChosen(std::vector<consensus::ChosenDecree>&& chosen);
  // Applies the waiting slots up to the first one that needs a disk read, or until it yields. True
  // if it applied any.
  bool ApplyReady();
  void ApplyReadyWithoutYielding();
  // Applies all waiting slots, and blocks on the disk if it has to.
  void ApplyWaiting();

  void OnPrefetched(Slot slot);  // one of the service's reads for it has ended
  std::size_t unapplied_bytes() const { return unapplied_bytes_; }
  void Close();

 private:
  struct Waiting {
    consensus::ChosenDecree chosen;
    bool ends_run = false;
    std::size_t pending_reads = 0;
  };

  void Prefetch();
  bool IsReady(std::size_t index) const;
  std::vector<consensus::ChosenDecree> TakeRun();
  void ApplyRun(const std::vector<consensus::ChosenDecree>& run);
  void Yield();

  const ReplicaContext& context_;
  HostLoop& loop_;
  Listener& listener_;
  ReplicaService& service_;
  consensus::Replica& replica_;
  store::Engine& engine_;
  store::StateMachine& machine_;
  // At first the recovered slots, so that stale reads do not go back after a restart.
  Slot no_yield_through_;

  std::deque<Waiting> unapplied_;  // consecutive slots
  std::size_t unapplied_bytes_ = 0;
  std::size_t prefetched_ = 0;     // this many at the front have had their reads started
  std::size_t pending_reads_ = 0;  // also of slots that were applied without them
  Slot blocking_through_;          // slots up to here do not wait for their reads
  bool applying_ = false;
  bool yielding_ = false;
};

}  // namespace decree::node
