#include "server/embedded/backup_scheduler.h"

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <exception>
#include <mutex>
#include <utility>

#include "client/backup/location/scratch_directory.h"
#include "kv/base/host_process.h"
#include "kv/base/interrupt.h"
#include "kv/base/process_exit.h"
#include "server/embedded/backup_host.h"
#include "server/embedded/backup_schedule.h"
#include "server/embedded/startup_restore.h"

namespace decree {
namespace {

constexpr std::chrono::milliseconds kLeadCheckInterval{200};
constexpr std::chrono::milliseconds kRestoreCheckInterval{500};
constexpr std::chrono::milliseconds kMaxRestoreRetry = std::chrono::seconds(15);
// Fetching a damaged backup again costs much, and helps only after somebody has repaired it.
constexpr std::chrono::milliseconds kDamagedRestoreRetry = std::chrono::minutes(1);
constexpr std::chrono::milliseconds kSlowRestore = std::chrono::seconds(10);
// Enough to release the cut, so that other nodes need not keep their checkpoints for a minute.
constexpr std::chrono::milliseconds kMaxSchedulerStopWait{500};

// Whether only a person can remove the cause.
bool NeedsOperator(const Error& error) {
  return error == Errc::kUnauthorized || error == Errc::kCorruption ||
         error == Errc::kInvalidArgument || error == Errc::kImpossible ||
         error == Errc::kPreconditionFailed || error == Errc::kNoSpace;
}

}  // namespace

// It owns all that the thread uses, because a thread that hangs is left behind.
class BackupScheduler::Loop {
 public:
  Loop(net::Server& server, const objects::Location& location, const NodeOptions& options)
      : host_(server),
        location_name_(location.name()),
        data_dir_(options.dirs.front()),
        restore_(host_, location, options.dirs.front()),
        schedule_(host_, location, options) {}

  void Run();
  bool Stop();  // false: Run has not returned
  Status AwaitRestore(const NodeGate& node_gate, std::chrono::milliseconds timeout);

 private:
  using Clock = std::chrono::steady_clock;

  void RunRestore();
  void RunSchedule();
  void OnRestoreAttempt(const Status& attempt);
  bool Sleep(std::chrono::milliseconds duration);  // false: it is to stop

  BackupHost host_;
  const std::string location_name_;
  const std::string data_dir_;
  StartupRestore restore_;
  BackupSchedule schedule_;
  std::atomic<bool> stopping_{false};
  std::mutex mutex_;
  std::condition_variable changed_;
  bool ended_ = false;
  Status restore_status_;                    // of the last attempt
  Clock::time_point restore_failing_since_;  // if that is an error
};

// A failed check here harms no stored data, so the node goes on, and its alarm gets the reason.
void BackupScheduler::Loop::Run() {
  const StopCondition stopping = [this] { return stopping_.load(); };
  const StopScope scope(&stopping);
  Status status;
  try {
    bulk::ScratchDirectory::RemoveAbandoned(data_dir_);
    RunRestore();
    RunSchedule();
  } catch (const std::exception& failure) {
    const std::string reason =
        std::string("backups have stopped until a restart: ") + failure.what();
    host_.Log(LogLevel::kError, reason);
    host_.Update([&reason](node::BackupState& state) { state.error = reason; });
    status = Error(Errc::kImpossible, reason);
  }
  const std::lock_guard lock(mutex_);
  if (!status) restore_status_ = status;
  ended_ = true;
  changed_.notify_all();
}

void BackupScheduler::Loop::RunRestore() {
  std::chrono::milliseconds pause{0};
  while (host_.AwaitsRestore() && Sleep(pause)) {
    const PausableScope pausable(PausableScope::Work::kMaintenance);
    const Status attempt =
        host_.ReportIfSlow(location_name_, kSlowRestore, [this] { return restore_.Step(); });
    if (Interrupted()) return;
    OnRestoreAttempt(attempt);
    pause = attempt ? kRestoreCheckInterval
            : attempt.error() == Errc::kCorruption
                ? kDamagedRestoreRetry
                : std::clamp(2 * pause, kRestoreCheckInterval, kMaxRestoreRetry);
  }
}

void BackupScheduler::Loop::OnRestoreAttempt(const Status& attempt) {
  const std::string error = attempt ? "" : attempt.error().ToString();
  host_.Update([&error](node::BackupState& state) { state.error = error; });
  if (!attempt) {
    host_.Log(LogLevel::kWarn, "--restore-if-new: this node serves no data yet: " + error);
  }
  const std::lock_guard lock(mutex_);
  if (restore_status_) restore_failing_since_ = Clock::now();
  restore_status_ = attempt;
  changed_.notify_all();
}

void BackupScheduler::Loop::RunSchedule() {
  Clock::time_point step_at = Clock::time_point::min();
  std::chrono::milliseconds pause{0};
  while (Sleep(pause)) {
    pause = kLeadCheckInterval;
    if (!host_.LeadsPlacement()) {
      step_at = Clock::time_point::min();
      continue;
    }
    if (const Clock::time_point now = Clock::now(); now >= step_at) {
      const PausableScope pausable(PausableScope::Work::kMaintenance);
      step_at = now + schedule_.Step();
    }
    pause = std::min(pause, std::chrono::ceil<std::chrono::milliseconds>(step_at - Clock::now()));
  }
}

bool BackupScheduler::Loop::Sleep(std::chrono::milliseconds duration) {
  std::unique_lock lock(mutex_);
  return !changed_.wait_for(lock, duration, [this] { return stopping_.load(); });
}

bool BackupScheduler::Loop::Stop() {
  std::unique_lock lock(mutex_);
  stopping_ = true;
  changed_.notify_all();
  const bool ended = changed_.wait_for(lock, kMaxSchedulerStopWait, [this] { return ended_; });
  lock.unlock();
  host_.Disconnect();
  return ended;
}

Status BackupScheduler::Loop::AwaitRestore(const NodeGate& node_gate,
                                           std::chrono::milliseconds timeout) {
  std::unique_lock lock(mutex_);
  while (host_.AwaitsRestore()) {
    if (node_gate.failed()) return Error(Errc::kShuttingDown, "the node failed during the restore");
    if (!restore_status_) {
      const Error& error = restore_status_.error();
      const bool overdue = timeout.count() > 0 && Clock::now() - restore_failing_since_ >= timeout;
      if (overdue || NeedsOperator(error)) {
        return Error(error.code(), "restore_if_new: " + error.detail());
      }
    }
    changed_.wait_for(lock, kLeadCheckInterval);
  }
  return {};
}

Result<std::unique_ptr<BackupScheduler>> BackupScheduler::Start(net::Server& server,
                                                                const NodeOptions& options) {
  if (options.backup_to.empty()) return std::unique_ptr<BackupScheduler>();
  const Result<objects::Location> location = objects::Location::Parse(options.backup_to);
  if (!location) return location.error();
  return std::unique_ptr<BackupScheduler>(
      new BackupScheduler(std::make_shared<Loop>(server, *location, options)));
}

BackupScheduler::BackupScheduler(std::shared_ptr<Loop> loop)
    : loop_(std::move(loop)), thread_(StartThread([loop = loop_] { loop->Run(); })) {}

BackupScheduler::~BackupScheduler() { loop_->Stop() ? thread_.join() : thread_.detach(); }

Status BackupScheduler::AwaitRestore(const NodeGate& node_gate,
                                     std::chrono::milliseconds timeout) const {
  return loop_->AwaitRestore(node_gate, timeout);
}

}  // namespace decree
