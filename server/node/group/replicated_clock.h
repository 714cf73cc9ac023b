// The leader's side of replicated time (docs/internals/consensus.md, "Time").
//
// Replicated time runs with the monotonic clock, so that no step of a wall clock changes how long
// anything lives. Its distance from the cluster's wall-clock time is the clock offset, which the
// shard stores. After an outage, the cluster's time plus that offset says where to resume.
#pragma once

#include <cstdint>

#include "kv/base/time.h"
#include "server/node/clock/cluster_clock.h"

namespace decree::node {

class ReplicatedClock {
 public:
  // The leader says its time. It may have been long on its way, so that what is expected from
  // earlier ones falls by a little at a time only: by more than clocks drift apart.
  // `offset_ms` is the shard's, as far as this replica has applied the log.
  void Follow(Instant now, WallMs leader_time, std::int64_t offset_ms);
  // Whether it has followed a leader, or led, since the replica opened.
  bool anchored() const { return anchored_; }
  // Begins a term. `floor` and `offset_ms` are the shard's, after all slots of earlier leaders.
  void Lead(Instant now, const ClockReading& cluster, WallMs floor, std::int64_t offset_ms);
  // Never below `floor`, the time of the last applied or proposed batch. Needs Lead. Updates the
  // offset if the cluster's time has stepped.
  WallMs Read(Instant now, const ClockReading& cluster, WallMs floor);
  std::int64_t offset_ms() const { return offset_ms_; }
  WallMs Expected(Instant now) const;  // by the monotonic clock alone; 0 unless anchored
  std::int64_t base() const { return ClockBase(anchor_, anchor_time_); }  // of Expected

 private:
  void Anchor(Instant now, WallMs time);
  void UpdateOffset(WallMs time, std::int64_t cluster_time);

  bool anchored_ = false;
  Instant anchor_;
  WallMs anchor_time_ = 0;
  Instant confirmed_;  // when it last led, or a leader's time matched
  WallMs last_ = 0;
  std::int64_t offset_ms_ = 0;  // replicated time minus the cluster's time
};

}  // namespace decree::node
