// One place in the queue of those who wait for a lock (decree/lock.h). Blocking.
//
// The queue is a key in the lock's shard, with one line per waiter. It only decides who tries next.
// The lock's own key excludes holders, also those that know nothing of the queue.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "decree/client.h"

namespace decree::detail {

class LockWaiter {
 public:
  using Clock = std::chrono::steady_clock;

  // `id` is unique, has no line feed, and ends the value that this waiter writes to `key`.
  LockWaiter(const Client& client, std::string_view key, std::string id);
  ~LockWaiter();  // leaves the queue; if that fails, the others skip it
  LockWaiter(const LockWaiter&) = delete;
  LockWaiter& operator=(const LockWaiter&) = delete;

  // Returns when the lock is free and no waiter is ahead, or at the deadline. Unless the lock is
  // known to be `contended`, it returns at once if the queue is empty.
  Status AwaitTurn(Clock::time_point deadline, bool contended);

 private:
  struct Queue {
    std::vector<std::string> ids;
    Version version;
  };

  Status FindQueueKey();
  Result<Queue> Read() const;
  Status Write(const Queue& queue) const;  // kPreconditionFailed: it has changed since it was read
  Result<Queue> Join();
  Result<std::optional<Clock::time_point>> HeldUntil() const;  // none: the lock is free
  Status AwaitChange(Clock::time_point until, bool lock_is_free);

  const Client& client_;
  const std::string key_;
  const std::string id_;
  std::string queue_key_;
  bool joined_ = false;
  std::optional<WatchStream> changes_;
};

}  // namespace decree::detail
