// One event loop and its thread. A turn of the loop runs the posts and what they post in turn, then
// sends what they had to send, then looks at the sockets. Only a loop that sleeps is woken, once
// for whatever comes meanwhile.
#pragma once

#include <atomic>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <condition_variable>
#include <cstdint>
#include <exception>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "kv/base/executor.h"
#include "kv/base/random.h"
#include "kv/base/spare_time.h"
#include "server/net/asio.h"

namespace decree::net {

class Worker final : public Executor {
 public:
  Worker(std::size_t index, std::function<void(const std::string&)> fail);

  void Post(Task task) override;
  void PostLast(Task task) override;
  TimerId RunAt(Instant when, Task task) override { return timers_.Add(when, std::move(task)); }
  void Cancel(TimerId timer) override { timers_.Cancel(timer); }
  Instant Now() override;
  WallMs WallNow() override;
  std::optional<Duration> BusyTime() override;
  std::uint64_t RandomWord() override { return random_.Next(); }

  // For a task that writes out a buffer. On this worker it waits until nothing else is ready, or
  // for a millisecond and the tasks that are running by then, so that more messages share the
  // write.
  void PostFlush(Task task);

  // Like Post. But if the loop sleeps, a thread in a BlockingCall runs the task and what that posts
  // by itself. `may_lend` is asked while the loop cannot move on. It must be false if the loop has
  // sockets, whose handlers run inside its sleep, or if the task could lead to an application's
  // handler.
  void PostAwaited(Task task, const std::function<bool()>& may_lend);

  void Start();
  void RequestStop();  // any thread
  void Join();
  // After Join, on every worker the first before any the second: what is dropped may post, and wait
  // for the answer.
  void CloseMailbox();
  void DropTasks();

  std::size_t index() const { return index_; }
  asio::io_context& io() { return io_; }

 private:
  void Loop();
  void RunOnCaller() noexcept;
  bool IsRecalled();
  void AwaitWakeUp();
  bool RunPosts();
  bool RunMailbox();
  void RunLast();
  void RunBatch();
  void RunDue();
  void RunFlushes(bool idle);
  std::size_t Sleep();
  bool UseSpareTime(bool free);
  bool stopping() const { return stopping_.load(std::memory_order_relaxed); }

  const std::size_t index_;
  const std::function<void(const std::string&)> fail_;
  asio::io_context io_{1};
  asio::executor_work_guard<asio::io_context::executor_type> work_;
  // An eventfd, opened before the loop first sleeps. asio::post would wake the loop while holding
  // Asio's lock: the loop often preempts the poster, and then waits until the poster runs again.
  std::optional<asio::posix::stream_descriptor> wake_up_;
  std::uint64_t wake_up_count_ = 0;  // only a buffer to read into
  TimerQueue timers_;
  Random random_;
  Duration cpu_wait_{};  // as last read

  std::mutex mutex_;
  std::vector<Task> mailbox_;
  bool asleep_ = false;
  bool closed_ = false;
  bool in_sleep_ = false;  // the loop's own thread, whatever has been posted since
  bool lent_ = false;
  bool recalled_ = false;  // another thread has posted while the loop was lent
  std::condition_variable returned_;
  // Of the loop.
  Instant sleeps_until_;
  std::exception_ptr failure_;  // of a task on a caller's thread
  std::vector<Task> batch_;
  std::vector<Task> last_;
  std::vector<Task> flushes_;
  Instant flush_deadline_;
  SpareTime spare_;
  int waited_ = 0;  // turns, of the spare tasks
  std::atomic<bool> stopping_{false};
  std::thread thread_;
};

}  // namespace decree::net
