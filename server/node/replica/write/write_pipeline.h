// The write path of a shard's leader: admits commands, proposes them in batches stamped with
// replicated time, and answers them once their slot is applied.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "consensus/replica.h"
#include "kv/state/state_machine.h"
#include "server/node/common/host_watch.h"
#include "server/node/replica/context/purge_budget.h"
#include "server/node/replica/context/replica_context.h"
#include "server/node/replica/write/hint_collector.h"
#include "server/node/replica/write/leader_clock.h"
#include "server/node/replica/write/switch_pause.h"
#include "server/node/replica/write/watch_clock.h"
#include "server/node/replica/write/write_queue.h"
#include "server/node/replica/write/write_throttle.h"

namespace decree::node {

// What a leader holds back while a read snapshot is taken.
enum class WriteHold : std::uint8_t { kNone, kPrepares, kAll };

class WritePipeline {
 public:
  WritePipeline(const ReplicaContext& context, HostLoop& loop, consensus::Replica& replica,
                store::Engine& engine, store::StateMachine& machine, TombstoneTracker& tombstones);
  WritePipeline(const WritePipeline&) = delete;
  WritePipeline& operator=(const WritePipeline&) = delete;

  void Write(PendingWrite&& write);
  // Proposes one batch of waiting writes. False: they go out when a slot is chosen, their hints are
  // read or leadership settles.
  bool ProposeBatch();
  // Answers the writes in the slots of `run`, which was applied between the two instants.
  // Returns those that met a lock, unanswered.
  std::vector<PendingWrite> OnApplied(const AppliedRun& run, Instant started, Instant ended);
  // True if the engine has refused writes for so long that another replica should lead.
  bool CheckStall();
  void SetLimit(std::uint64_t bytes_per_s) { throttle_.SetLimit(bytes_per_s, context_.Now()); }
  bool HasWaiting() const { return queue_.HasWaiting(); }
  std::uint64_t operations() const { return operations_; }

  // ---- read snapshots ----
  void SetHold(WriteHold hold);
  WriteHold hold() const { return hold_; }
  bool PreparesAWrite() const { return queue_.PreparesAWrite(); }

  // ---- replicated time ----
  LeaderClock& clock() { return clock_; }
  WatchClock& watch_clock() { return watch_clock_; }
  // Returns when IsExpiryDue should next be asked.
  Instant ScheduleExpiry();
  bool IsExpiryDue();  // then propose an empty batch

  // ---- leadership and closing ----
  void OnElected();
  // Fails all proposed writes. Waiting writes are refused too, unless an election is about to end:
  // then they stay queued and the result is true.
  bool OnNotLeader();
  WriteSteps FailWaiting(const RpcResponse& answer);
  void FailProposed(const RpcResponse& answer) { queue_.FailOpen(answer); }

  // ---- the write pause of a cutover ----
  void BeginPause();
  // Ends a pause if this replica can take writes again.
  void EndPauseIfReady();
  // Writes will resume on another replica.
  void AbandonPause() { pause_.OnLost(); }
  const SwitchPause& pause() const { return pause_; }

 private:
  bool WaitsForElection() const;
  bool RefusesPrepare(const PendingWrite& write) const;
  std::size_t BatchLimit() const;
  std::optional<PayloadHeader> HeaderOf(std::size_t commands, WallMs time_ms, bool with_hints);
  bool HasMemoryForBatch();
  void NoteSteps(Slot slot, Instant chosen, Instant applied);
  void NoteFailed(const WriteSteps& steps);

  const ReplicaContext& context_;
  HostLoop& loop_;
  consensus::Replica& replica_;
  const store::Engine& engine_;
  const store::StateMachine& machine_;
  store::KvMachine* const kv_;  // null in the placement group

  WriteQueue queue_;
  WriteThrottle throttle_;
  Timer throttle_timer_;
  std::optional<RangeReader> ranges_;  // the placement group has neither of these
  std::optional<HintCollector> hints_;
  PurgePacer purges_;
  LeaderClock clock_;
  WatchClock watch_clock_;
  Depth depth_;  // that all waiting writes are meant for
  Instant expiry_at_ = kNever;
  std::optional<Instant> stalled_since_;  // the first write refused in this stall
  std::optional<Instant> waits_for_memory_since_;
  SwitchPause pause_;
  WriteHold hold_ = WriteHold::kNone;
  std::uint64_t operations_ = 0;
};

}  // namespace decree::node
