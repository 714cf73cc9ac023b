#include "kv/fs/background_pool.h"

#include <pthread.h>
#include <sched.h>
#include <sys/prctl.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <system_error>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/host_process.h"
#include "kv/fs/idle_release.h"

namespace decree::store {
namespace {

thread_local const BackgroundPool* running_here = nullptr;  // whose thread this is

// A job must not preempt the worker that submits it. Unlike a lower priority, this policy keeps the
// thread's share of the CPU, so it cannot starve while it holds a lock. It may be refused.
void UseBatchPolicy(std::thread& thread) {
  const sched_param none{};
  pthread_setschedparam(thread.native_handle(), SCHED_BATCH, &none);
}

// The results of a job are freed soon after it, and cached blocks and memtables later. A busy
// thread never waits so long, and so keeps its memory for the next job.
template <class Predicate>
void WaitAndRelease(std::condition_variable& wake, std::unique_lock<std::mutex>& lock,
                    Predicate woken) {
  if (void (*const release)() = release_thread_memory) {
    for (const int pause_ms : {2, 10, 50, 250, 1250}) {
      if (wake.wait_for(lock, std::chrono::milliseconds(pause_ms), woken)) return;
      lock.unlock();
      release();
      lock.lock();
    }
  }
  wake.wait(lock, woken);
}

}  // namespace

void RowsUse::EngineGone() {
  const std::lock_guard lock(mutex_);
  engine_alive_ = false;
}

void RowsUse::SetDamageListener(std::function<void(const Error&)> listener) {
  const std::lock_guard lock(mutex_);
  damage_listener_ = std::move(listener);
}

void RowsUse::OnReadError(const Error& error) {
  if (error != Errc::kCorruption && error != Errc::kIo) return;
  const std::lock_guard lock(mutex_);
  if (engine_alive_ && damage_listener_) damage_listener_(error);
}

void RowsUse::DatabaseOpened() {
  const std::lock_guard lock(mutex_);
  ++databases_;
}

void RowsUse::DatabaseClosed() {
  const std::lock_guard lock(mutex_);
  DECREE_CHECK(databases_ > 0);
  --databases_;
  changed_.notify_all();
}

void RowsUse::JobQueued() {
  const std::lock_guard lock(mutex_);
  ++jobs_;
}

void RowsUse::JobDone() {
  const std::lock_guard lock(mutex_);
  --jobs_;
  changed_.notify_all();
}

bool RowsUse::engine_alive() const {
  const std::lock_guard lock(mutex_);
  return engine_alive_;
}

bool RowsUse::busy() const {
  const std::lock_guard lock(mutex_);
  return databases_ > 0 && jobs_ > 0;
}

Status RowsUse::AwaitClosed() {
  std::unique_lock lock(mutex_);
  if (engine_alive_) return Error(Errc::kConflict, "the database is still open");
  changed_.wait(lock, [this] { return databases_ == 0 || jobs_ == 0; });
  if (databases_ > 0) return Error(Errc::kConflict, "the database still has an open reader");
  return {};
}

BackgroundPool::BackgroundPool(std::function<void(Task)> later)
    : later_(std::move(later)), self_(std::make_shared<BackgroundPool*>(this)) {}

BackgroundPool::BackgroundPool(std::size_t threads) {
  for (std::size_t i = 0; i < std::max<std::size_t>(1, threads); ++i) {
    threads_.push_back(StartThread([this] { Run(); }));
    UseBatchPolicy(threads_.back());
  }
}

bool BackgroundPool::Submit(std::shared_ptr<RowsUse> use, Task job) {
  std::condition_variable* wake = nullptr;
  {
    const std::lock_guard lock(mutex_);
    if (stopping_) return false;
    if (use) use->JobQueued();
    jobs_.push_back({std::move(use), std::move(job)});
    if (!idle_.empty()) {
      wake = idle_.back();
      idle_.pop_back();
    } else if (threads_.size() < on_demand_.max_threads) {
      AddThread();
    }
  }
  if (wake != nullptr) wake->notify_one();
  if (later_) {
    later_([weak = std::weak_ptr<BackgroundPool*>(self_)] {
      if (const auto self = weak.lock()) (*self)->RunFirst();
    });
  }
  return true;
}

// The caller holds the mutex.
void BackgroundPool::AddThread() {
  try {
    threads_.push_back(StartThread([this] { Run(); }));
  } catch (const std::system_error&) {
    return;  // at the process's thread limit: the job waits, and the next one tries again
  }
  pthread_setname_np(threads_.back().native_handle(), on_demand_.thread_name);
  UseBatchPolicy(threads_.back());
}

void BackgroundPool::Help(const RowsUse& use) {
  while ((later_ || running_here == this) && use.busy() && RunFirst()) continue;
}

void BackgroundPool::Stop() {
  ResumeForExitHandler();
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    for (std::condition_variable* wake : std::exchange(idle_, {})) wake->notify_one();
  }
  for (std::thread& thread : threads_) thread.join();
  threads_.clear();
  while (RunFirst()) continue;
}

void BackgroundPool::Finish(Job job) {
  job.run();
  job.run = nullptr;  // gives up the database before the job counts as done
  if (job.use) job.use->JobDone();
}

bool BackgroundPool::RunFirst() {
  Job job;
  {
    const std::lock_guard lock(mutex_);
    if (jobs_.empty()) return false;
    job = std::move(jobs_.front());
    jobs_.pop_front();
  }
  Finish(std::move(job));
  return true;
}

void BackgroundPool::Run() {
  running_here = this;
  // Pauses are short, and the creating thread may have allowed its timers to be very late.
  constexpr unsigned long kTimerSlackNs = 50'000;
  ::prctl(PR_SET_TIMERSLACK, kTimerSlackNs);
  std::unique_lock lock(mutex_);
  std::condition_variable& wake = wakes_.emplace_back();
  for (;;) {
    while (jobs_.empty()) {
      if (stopping_) return;
      idle_.push_back(&wake);
      WaitAndRelease(wake, lock, [&] { return std::ranges::find(idle_, &wake) == idle_.end(); });
    }
    Job job = std::move(jobs_.front());
    jobs_.pop_front();
    lock.unlock();
    {
      const PausableScope pausable(on_demand_.work);
      std::optional<PacedScope> paced;
      if (on_demand_.scheduler) paced.emplace(*on_demand_.scheduler, on_demand_.priority);
      Finish(std::move(job));
    }
    lock.lock();
  }
}

}  // namespace decree::store
