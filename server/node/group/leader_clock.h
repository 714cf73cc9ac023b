// Replicated time for one replica: when a new leader may start its clock, and when the shard has to
// store a new clock offset.
#pragma once

#include <cstdint>
#include <optional>

#include "consensus/replica.h"
#include "kv/state/state_machine.h"
#include "server/node/context/replica_context.h"
#include "server/node/group/replicated_clock.h"

namespace decree::node {

class LeaderClock {
 public:
  LeaderClock(const ReplicaContext& context, const consensus::Replica& replica,
              const store::StateMachine& machine)
      : context_(context), replica_(replica), machine_(machine) {}

  void OnLeaderTime(WallMs time) {
    clock_.Follow(context_.Now(), time, machine_.facts().clock_offset_ms);
  }
  void OnElected();
  void OnClusterClockMoved() { check_offset_ = true; }

  // For a ready leader. False: it must not propose yet, and should ask again by start_deadline().
  bool Start();
  Instant start_deadline() const;

  // Before Start has succeeded, these are estimates that start nothing.
  WallMs Time();
  WallMs HeartbeatTime();  // 0: unknown
  // Replicated time as a ClockBase, once Start has succeeded or a follower has heard of it.
  std::optional<std::int64_t> Base() const {
    const bool known = replica_.role() == consensus::Role::kLeader ? started_ : clock_.anchored();
    return known ? std::optional(clock_.base()) : std::nullopt;
  }

  // Whether an idle leader should propose an empty batch to store the offset.
  bool MustStoreOffset();
  // The offset for the batch whose time was just read, if the log does not have it yet.
  std::optional<std::int64_t> NewOffset() const;
  void OnProposed(WallMs time);

 private:
  ClockReading ClusterTime() const;

  const ReplicaContext& context_;
  const consensus::Replica& replica_;
  const store::StateMachine& machine_;
  ReplicatedClock clock_;

  // All below are reset by an election.
  bool started_ = false;
  std::optional<Slot> inherited_;  // the last slot that an earlier leader may have filled
  std::optional<Instant> waits_until_;
  WallMs proposed_time_ms_ = 0;
  std::int64_t logged_offset_ms_ = 0;
  bool check_offset_ = false;
};

}  // namespace decree::node
