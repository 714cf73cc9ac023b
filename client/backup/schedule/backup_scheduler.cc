#include "client/backup/schedule/backup_scheduler.h"

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <exception>
#include <mutex>
#include <utility>

#include "client/backup/location/scratch_directory.h"
#include "client/backup/schedule/last_backup.h"
#include "client/backup/schedule/startup_restore.h"
#include "client/bulk/backup_threads.h"
#include "kv/base/host_process.h"
#include "kv/base/interrupt.h"
#include "kv/base/process_exit.h"

namespace decree::bulk {
namespace {

constexpr std::chrono::milliseconds kLeadCheckInterval{200};
// A program that runs for a moment should not wait longer for its store.
constexpr std::chrono::milliseconds kRestoreEndCheckInterval{10};
constexpr std::chrono::milliseconds kRestoreCheckInterval{500};
constexpr std::chrono::milliseconds kMaxRestoreRetry = std::chrono::seconds(15);
// Fetching a damaged backup again costs much, and helps only after somebody has repaired it.
constexpr std::chrono::milliseconds kDamagedRestoreRetry = std::chrono::minutes(1);
constexpr std::chrono::milliseconds kSlowRestore = std::chrono::seconds(10);
// Enough to release the cut, so that other nodes need not keep their checkpoints for a minute.
constexpr std::chrono::milliseconds kMaxSchedulerStopWait{500};
constexpr std::chrono::milliseconds kStopWithoutBackupTimeout = std::chrono::seconds(5);

// Whether only a person can remove the cause.
bool NeedsOperator(const Error& error) {
  return error == Errc::kUnauthorized || error == Errc::kCorruption ||
         error == Errc::kInvalidArgument || error == Errc::kImpossible ||
         error == Errc::kPreconditionFailed || error == Errc::kNoSpace || error == Errc::kNotFound;
}

std::chrono::milliseconds PauseAfter(const Status& attempt, std::chrono::milliseconds last_pause) {
  if (attempt) return kLeadCheckInterval;
  const Error& error = attempt.error();
  if (error == Errc::kLocked || error == Errc::kNotFound) return kRestoreCheckInterval;
  if (error == Errc::kCorruption) return kDamagedRestoreRetry;
  return std::clamp(2 * last_pause, kRestoreCheckInterval, kMaxRestoreRetry);
}

}  // namespace

// It owns all that the thread uses, because a thread that hangs is left behind.
class BackupScheduler::Loop {
 public:
  Loop(std::unique_ptr<BackupHost> host, ScheduleOptions options)
      : host_(std::move(host)), options_(std::move(options)) {}

  void Run();
  Status Finish();
  bool Stop();  // false: Run has not returned
  Status AwaitRestore(const std::function<bool()>& node_failed, std::chrono::milliseconds timeout);

 private:
  using Clock = std::chrono::steady_clock;
  enum class Stage : std::uint8_t { kRunning, kFinishing, kStopping };

  void RunUntilStop();
  Status RunLastBackup();
  std::chrono::milliseconds StepRestore(std::chrono::milliseconds last_pause);
  bool Sleep(std::chrono::milliseconds duration);  // false: it is to stop
  bool AwaitEnd(Stage stage, std::chrono::milliseconds timeout);
  std::chrono::milliseconds StopTimeout() const {
    return options_.stop_timeout.count() > 0 ? options_.stop_timeout : kStopWithoutBackupTimeout;
  }

  const std::unique_ptr<BackupHost> host_;
  const ScheduleOptions options_;
  BackupSchedule schedule_{*host_, options_};
  HeartbeatSender heartbeat_{*host_, options_};
  StartupRestore restore_{*host_, options_, schedule_, [this] { heartbeat_.OnClaimed(); }};
  std::atomic<Stage> stage_{Stage::kRunning};
  std::mutex mutex_;
  std::condition_variable changed_;
  std::optional<Status> result_;             // once Run has ended
  Status restore_status_;                    // of the last attempt
  Clock::time_point restore_failing_since_;  // if that is an error
};

// A failed check here harms no stored data, so the node goes on, and its alarm gets the reason.
void BackupScheduler::Loop::Run() {
  Status status;
  try {
    RunUntilStop();
    if (stage_ == Stage::kFinishing) status = RunLastBackup();
  } catch (const std::exception& failure) {
    const std::string reason =
        std::string("backups have stopped until a restart: ") + failure.what();
    host_->Log(LogLevel::kError, reason);
    host_->Update([&reason](BackupState& state) { state.error = reason; });
    status = Error(Errc::kImpossible, reason);
  }
  const std::lock_guard lock(mutex_);
  if (!status) restore_status_ = status;
  result_ = status;
  changed_.notify_all();
}

void BackupScheduler::Loop::RunUntilStop() {
  const StopCondition stopping = [this] { return stage_ != Stage::kRunning; };
  const StopScope scope(&stopping);
  ScratchDirectory::RemoveAbandoned(options_.data_directories.front());
  const PeriodicJob heartbeats = heartbeat_.Start();
  Clock::time_point restore_at = Clock::time_point::min();
  std::chrono::milliseconds restore_pause{0};
  for (std::chrono::milliseconds pause{0}; Sleep(pause);) {
    const PausableScope pausable(PausableScope::Work::kMaintenance);
    pause = kLeadCheckInterval;
    if (host_->AwaitsRestore()) {
      schedule_.OnNotLeading();
      if (!options_.restore_if_new || Clock::now() < restore_at) continue;
      restore_pause = StepRestore(restore_pause);
      restore_at = Clock::now() + restore_pause;
    } else if (!host_->LeadsPlacement()) {
      schedule_.OnNotLeading();
    } else {
      pause = std::min(pause, schedule_.Step());
    }
    // A restore may also end on another node, or by a command.
    if (!restore_status_ && !host_->AwaitsRestore()) {
      host_->Update([](BackupState& state) { state.error.clear(); });
      const std::lock_guard lock(mutex_);
      restore_status_ = {};
    }
  }
}

Status BackupScheduler::Loop::RunLastBackup() {
  const StopCondition stopping = [this] { return stage_ == Stage::kStopping; };
  const StopScope scope(&stopping);
  const TimeLimit limit(StopTimeout());
  const PausableScope pausable(PausableScope::Work::kMaintenance);
  return MakeLastBackup(*host_, options_, schedule_, heartbeat_);
}

// Returns the pause before the next attempt.
std::chrono::milliseconds BackupScheduler::Loop::StepRestore(std::chrono::milliseconds last_pause) {
  const Status attempt =
      schedule_.Attempt(kSlowRestore, std::bind_front(&StartupRestore::Step, &restore_));
  if (Interrupted()) return {};
  const std::string error = attempt ? "" : attempt.error().ToString();
  if (!attempt && (restore_status_ || restore_status_.error().ToString() != error)) {
    host_->Log(LogLevel::kWarn, "--restore-if-new: the store serves no data yet: " + error);
  }
  const std::lock_guard lock(mutex_);
  if (restore_status_) restore_failing_since_ = Clock::now();
  restore_status_ = attempt;
  changed_.notify_all();
  return PauseAfter(attempt, last_pause);
}

bool BackupScheduler::Loop::Sleep(std::chrono::milliseconds duration) {
  std::unique_lock lock(mutex_);
  return !changed_.wait_for(lock, duration, [this] { return stage_ != Stage::kRunning; });
}

bool BackupScheduler::Loop::AwaitEnd(Stage stage, std::chrono::milliseconds timeout) {
  std::unique_lock lock(mutex_);
  stage_ = stage;
  changed_.notify_all();
  return changed_.wait_for(lock, timeout, [this] { return result_.has_value(); });
}

Status BackupScheduler::Loop::Finish() {
  const bool ended = AwaitEnd(Stage::kFinishing, StopTimeout() + kMaxSchedulerStopWait);
  if (options_.stop_timeout.count() == 0 || (ended && *result_)) return {};
  Error cause(Errc::kDeadlineExceeded, "it took longer than backup-stop-timeout");
  if (ended && result_->error() != Errc::kCancelled) cause = result_->error();
  Error error(cause.code(), "the last backup to " + options_.location.name() +
                                " failed, so recent writes may be only in the data directories: " +
                                cause.detail());
  host_->Log(LogLevel::kError, error.ToString());
  return error;
}

bool BackupScheduler::Loop::Stop() {
  const bool ended = AwaitEnd(Stage::kStopping, kMaxSchedulerStopWait);
  host_->Disconnect();
  return ended;
}

Status BackupScheduler::Loop::AwaitRestore(const std::function<bool()>& node_failed,
                                           std::chrono::milliseconds timeout) {
  std::unique_lock lock(mutex_);
  while (options_.restore_if_new && host_->AwaitsRestore()) {
    if (node_failed()) return Error(Errc::kShuttingDown, "the node failed during the restore");
    if (!restore_status_) {
      const Error& error = restore_status_.error();
      // An owner that has crashed counts as running for a while.
      const auto silence = kSilentPeriods * HeartbeatPeriod(options_.every);
      const auto limit = error == Errc::kLocked ? timeout + silence : timeout;
      const bool overdue = timeout.count() > 0 && Clock::now() - restore_failing_since_ >= limit;
      if (overdue || NeedsOperator(error)) {
        return Error(error.code(), "restore_if_new: " + error.detail());
      }
    }
    changed_.wait_for(lock, kRestoreEndCheckInterval);
  }
  return {};
}

BackupScheduler::BackupScheduler(std::unique_ptr<BackupHost> host, ScheduleOptions options)
    : loop_(std::make_shared<Loop>(std::move(host), std::move(options))),
      thread_(StartThread([loop = loop_] { loop->Run(); })) {}

BackupScheduler::~BackupScheduler() { loop_->Stop() ? thread_.join() : thread_.detach(); }

Status BackupScheduler::AwaitRestore(const std::function<bool()>& node_failed,
                                     std::chrono::milliseconds timeout) const {
  return loop_->AwaitRestore(node_failed, timeout);
}

Status BackupScheduler::Finish() { return loop_->Finish(); }

}  // namespace decree::bulk
