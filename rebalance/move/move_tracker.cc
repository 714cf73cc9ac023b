#include "rebalance/move/move_tracker.h"

#include <algorithm>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "rebalance/placement/display_text.h"

namespace decree::rebalance {

std::uint64_t LargestReplicaBytes(const MoveView& view) {
  std::uint64_t bytes = 0;
  for (const auto* status : {&view.source, &view.target, &view.leader}) {
    if (*status) bytes = std::max(bytes, (*status)->data_bytes);
  }
  return bytes;
}

void MoveTracker::Observe(const PlacementState& state, const MoveRecord& move, const MoveView& view,
                          Instant now, std::vector<LogLine>& log) {
  if (std::exchange(stage_, move.stage) != move.stage) stage_began_ = now;
  if (const ReplicaStatus* target = SlowestTarget(view); target != nullptr && target->exists) {
    progress_.bytes_total = target->snapshot_bytes_total;
    progress_.bytes_done = target->snapshot_bytes_done;
    const bool lags = view.leader && view.leader->chosen > target->durable_chosen;
    progress_.lag = lags ? view.leader->chosen.value - target->durable_chosen.value : 0;
    // The time of a pause or of the later stages is not time spent copying.
    const bool copies = !move.paused && progress_.bytes_done < progress_.bytes_total;
    copy_rate_.Observe(copies ? progress_.bytes_done : 0, now);
    progress_.bytes_per_s = copy_rate_.bytes_per_s();
    const bool reads_all = state.VerificationOf(move.shard) == MoveVerify::kFull;
    const auto rate = static_cast<double>(state.settings().move_rate_bytes_per_s);
    progress_.seconds_left =
        SecondsLeft(reads_all ? static_cast<double>(LargestReplicaBytes(view)) / rate : 0, now);
  }
  catch_up_.Observe(move, view, now);
  progress_.warning = catch_up_.Warning();
  const bool limit_begins = progress_.write_limit == 0 && catch_up_.write_limit() != 0;
  if (limit_begins || progress_.copies != catch_up_.copies()) {
    log.push_back({LogLevel::kWarn, "move " + ToString(move.id) + ": " + progress_.warning});
  }
  progress_.copies = catch_up_.copies();
  progress_.write_limit = catch_up_.write_limit();
}

std::optional<double> MoveTracker::SecondsLeft(double comparison_s, Instant now) const {
  if (stage_ > Stage::kVerify) return std::nullopt;
  if (stage_ == Stage::kVerify) {
    return std::max(0.0, comparison_s - std::chrono::duration<double>(now - stage_began_).count());
  }
  const bool copies = progress_.bytes_total > progress_.bytes_done;
  if (!copies) return stage_ == Stage::kCatchUp ? std::optional(comparison_s) : std::nullopt;
  const auto copy = copy_rate_.SecondsFor(progress_.bytes_total - progress_.bytes_done);
  return copy ? std::optional(comparison_s + *copy) : std::nullopt;
}

// The timeout is on lack of progress, never on total time. Each half of it raises an alarm.
std::optional<Stall> MoveTracker::CheckStall(const PlacementState& state, const MoveRecord& move,
                                             const MoveView& view, const std::string& last_step,
                                             Instant now, std::vector<LogLine>& log) {
  DECREE_CHECK(stage_ == move.stage);
  stall_.Observe(move, view, now);
  // The gap in slots can hide progress: slots differ in size, and it grows until a limit acts.
  if (catch_up_.gaining()) stall_.NoteProgress(now);
  const Duration allowed = std::chrono::seconds(state.settings().move_stall_s);
  const ReplicaStatus* target = SlowestTarget(view);
  const std::string problem = target != nullptr ? target->problem : "";
  Stall stall{Stall::Cause::kNoProgress, problem.empty() ? last_step : problem, stall_.Idle(now),
              stage_};
  const std::int64_t alarms = stall.idle / (allowed / 2);
  progress_.stalled = alarms > 0;
  progress_.problem = view.turn.waits ? "waits: " + Describe(*view.turn.waits) : problem;
  if (progress_.stalled) progress_.problem = Describe(stall);
  if (alarms > std::exchange(alarms_, alarms)) {
    SOMETIMES(move_stalled);
    log.push_back(
        {LogLevel::kWarn, "move " + ToString(move.id) + ": " + DisplayText(progress_.problem)});
  }
  if (stall.idle > allowed) return stall;
  if (move.cancelled || stage_ > Stage::kSeal || catch_up_.failure().empty()) return std::nullopt;
  return Stall{Stall::Cause::kOutrunByWrites, catch_up_.failure()};
}

// A part of what the stage has taken so far: polling then prolongs no stage by much, and a long one
// costs few calls.
Duration MoveTracker::PollInterval(Instant now) const {
  const bool ends_soon = stage_ == Stage::kSnapshot && progress_.bytes_done > 0 &&
                         progress_.bytes_done >= progress_.bytes_total / 4 * 3;
  return std::clamp<Duration>((now - stage_began_) / (ends_soon ? 8 : 2), 10ms, 500ms);
}

}  // namespace decree::rebalance
