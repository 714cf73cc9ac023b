// Measures one move from the statuses of its replicas: its speed, the time left, and whether it has
// stalled. It has no clock and sends nothing.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kv/base/log_sink.h"
#include "rebalance/move/catch_up_controller.h"
#include "rebalance/move/copy_rate.h"
#include "rebalance/move/stall_watch.h"

namespace decree::rebalance {

// What an operator wants to see of a running move beyond its record.
struct MoveProgress {
  std::uint64_t bytes_total = 0;
  std::uint64_t bytes_done = 0;
  double bytes_per_s = 0;
  std::uint64_t lag = 0;               // slots the target's durable chosen is behind the leader
  std::optional<double> seconds_left;  // for copying and comparing; none: not known
  std::string problem;                 // why it does not get on; empty: it does
  bool stalled = false;                // so long that it is an alarm
  // As in CatchUpController.
  std::uint32_t copies = 1;
  std::uint64_t write_limit = 0;
  std::string warning;
};

struct LogLine {
  LogLevel level = LogLevel::kDebug;
  std::string text;
};

std::uint64_t LargestReplicaBytes(const MoveView& view);

class MoveTracker {
 public:
  MoveTracker(std::uint64_t min_write_limit, Instant now)
      : stage_began_(now), stall_(now), catch_up_(min_write_limit) {}

  // Call both before each decision, in this order. They append warnings to `log`.
  void Observe(const PlacementState& state, const MoveRecord& move, const MoveView& view,
               Instant now, std::vector<LogLine>& log);
  // Returns why the move should give up. `last_step` says what it was waiting for.
  std::optional<Stall> CheckStall(const PlacementState& state, const MoveRecord& move,
                                  const MoveView& view, const std::string& last_step, Instant now,
                                  std::vector<LogLine>& log);
  Duration PollInterval(Instant now) const;

  Stage stage() const { return stage_; }  // at the last Observe
  const MoveProgress& progress() const { return progress_; }
  const CatchUpController& catch_up() const { return catch_up_; }

 private:
  std::optional<double> SecondsLeft(double comparison_s, Instant now) const;

  Stage stage_ = Stage::kIntent;
  Instant stage_began_;
  MoveProgress progress_;
  CopyRate copy_rate_;
  StallWatch stall_;
  CatchUpController catch_up_;
  std::int64_t alarms_ = 0;  // since the last progress
};

}  // namespace decree::rebalance
