#include "server/node/control/state/backup_monitor.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/utf8.h"

namespace decree::node {
namespace {

constexpr int kIntervalsUntilStale = 3;
// For a new leader to list the location. A store that hangs must not hide the alarm for longer.
constexpr Duration kFirstListingTimeout = 5s;

}  // namespace

void BackupMonitor::Start() { known_since_ = node_.control_executor().Now(); }

void BackupMonitor::SetState(BackupState state) {
  const Instant now = node_.control_executor().Now();
  if (state.time_ms != state_.time_ms) known_since_ = now;
  if (current_from_) current_from_ = now;
  state_ = std::move(state);
  // They may quote the store, and go into JSON.
  state_.error = ToUtf8(state_.error);
  state_.prune_error = ToUtf8(state_.prune_error);
}

void BackupMonitor::OnLeadership(bool leads) {
  node_.leads_placement = leads;
  current_from_.reset();
  if (!leads) return;
  const Duration wait = DECREE_BUG(NEW_LEADER_RAISES_BACKUP_ALARM) ? 0s : kFirstListingTimeout;
  current_from_ = node_.control_executor().Now() + wait;
}

// The monotonic clock also ages a backup whose time lies in the future.
bool BackupMonitor::IsStale(std::uint64_t recorded_age_ms) const {
  const BackupConfig& config = node_.config.backup;
  Executor& executor = node_.control_executor();
  if (config.location.empty() || !current_from_ || executor.Now() < *current_from_) return false;
  // In milliseconds, since three long intervals overflow a Duration.
  const auto limit_ms = static_cast<std::uint64_t>(config.every / 1ms) * kIntervalsUntilStale;
  auto age_ms = static_cast<std::uint64_t>((executor.Now() - known_since_) / 1ms);
  const WallMs now_ms = executor.WallNow();
  if (state_.time_ms != 0 && state_.time_ms < now_ms)
    age_ms = std::max<std::uint64_t>(age_ms, now_ms - state_.time_ms);
  return std::max(age_ms, recorded_age_ms) > limit_ms;
}

// The record outlasts the process, so a node that keeps restarting raises the alarm too.
BackupStatus BackupMonitor::status(const rebalance::BackupScheduleRecord& schedule,
                                   WallMs now) const {
  const BackupConfig& own = node_.config.backup;
  const bool recorded = !schedule.location.empty() && now > schedule.noted_ms;
  BackupStatus status{own, state_, !own.location.empty(), node_.awaits_restore,
                      IsStale(recorded ? now - schedule.noted_ms : 0)};
  if (!status.scheduled_here) status.config = {schedule.location, milliseconds(schedule.every_ms)};
  if (status.state.time_ms == 0 && status.config.location == schedule.location) {
    status.state.time_ms = schedule.backup_time_ms;
  }
  return status;
}

Status BackupMonitor::CheckRestoreWait() const {
  if (!node_.awaits_restore || node_.map_version == 0) return {};
  const std::string cause = state_.error.empty() ? "" : "; last error: " + state_.error;
  return Error(Errc::kUnavailable, kAwaitsRestore + cause);
}

}  // namespace decree::node
