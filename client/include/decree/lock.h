// A distributed lock: a key with a TTL, renewed in the background until it is released.
//
//   auto lock = decree::Lock::Acquire(db, "locks/report", 30s);
//   if (!lock) return Fail(lock.error().ToString());
//   while (lock->held() && MoreWork()) DoWork(lock->fencing_token());
//
// A process can pause between held() and its next action, and lose the lock meanwhile. So send the
// fencing token with each request to the protected resource, and let the resource reject tokens
// lower than the highest it has seen.
//
// Only Lock may write the key, and keys that begin with "<key>#waiters-", which exist while
// somebody waits. The lock is not reentrant. Its calls block, so do
// not make them in a completion handler that runs on a thread of Decree.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "decree/client.h"
#include "decree/result.h"
#include "decree/types.h"

namespace decree {

struct LockOptions {  // the defaults suit most programs
  // How long the key outlives its last renewal, and so how long a crashed holder blocks others.
  std::chrono::milliseconds ttl{10'000};
  // The holder considers the lock lost this long before the key can expire, plus 16% of the rest
  // for clock drift. At most half of the TTL. The default covers the largest step of a shard's
  // clock.
  std::chrono::milliseconds safety_margin{1000};
  // Time between renewals. Zero: a third of the TTL less the margins.
  std::chrono::milliseconds renew_interval{0};
  // The start of the key's value, to show operators who holds the lock. A random ID follows it.
  std::string owner{};  // NOLINT(readability-redundant-member-init): may be left out by callers
  // Called at most once, on the lock's own thread, if the lock is lost before it is released. It
  // must not throw. It may call Release.
  std::function<void(const Error& reason)> on_lost{};  // NOLINT: as above
};

namespace detail {

class LockHolder;

}  // namespace detail

// An acquired lock, with one thread that renews it. Thread-safe and movable; a lock that was moved
// from is not held. The client must outlive the lock, and must not be moved meanwhile.
class Lock {
 public:
  // Takes the lock if it is free. kConflict: it has another holder. kOutcomeUnknown: it is not
  // held, but its key may have been written and then blocks others for one TTL.
  static Result<Lock> TryAcquire(const Client& client, std::string_view key,
                                 LockOptions options = {});
  // Waits for the lock, also through outages. Waiters are served in their order, but TryAcquire,
  // a waiter at its timeout, and clients of earlier releases do not queue behind them. At the
  // timeout it tries once more, with the client's timeout. kDeadlineExceeded: it still
  // has another holder.
  static Result<Lock> Acquire(const Client& client, std::string_view key,
                              std::chrono::milliseconds timeout, LockOptions options = {});

  Lock(Lock&& other) noexcept;             // takes over the renewal
  Lock& operator=(Lock&& other) noexcept;  // releases this lock first
  ~Lock();                                 // calls Release and ignores its error

  // False once the lock is released or lost, and never true again. It turns false before another
  // client can acquire the lock, unless a frozen machine's clock stops, or the wall clocks of half
  // the nodes are wrong while a shard restarts. It makes no request.
  bool held() const;
  // Higher than the token of every earlier holder of this key. Renewals do not change it.
  Version fencing_token() const;
  // Stops renewing, waits for a running on_lost, and deletes the key if it is still this holder's.
  // After an error the key expires by its TTL. Later calls do nothing.
  Status Release();

 private:
  explicit Lock(std::shared_ptr<detail::LockHolder> holder);

  std::shared_ptr<detail::LockHolder> holder_;
};

}  // namespace decree
