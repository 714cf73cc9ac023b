// Starts asynchronous jobs in order of arrival, with a limit on how many are unfinished. Not
// thread-safe.
#pragma once

#include <cstddef>
#include <deque>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/executor.h"

namespace decree::node {

class ConcurrencyLimit {
 public:
  explicit ConcurrencyLimit(std::size_t limit) : limit_(limit) { DECREE_CHECK(limit > 0); }

  // Calls `start` now or from a later Finish. Its job must call Finish once, in a later task.
  void Start(Task start) {
    if (running_ == limit_) return waiting_.push_back(std::move(start));
    ++running_;
    start();
  }

  void Finish() {
    DECREE_CHECK(running_ > 0);
    --running_;
    if (waiting_.empty()) return;
    Task next = std::move(waiting_.front());
    waiting_.pop_front();
    Start(std::move(next));
  }

 private:
  const std::size_t limit_;
  std::size_t running_ = 0;
  std::deque<Task> waiting_;
};

}  // namespace decree::node
