#include "kv/base/process_exit.h"

#include <pthread.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <bit>
#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <mutex>
#include <optional>
#include <set>
#include <system_error>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/host_process.h"

namespace decree {
namespace {

// A thread that takes longer is waiting for the disk or for a paused thread.
constexpr std::chrono::milliseconds kMaxWaitForPause{500};
// No library's destructor takes this long, so the program's handler is waiting for something.
constexpr std::chrono::seconds kResumeAfter{1};
constexpr std::chrono::milliseconds kResumeCheckInterval{100};

struct ExitState {
  const ExitState* const parent = nullptr;  // keeps it reachable for leak checkers
  std::atomic<bool> exiting{false};
  std::atomic<int> running{0};  // threads in a scope that are not paused
  std::atomic<std::uint64_t> maintenance_jobs{0};
  std::atomic<std::uint64_t> loops{0};
  std::mutex wakes_mutex;
  std::set<const std::function<void()>*> wakes;
  std::mutex mutex;
  std::condition_variable changed;
  bool paused = false;
  std::atomic<bool> maintenance_ended{false};
  std::chrono::steady_clock::time_point resume_at;
};

thread_local std::optional<PausableScope::Work> current_work;
thread_local bool is_exiting_thread = false;

// Never destroyed. A child made by fork has none of the threads, so it gets a new one.
ExitState& ProcessExitState() {
  static ExitState* state = [] {
    ::pthread_atfork(nullptr, nullptr, [] { state = new ExitState{state}; });
    return new ExitState;
  }();
  return *state;
}

// On another thread, because a signal handler may call exit while its thread holds a loop's lock.
void WakeLoops(ExitState& state) {
  try {
    StartThread([&state] {
      const std::lock_guard lock(state.wakes_mutex);
      for (const auto* wake : state.wakes) (*wake)();
    }).detach();
  } catch (const std::system_error&) {
    return;  // a worker then pauses at its next event
  }
}

void PauseThreads() {
  ExitState& state = ProcessExitState();
  is_exiting_thread = true;
  std::unique_lock lock(state.mutex);
  if (std::exchange(state.paused, true)) return;
  state.exiting = true;
  state.resume_at = std::chrono::steady_clock::now() + kMaxWaitForPause + kResumeAfter;
  const int own = current_work ? 1 : 0;  // a callback may call exit
  if (state.running > own) WakeLoops(state);
  state.changed.wait_for(lock, kMaxWaitForPause, [&] { return state.running <= own; });
  state.resume_at = std::chrono::steady_clock::now() + kResumeAfter;
}

// A handler that is registered during exit runs right after the current one.
void ResumeThreads(ExitState& state) {
  if (!state.paused || std::atexit(PauseThreads) != 0) return;
  state.paused = false;
  state.changed.notify_all();
}

// exit destroys the thread-local objects of its thread before it runs any handler.
[[gnu::constructor]] void PauseWhenMainThreadExits() {
  struct Trigger {
    ~Trigger() { PauseThreads(); }
  };
  ProcessExitState();
  if (::syscall(SYS_gettid) != ::getpid()) return;  // gettid() needs glibc 2.30
  thread_local const Trigger trigger;
}

// For an exit on another thread. Libraries create static objects on first use, and only a handler
// that is registered later runs before their destructors. So it is registered again, ever more
// seldom.
void RenewExitHandler(std::atomic<std::uint64_t>& events) {
  if (std::has_single_bit(++events) && !IsExiting()) (void)std::atexit(PauseThreads);
}

}  // namespace

PausableScope::PausableScope(Work work) {
  DECREE_CHECK(!current_work);
  current_work = work;
  ++ProcessExitState().running;
  PauseIfExiting();
}

PausableScope::PausableScope(std::function<void()> wake) : PausableScope(Work::kRequests) {
  ExitState& state = ProcessExitState();
  wake_ = std::move(wake);
  {
    const std::lock_guard lock(state.wakes_mutex);
    state.wakes.insert(&wake_);
  }
  RenewExitHandler(state.loops);
  PauseIfExiting();
}

PausableScope::~PausableScope() {
  ExitState& state = ProcessExitState();
  if (std::exchange(current_work, {}) == Work::kMaintenance)
    RenewExitHandler(state.maintenance_jobs);
  if (wake_) {
    const std::lock_guard lock(state.wakes_mutex);
    state.wakes.erase(&wake_);
  }
  --state.running;
  if (!state.exiting) return;
  const std::lock_guard lock(state.mutex);
  state.changed.notify_all();
}

bool IsExiting() { return ProcessExitState().exiting; }

void PauseIfExiting() {
  if (!IsExiting() || !current_work || is_exiting_thread) return;
  ExitState& state = ProcessExitState();
  std::unique_lock lock(state.mutex);
  --state.running;
  state.changed.notify_all();
  const bool maintenance = current_work == PausableScope::Work::kMaintenance;
  while (state.paused || (maintenance && state.maintenance_ended)) {
    state.changed.wait_for(lock, kResumeCheckInterval);
    if (std::chrono::steady_clock::now() >= state.resume_at) ResumeThreads(state);
  }
  ++state.running;
}

void ResumeForExitHandler() {
  if (!is_exiting_thread) return;
  ExitState& state = ProcessExitState();
  const std::lock_guard lock(state.mutex);
  ResumeThreads(state);
}

void EndMaintenanceForExit() {
  PauseThreads();
  ProcessExitState().maintenance_ended = true;
}

bool HasMaintenanceEnded() { return ProcessExitState().maintenance_ended; }

}  // namespace decree
