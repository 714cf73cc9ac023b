// The timers of one thread, which its Executor runs. Not thread-safe.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "kv/base/time.h"

namespace decree {

using Task = std::function<void()>;

// Orders timers by their time, and those of equal time by their creation.
struct TimerId {
  Instant when = kNever;
  std::uint64_t sequence = 0;
  auto operator<=>(const TimerId&) const = default;
};

class TimerQueue {
 public:
  TimerQueue() = default;
  TimerQueue(const TimerQueue&) = delete;
  TimerQueue& operator=(const TimerQueue&) = delete;
  ~TimerQueue() { Clear(); }

  TimerId Add(Instant when, Task task) {
    return tasks_.emplace(TimerId{when, ++last_sequence_}, std::move(task)).first->first;
  }
  // A task leaves the queue before it runs or is destroyed, because either may cancel others. These
  // two ignore a timer that has run or was cancelled.
  void Cancel(TimerId id) { tasks_.extract(id); }
  void Run(TimerId id) {
    if (const auto entry = tasks_.extract(id)) entry.mapped()();
  }
  void RunFirst() { tasks_.extract(tasks_.begin()).mapped()(); }
  void Clear() { std::exchange(tasks_, {}); }

  Instant first() const { return tasks_.empty() ? kNever : tasks_.begin()->first.when; }
  std::size_t size() const { return tasks_.size(); }

 private:
  std::map<TimerId, Task> tasks_;
  std::uint64_t last_sequence_ = 0;
};

}  // namespace decree
