#include "server/net/worker.h"

#include <fstream>
#include <pthread.h>
#include <sys/eventfd.h>
#include <time.h>

#include <algorithm>
#include <cerrno>
#include <random>
#include <system_error>
#include <utility>

#include "kv/base/blocking_call.h"
#include "kv/base/check.h"
#include "kv/base/host_process.h"
#include "kv/base/interrupt.h"
#include "kv/base/own_thread.h"
#include "kv/base/process_exit.h"

namespace decree::net {
namespace {

// Of one turn, so that neither posts nor sockets nor timers wait for long.
constexpr int kRounds = 16;
constexpr std::size_t kHandlers = 64;
// Turns until a spare task is told that no spare time has come.
constexpr int kSpareTurns = 4;
constexpr Duration kMaxFlushDelay = 1ms;

thread_local const Worker* running_here = nullptr;

// Makes the calling thread the one that runs a worker's tasks. They cannot be left half done, so
// the application's requests to stop its thread do not apply to them.
class LoopScope {
 public:
  LoopScope(const Worker& worker, SpareTime& spare) {
    DECREE_CHECK(!on_own_thread);
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &cancel_state_);
    on_own_thread = true;
    running_here = &worker;
    spare_time = &spare;
  }
  ~LoopScope() {
    on_own_thread = false;
    running_here = nullptr;
    spare_time = nullptr;
    pthread_setcancelstate(cancel_state_, nullptr);
  }
  LoopScope(const LoopScope&) = delete;
  LoopScope& operator=(const LoopScope&) = delete;

 private:
  const StopScope stop_scope_{nullptr};
  int cancel_state_ = PTHREAD_CANCEL_ENABLE;
};

std::uint64_t Seed() {
  std::random_device device;
  return (std::uint64_t{device()} << 32) | device();
}

std::int64_t ReadClock(clockid_t clock) {
  timespec t{};
  clock_gettime(clock, &t);
  return std::int64_t{t.tv_sec} * 1'000'000'000 + t.tv_nsec;
}

}  // namespace

Worker::Worker(std::size_t index, std::function<void(const std::string&)> fail)
    : index_(index), fail_(std::move(fail)), work_(io_.get_executor()), random_(Seed()) {}

void Worker::Post(Task task) {
  {
    std::lock_guard lock(mutex_);
    if (closed_) return;
    mailbox_.push_back(std::move(task));
    recalled_ = recalled_ || (lent_ && running_here != this);
    if (!std::exchange(asleep_, false)) return;
  }
  ::eventfd_write(wake_up_->native_handle(), 1);
}

void Worker::PostAwaited(Task task, const std::function<bool()>& may_lend) {
  if (BlockingCall::AcceptsWork() && !IsExiting()) {
    const std::lock_guard lock(mutex_);
    if (asleep_ && may_lend()) {
      mailbox_.push_back(std::move(task));
      // A signal handler that calls `exit` would never return the loop.
      BlockingCall::Assign([this, signals = std::make_shared<SignalBlock>()] { RunOnCaller(); });
      asleep_ = false;
      lent_ = true;
      return;
    }
  }
  Post(std::move(task));
}

// One write and its sync. Timers, and whatever other threads post, are left to the loop's own
// thread, because they may run the application's callbacks.
void Worker::RunOnCaller() noexcept {
  bool finished = false;
  try {
    const LoopScope scope(*this, spare_);
    if (!RunPosts() && !IsRecalled() && UseSpareTime(true)) RunPosts();
    finished = last_.empty() && flushes_.empty() && spare_.empty() &&
               timers_.first() >= sleeps_until_;
  } catch (...) {
    failure_ = std::current_exception();
  }
  // Once the lock is free, the worker may be destroyed.
  const std::lock_guard lock(mutex_);
  DECREE_CHECK(lent_ && !asleep_);
  lent_ = recalled_ = false;
  if (!in_sleep_) return returned_.notify_one();
  asleep_ = finished && mailbox_.empty();
  if (!asleep_) ::eventfd_write(wake_up_->native_handle(), 1);
}

bool Worker::IsRecalled() {
  const std::lock_guard lock(mutex_);
  return recalled_;
}

void Worker::AwaitWakeUp() {
  wake_up_->async_read_some(asio::buffer(&wake_up_count_, sizeof wake_up_count_),
                            [this](const boost::system::error_code& error, std::size_t) {
                              if (error) throw std::system_error(error, "reading an eventfd");
                              AwaitWakeUp();
                            });
}

void Worker::PostLast(Task task) {
  if (running_here != this) return Post(std::move(task));
  last_.push_back(std::move(task));
}

void Worker::PostFlush(Task task) {
  if (running_here != this) return Post(std::move(task));
  if (flushes_.empty()) flush_deadline_ = Now() + kMaxFlushDelay;
  flushes_.push_back(std::move(task));
}

void Worker::RunFlushes(bool idle) {
  if (flushes_.empty() || (!idle && Now() < flush_deadline_)) return;
  batch_.swap(flushes_);
  RunBatch();
}

// False: there was nothing.
bool Worker::RunMailbox() {
  {
    std::lock_guard lock(mutex_);
    if (!recalled_) batch_.swap(mailbox_);
  }
  if (batch_.empty()) return false;
  RunBatch();
  return true;
}

void Worker::RunBatch() {
  for (Task& task : batch_) {
    if (stopping()) break;
    std::exchange(task, nullptr)();
  }
  batch_.clear();
}

// What posts lead to is run in the same turn. True: more wait.
bool Worker::RunPosts() {
  for (int round = 0; round < kRounds; ++round) {
    RunFlushes(/*idle=*/false);
    if (RunMailbox()) continue;
    if (last_.empty()) return false;
    RunLast();
  }
  RunLast();
  return true;
}

// One of them may fill an outbox, which must be written before this thread waits for a sync.
void Worker::RunLast() {
  while (!last_.empty()) {
    batch_.swap(last_);
    RunBatch();
  }
}

void Worker::RunDue() {
  const Instant now = Now();
  while (timers_.first() <= now && !stopping()) timers_.RunFirst();
}

// Until a post, a timer, or something at a socket, which it handles.
std::size_t Worker::Sleep() {
  const Duration wait = std::min<Duration>(std::chrono::hours(1), timers_.first() - Now());
  if (wait <= Duration{0} || !last_.empty()) return 0;
  sleeps_until_ = timers_.first();
  {
    std::lock_guard lock(mutex_);
    if (!mailbox_.empty()) return 0;
    asleep_ = in_sleep_ = true;
  }
  const std::size_t handled = io_.run_one_for(wait);
  std::unique_lock lock(mutex_);
  asleep_ = in_sleep_ = false;
  returned_.wait(lock, [this] { return !lent_; });
  if (failure_) std::rethrow_exception(failure_);
  return handled;
}

// True: it may have taken a while.
bool Worker::UseSpareTime(bool free) {
  if (spare_.empty() || (!free && ++waited_ < kSpareTurns)) return false;
  waited_ = 0;
  spare_.Use(free);
  return free;
}

// CLOCK_BOOTTIME counts suspend: a paused machine must notice how much time went by.
Instant Worker::Now() { return Instant{ReadClock(CLOCK_BOOTTIME)}; }

// The wait includes throttling by a cgroup. Without /proc, only the CPU time counts.
std::optional<Duration> Worker::BusyTime() {
  std::ifstream statistics("/proc/thread-self/schedstat");
  statistics.imbue(std::locale::classic());
  std::int64_t ran_ns = 0;
  if (std::int64_t waited_ns = 0; statistics >> ran_ns >> waited_ns) {
    cpu_wait_ = Duration(waited_ns);
  }
  return Duration(ReadClock(CLOCK_THREAD_CPUTIME_ID)) + cpu_wait_;
}

WallMs Worker::WallNow() { return static_cast<WallMs>(ReadClock(CLOCK_REALTIME) / 1'000'000); }

void Worker::Start() {
  thread_ = StartThread([this] { Loop(); });
  pthread_setname_np(thread_.native_handle(), ("decree-w" + std::to_string(index_)).c_str());
}

void Worker::Loop() {
  const LoopScope scope(*this, spare_);
  const PausableScope pausable([this] { Post([] {}); });
  try {
    const int descriptor = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (descriptor < 0) throw std::system_error(errno, std::generic_category(), "eventfd");
    wake_up_.emplace(io_, descriptor);
    AwaitWakeUp();
    while (!stopping()) {
      bool more = RunPosts();
      PauseIfExiting();
      RunDue();
      more = more || !last_.empty();
      std::size_t handled = more || !spare_.empty() || !flushes_.empty() ? 0 : Sleep();
      while (handled < kHandlers && io_.poll_one() > 0) ++handled;
      const bool idle = !more && handled == 0;
      RunFlushes(idle);  // first, because a spare task may wait for a sync
      if (!UseSpareTime(idle)) continue;
      // What came meanwhile is heard before any timer judges the silence.
      for (std::size_t heard = 0; heard < kHandlers && io_.poll_one() > 0;) ++heard;
    }
  } catch (const std::exception& failure) {
    fail_(failure.what());
  } catch (...) {
    fail_("unknown exception (not a std::exception)");
  }
}

void Worker::RequestStop() {
  stopping_.store(true, std::memory_order_relaxed);
  io_.stop();
}

void Worker::Join() {
  if (thread_.joinable()) thread_.join();
}

void Worker::CloseMailbox() {
  std::lock_guard lock(mutex_);
  closed_ = true;
}

void Worker::DropTasks() {
  std::vector<Task> dropped;
  {
    std::lock_guard lock(mutex_);
    dropped.swap(mailbox_);
  }
  // What a task holds may post from its destructor: that finds the mailbox closed.
  dropped.clear();
  batch_.clear();
  last_.clear();
  flushes_.clear();
  spare_.Drop();
  timers_.Clear();
}

}  // namespace decree::net
