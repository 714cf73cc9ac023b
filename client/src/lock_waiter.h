// One place in the queue of those who wait for a lock (decree/lock.h). Blocking.
//
// Each waiter writes a key of its own. These keys share a shard, so their versions give the order.
// The first waiter watches the lock and each other one its predecessor, so a release wakes only
// one. The queue only decides who tries next. The lock's own key excludes holders, also those that
// know nothing of this queue.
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

  // `id` is unique, and ends the value that this waiter writes to `key`. No request for the queue
  // lasts beyond the deadline.
  LockWaiter(const Client& client, std::string_view key, std::string id,
             Clock::time_point deadline);
  LockWaiter(const LockWaiter&) = delete;
  LockWaiter& operator=(const LockWaiter&) = delete;

  // Returns when the lock is free and no waiter is ahead, or at the deadline. Unless the lock is
  // known to be `contended`, it returns at once if the queue is empty.
  Status AwaitTurn(bool contended);
  // Must be the last call. It waits at most `max_wait` for the response. If the request fails, the
  // other waiters skip this one.
  void Leave(std::chrono::milliseconds max_wait);

 private:
  using Queue = std::vector<Row>;  // the first waiter first

  std::chrono::milliseconds RequestTimeout() const;
  Status FindQueue();
  Result<Queue> ReadQueue() const;
  Result<Queue> WaitersAhead();
  Result<std::optional<Clock::time_point>> HeldUntil() const;  // none: the lock is free
  Status AwaitRelease();
  Status AwaitPredecessor(const Queue& ahead);
  Status RemoveIfDead(const Queue& ahead);
  Status Watch(const std::string& key);
  Result<bool> AwaitDelete(const std::string& key, Clock::time_point until);

  const Client& client_;
  const std::string key_;
  const std::string id_;
  const Clock::time_point deadline_;
  const Clock::duration max_skip_delay_;
  std::string queue_prefix_;
  bool joined_ = false;  // its key may exist
  std::string watched_key_;
  std::optional<WatchStream> watch_;
};

}  // namespace decree::detail
