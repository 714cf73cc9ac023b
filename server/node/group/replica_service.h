// What a Paxos group is for. A ReplicaHost runs the group and calls its one service, which owns all
// that depends on the state machine: requests, proposals and housekeeping.
//
// All calls come on the replica's worker. The host may close during any of them, and then calls
// Close before that call returns. The defaults are those of a service that only proposes.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "consensus/output.h"
#include "kv/base/time.h"
#include "server/node/common/host_watch.h"

namespace decree::node {

class ReplicaService {
 public:
  // ---- one pass of an open host, in this order ----
  // Only in some passes: at least in the first, and once a deadline has passed.
  virtual void OnTick() = 0;
  virtual void BeforeApply() {}
  // Repeated, in turn with applying, while it returns true: the replica was asked for a read.
  virtual bool StartReadRound() { return false; }
  // Proposes at most one batch. It must call CarryOutAll after each step of the replica.
  virtual void Propose() = 0;
  virtual void OnAsleep() {}
  // The first time at which it needs OnTick. The host asks only when its timer is used up, so a
  // deadline that moves closer must be passed to HostLoop::WakeAt.
  virtual Instant deadline() const { return kNever; }
  // After a tick, or a change of the applied slot or the leader: the first of the deadlines that
  // follow from that state.
  virtual Instant Reschedule() = 0;
  // The messages of the pass leave next. It must not step the replica any more.
  virtual void BeforeSend() {}

  // ---- applying, in this order, also between passes ----
  // Starts the reads from disk that applying the decree would otherwise wait for, and returns their
  // number. Each must end in ReplicaHost::OnPrefetched, in a later task.
  virtual std::size_t Prefetch(const consensus::ChosenDecree& /*chosen*/) { return 0; }
  // The rows are as of the last slot of `run`, but the replica has not been told yet.
  virtual void OnApplied(const AppliedRun& run, Instant started, Instant ended) = 0;
  virtual void OnAppliedSlotAdvanced() = 0;

  // ---- other events ----
  // The replica's role or leader has changed, or the wait for an election has ended.
  virtual void OnRoleChanged() = 0;
  virtual void OnReadsDecided(const std::vector<consensus::ReadReady>& /*rounds*/) {}
  // Answers every request that it holds.
  virtual void Close() = 0;

  // ---- what a change of members and a digest depend on ----
  virtual bool HasWaitingWrites() const = 0;
  // Asks caching clients to release their leases. True: none is left.
  virtual bool EndClientLeases() { return true; }
  virtual bool HasOpenTransactions() { return false; }  // a backup's fence counts as one
  virtual bool HasTransactionOlderThan(Duration /*age*/) const { return false; }
  // While the result is held, no compaction drops a row that a view taken now would show.
  virtual std::shared_ptr<const void> PinRows() const { return nullptr; }

 protected:
  ~ReplicaService() = default;
};

}  // namespace decree::node
