// One worker's event loop, as the node sees it: the seam for time and order. Real ones are Asio
// io_contexts with a thread each (server/net, client); the simulator has its own.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "kv/base/time.h"
#include "kv/base/timer_queue.h"

namespace decree {

class Executor {
 public:
  virtual ~Executor() = default;

  // Runs the task on this worker, later, in the order of the posts of one poster. Any thread may
  // call.
  virtual void Post(Task task) = 0;
  // Like Post, but after the other tasks of this turn where the executor has turns. For sending or
  // writing at once what they all produce.
  virtual void PostLast(Task task) { Post(std::move(task)); }
  // Runs the task on this worker at or after the instant, unless it is cancelled. Call both from
  // this worker, or once it has stopped.
  virtual TimerId RunAt(Instant when, Task task) = 0;
  virtual void Cancel(TimerId timer) = 0;
  // Read from the clock at each call, never cached: a process that was stopped must notice.
  virtual Instant Now() = 0;
  virtual WallMs WallNow() = 0;
  // From this worker's seeded stream. Call from this worker.
  virtual std::uint64_t RandomWord() = 0;
  // How long this worker has run or waited for a CPU; none if that is unknown. Call from it.
  virtual std::optional<Duration> BusyTime() { return std::nullopt; }
};

// One deadline that moves. Its task may refer to the timer's owner, because it ends with the timer.
class Timer {
 public:
  Timer() = default;
  Timer(const Timer&) = delete;
  Timer& operator=(const Timer&) = delete;
  ~Timer() { Cancel(); }

  // Replaces the previous task.
  void Set(Executor& executor, Instant when, Task task) {
    Cancel();
    executor_ = &executor;
    id_ = executor.RunAt(when, std::move(task));
  }
  void Cancel() {
    if (executor_ != nullptr) std::exchange(executor_, nullptr)->Cancel(id_);
  }

 private:
  Executor* executor_ = nullptr;
  TimerId id_;
};

}  // namespace decree
