// The write path that all groups share: a leader queues commands, proposes them in batches stamped
// with replicated time, and answers them once their slot is applied.
//
// Every write that is pushed gets exactly one answer. That is its result, a refusal if it was never
// proposed, or kOutcomeUnknown if it was proposed and this replica has stopped leading.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "kv/api/payload.h"
#include "server/node/group/replica_host.h"
#include "server/node/write/write_queue.h"
#include "server/node/write/write_throttle.h"

namespace decree::node {

class Proposer {
 public:
  explicit Proposer(ReplicaHost& host)
      : host_(host), context_(host.context()), replica_(host.replica()), clock_(host.clock()) {}
  Proposer(const Proposer&) = delete;
  Proposer& operator=(const Proposer&) = delete;

  // ---- a write passes these in order; false: it was answered ----
  bool CheckLeader(const PendingWrite& write);
  bool CheckCapacity(const PendingWrite& write);
  void Push(PendingWrite&& write);

  // ---- proposing, within a pass of the host ----
  bool IsReady() { return replica_.ReadyLeader() && clock_.Start(); }
  bool HasFreeSlot() const { return replica_.inflight() < context_.config().max_open_batches; }
  std::size_t BatchLimit() const;  // in commands
  // The header of a batch of so many commands, at this replicated time.
  using HeaderOf = std::function<std::optional<PayloadHeader>(std::size_t, WallMs)>;
  // Needs IsReady and HasFreeSlot. Proposes up to `limit` waiting writes, and returns how many.
  // None: no batch was proposed, and the host is marked when one can be. `time_ms` is the latest
  // reading of the host's clock.
  std::optional<std::size_t> Propose(std::size_t limit, WallMs time_ms, const HeaderOf& header_of);

  // ---- answering ----
  // Answers the writes in the slots of `run`, which was applied between the two instants. Returns
  // those that met a lock, unanswered.
  std::vector<PendingWrite> OnApplied(const AppliedRun& run, Instant started, Instant ended);
  // Fails the proposed writes. True: the others must be refused, as no election is about to end.
  bool OnNotLeader();
  void Refuse(const RpcResponse& answer) { queue_.FailWaiting(answer); }  // the waiting writes
  void FailProposed(const RpcResponse& answer) { queue_.FailOpen(answer); }

  // ---- timers ----
  // True if the leader could not take writes for so long that another replica should lead.
  // `blocked_since` is for a cause that only the caller knows.
  bool CheckStall(std::optional<Instant> blocked_since = std::nullopt);
  // Replicated time advances only with a batch, so an idle leader proposes an empty one after the
  // replicated time `due` (0: never), and to store its clock offset. Returns when to ask IsTimeDue.
  Instant ScheduleTime(WallMs due = 0, Instant not_before = {});
  bool IsTimeDue(WallMs due = 0);
  bool IsIdle() const { return replica_.ReadyLeader() && replica_.inflight() == 0; }

  void SetLimit(std::uint64_t bytes_per_s) { throttle_.SetLimit(bytes_per_s, context_.Now()); }
  WriteQueue& queue() { return queue_; }
  bool HasWaiting() const { return queue_.HasWaiting(); }
  std::uint64_t operations() const { return operations_; }  // that count as load

 private:
  void NoteSteps(Slot slot, Instant chosen, Instant applied);
  void NoteFailed(const WriteSteps& steps);

  ReplicaHost& host_;
  const ReplicaContext& context_;
  consensus::Replica& replica_;
  LeaderClock& clock_;

  WriteQueue queue_;
  WriteThrottle throttle_;
  Timer throttle_timer_;
  Instant time_due_at_ = kNever;
  std::optional<Instant> stalled_since_;  // the first write refused in this stall
  std::uint64_t operations_ = 0;
};

}  // namespace decree::node
