#include "rebalance/move/catch_up_controller.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "kv/base/c_locale.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::rebalance {
namespace {

// Writers get this part of the log's budget and of the target's speed. The rest of the budget
// covers wrong estimates, and the rest of the speed closes the gap.
constexpr double kWritersShare = 0.75;
constexpr int kWindowsBeforeThrottling = 2;
constexpr int kWindowsBeforeGivingUp = 4;
constexpr std::uint32_t kMaxBalancingCopies = 2;
// A new voter must find what it lacks in the memory of any leader.
constexpr std::uint64_t kMaxGapBytes = std::uint64_t{8} << 20;
constexpr std::uint64_t kMinGapSlots = 16;

bool IsCopying(const ReplicaStatus& target) {
  return target.snapshot_bytes_done < target.snapshot_bytes_total;
}

double RoomOf(const LogStatus& log) {
  return kWritersShare * static_cast<double>(log.budget_bytes) -
         static_cast<double>(log.retained_bytes);
}

// One replica that retains the log is enough, so the one with most room counts.
std::optional<LogStatus> BestRetention(const MoveView& view) {
  std::optional<LogStatus> best;
  const auto consider = [&best](const std::optional<LogStatus>& log) {
    if (log && log->budget_bytes > 0 && (!best || RoomOf(*log) > RoomOf(*best))) best = log;
  };
  if (view.source) consider(view.source->log);
  for (const auto& [id, status] : view.others) consider(status.log);
  return best;
}

// The planner calls such a move balancing, but it protects the shard against the loss of a zone.
bool LeavesSharedZone(const MoveRecord& move, const MoveView& view) {
  if (!view.leader) return false;
  const auto voters_beside = [&](NodeId node) {
    const auto zone = view.zones.find(node);
    return std::ranges::count_if(view.leader->config.voters, [&](const consensus::Member& voter) {
      const auto other = view.zones.find(voter.node);
      return voter.id != move.source.replica && zone != view.zones.end() &&
             other != view.zones.end() && other->second == zone->second;
    });
  };
  return voters_beside(move.target.node) < voters_beside(move.source.node);
}

std::string InMebibytes(double bytes) { return FormatDecimal(bytes / (1 << 20), 1) + " MiB"; }

}  // namespace

void CatchUpController::Observe(const MoveRecord& move, const MoveView& view, Instant now) {
  // A split is often meant for a shard that is too busy, so it must not give up for that reason.
  if (!may_throttle_ && failure_.empty()) {
    may_throttle_ =
        move.cause != MoveCause::kBalance || move.splits() || LeavesSharedZone(move, view);
  }
  gaining_ = false;
  const bool running = move.stage <= Stage::kSeal && !move.cancelled && !move.paused;
  // Slower writers do not help a target that stands still.
  if (!running || now - progress_at_ > 3 * kWindow) {
    write_limit_ = 0;
    losing_windows_ = 0;
  }
  if (!running) return window_.reset();
  if (const auto log = BestRetention(view)) {
    log_budget_ = log->budget_bytes;
    has_spare_budget_ = log->retained_bytes < log->budget_bytes / 8;
  }
  if (view.target) CountCopies(move.target.replica, *view.target, now);
  for (const auto& [id, twin] : view.twins) CountCopies(id, twin, now);

  const std::optional<Sample> sample = SampleOf(view, now);
  if (!sample) return;
  caught_up_ = caught_up_ || IsCaughtUp(*SlowestTarget(view), view);
  const std::optional<Rates> rates = EndWindow(*sample);
  if (!rates) return;
  if (rates->target > 0) {
    progress_at_ = now;
    sample->copying ? JudgeCopy(view, *rates) : JudgeReplay(*rates);
  }
  caught_up_ = false;
  DECREE_CHECK(may_throttle_ ? failure_.empty() : write_limit_ == 0);
}

void CatchUpController::CountCopies(ReplicaId id, const ReplicaStatus& target, Instant now) {
  Copy& copy = targets_[id];
  if (!IsCopying(target)) copy.installed = copy.installed || target.has_snapshot;
  // A resumed copy reports no bytes until it has counted the files that it can keep.
  if (!IsCopying(target) || target.snapshot_bytes_done == 0) return;
  const Copy before = std::exchange(copy, {target.snapshot_bytes_done, false});
  if (before.bytes == 0 || (!before.installed && copy.bytes >= before.bytes)) return;
  SOMETIMES(move_copies_again);
  ++copies_;
  setback_bytes_.reset();
  boosted_ = true;
  repeat_cause_ = before.installed ? "no replica has retained the log since the previous copy"
                                   : "the previous copy was interrupted";
  if (!may_throttle_ && copies_ > kMaxBalancingCopies) failure_ = Warning();
  if (!may_throttle_ || !before.installed || log_budget_ == 0) return;
  // Writers can use up a small budget before the first window ends, so this copy starts limited.
  const double affordable = AffordableRate({.budget_bytes = log_budget_}, target);
  write_limit_ = std::max(static_cast<std::uint64_t>(affordable), min_write_limit_);
  limit_cause_ = DescribeCopy();
  progress_at_ = now;
  window_.reset();
}

std::optional<CatchUpController::Sample> CatchUpController::SampleOf(const MoveView& view,
                                                                     Instant now) {
  const ReplicaStatus* target = SlowestTarget(view);
  if (target == nullptr || !view.leader || !view.leader_member) return std::nullopt;
  const std::optional<LogStatus>& written = view.leader->log;
  if (!written || !target->log) return std::nullopt;
  Sample sample{now, view.leader_member->id, view.leader->applied, written->applied_bytes};
  sample.copying = IsCopying(*target) || !target->has_snapshot;
  sample.received = sample.copying ? target->snapshot_bytes_done : target->log->applied_bytes;
  for (const auto& [id, twin] : view.twins) {
    if (&twin == target) sample.target = id;
  }
  return sample;
}

// Counters of different replicas cannot be compared, and they start again when one is reopened.
std::optional<CatchUpController::Rates> CatchUpController::EndWindow(const Sample& sample) {
  const Sample first = window_.value_or(sample);
  const bool same_phase = first.copying == sample.copying;
  if (window_ && same_phase && sample.at - first.at < kWindow) return std::nullopt;
  // A target that applies the log in bursts is only as fast as its average.
  if (window_ && same_phase && !sample.copying && !caught_up_ &&
      sample.received == first.received) {
    return std::nullopt;
  }
  window_ = sample;
  if (!same_phase || first.leader != sample.leader || first.target != sample.target ||
      first.at == sample.at || first.written > sample.written || first.received > sample.received) {
    return std::nullopt;
  }
  const std::uint64_t written = sample.written - first.written;
  if (written > 0 && sample.slot > first.slot) {
    const std::uint64_t slots = sample.slot.value - first.slot.value;
    max_gap_ = std::clamp(kMaxGapBytes * slots / written, kMinGapSlots, kCatchUpGap);
  }
  const double seconds = std::chrono::duration<double>(sample.at - first.at).count();
  return Rates{static_cast<double>(written) / seconds,
               static_cast<double>(sample.received - first.received) / seconds, seconds};
}

void CatchUpController::JudgeCopy(const MoveView& view, const Rates& rates) {
  const ReplicaStatus& target = *SlowestTarget(view);
  const std::optional<LogStatus> log = BestRetention(view);
  copy_rate_ = rates.target;
  if (!log) write_limit_ = 0;
  if (!log || !IsCopying(target)) return;
  const double affordable = AffordableRate(*log, target);
  boosted_ = boosted_ || rates.writes > affordable / 2;
  // While most of the budget is left, a burst may pass and a slow start may speed up.
  if (write_limit_ == 0 && copies_ == 1 && has_spare_budget_) return;
  Adjust(rates, affordable, DescribeCopy());
}

double CatchUpController::AffordableRate(const LogStatus& log, const ReplicaStatus& target) const {
  DECREE_CHECK(IsCopying(target));
  const auto left = static_cast<double>(target.snapshot_bytes_total - target.snapshot_bytes_done);
  const double seconds_left = copy_rate_ > 0 ? left / copy_rate_ : 0;
  // Installing the snapshot and measuring the target's speed take a few windows more.
  const double seconds_after = std::chrono::duration<double>(2 * kWindow).count();
  return std::max(0.0, RoomOf(log)) / (seconds_left + seconds_after);
}

std::string CatchUpController::DescribeCopy() const {
  return (copy_rate_ > 0 ? "the copy runs at " + InMebibytes(copy_rate_) + "/s and " : "") +
         "the log may grow to " + InMebibytes(static_cast<double>(log_budget_));
}

// A target that has caught up is only as fast as the writers, so its speed sets no limit.
void CatchUpController::JudgeReplay(const Rates& rates) {
  if (caught_up_) return Adjust(rates, rates.writes / kWritersShare, limit_cause_);
  const double gain = (rates.target - rates.writes) * rates.seconds;
  gaining_ = gain > setback_bytes_.value_or(0);
  if (gaining_ || setback_bytes_) setback_bytes_ = std::max(0.0, setback_bytes_.value_or(0) - gain);
  Adjust(rates, may_throttle_ ? kWritersShare * rates.target : rates.target,
         "the target applies the log at " + InMebibytes(rates.target) + "/s");
}

void CatchUpController::Adjust(const Rates& rates, double affordable, std::string cause) {
  const bool losing = rates.writes > std::max(affordable, static_cast<double>(min_write_limit_));
  losing_windows_ = losing ? losing_windows_ + 1 : 0;
  if (!may_throttle_) {
    if (losing_windows_ < kWindowsBeforeGivingUp) return;
    SOMETIMES(balancing_move_gives_up);
    failure_ = "the shard is written at " + InMebibytes(rates.writes) + "/s, but " + cause;
    return;
  }
  // Writers that stay well below the limit no longer need one. But a new limit takes several
  // windows, in which they must not be able to use up the budget.
  const bool well_below = !losing && rates.writes < 0.8 * static_cast<double>(write_limit_);
  if (well_below && (has_spare_budget_ || caught_up_)) write_limit_ = 0;
  if (write_limit_ == 0 && losing_windows_ < kWindowsBeforeThrottling) return;
  // One slow window of the target must not stop the writers.
  const auto limit = static_cast<std::uint64_t>(std::max(affordable, rates.writes / 3));
  write_limit_ = std::max(limit, min_write_limit_);
  limit_cause_ = std::move(cause);
}

std::string CatchUpController::Warning() const {
  std::string text;
  if (copies_ > 1)
    text = "copy " + std::to_string(copies_) + " was needed because " + repeat_cause_;
  if (write_limit_ == 0) return text;
  return text + (text.empty() ? "" : "; ") + "writes are limited to " +
         InMebibytes(static_cast<double>(write_limit_)) + "/s because " + limit_cause_;
}

}  // namespace decree::rebalance
