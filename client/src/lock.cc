#include "decree/lock.h"

#include <algorithm>
#include <random>
#include <thread>
#include <utility>

#include "client/src/lock_holder.h"
#include "client/src/lock_waiter.h"
#include "decree/client_backend.h"

namespace decree {
namespace {

constexpr std::chrono::milliseconds kFirstLockBackoff{4};
constexpr std::chrono::milliseconds kMaxLockBackoff{200};
constexpr std::chrono::milliseconds kMaxLeaveWait{50};
constexpr std::chrono::milliseconds kLongestLockWait = std::chrono::hours(24 * 365 * 100);

std::chrono::milliseconds ValidityOf(const LockOptions& options) {
  return LockLease::Validity(options.ttl, options.safety_margin);
}

Status CheckLockOptions(const LockOptions& options) {
  const auto invalid = [](const std::string& rule, std::chrono::milliseconds value) {
    return Error(Errc::kInvalidArgument, rule + ", got " + std::to_string(value.count()) + " ms");
  };
  if (options.ttl.count() <= 0) return invalid("ttl must be above zero", options.ttl);
  if (options.safety_margin.count() < 0) {
    return invalid("safety_margin must not be negative", options.safety_margin);
  }
  if (options.safety_margin > options.ttl / 2) {
    return invalid("ttl must be at least twice the safety_margin of " +
                       std::to_string(options.safety_margin.count()) + " ms",
                   options.ttl);
  }
  const std::chrono::milliseconds validity = ValidityOf(options);
  if (options.renew_interval.count() < 0 || options.renew_interval >= validity) {
    return invalid("renew_interval must be from 0 to below " + std::to_string(validity.count()) +
                       " ms, the ttl less its margins",
                   options.renew_interval);
  }
  return {};
}

std::string NewLockId(std::random_device& random) {
  std::string id;
  for (int digit = 0; digit < 32; ++digit) id += "0123456789abcdef"[random() % 16];
  return id;
}

// Reads first, so that a refusal adds nothing to the log, and so that a write with an unknown
// outcome is recognised by its value. Such a write is repeated, because its TTL began at an unknown
// time.
Result<detail::LockWrite> WriteLockKey(const Client& client, std::string_view key,
                                       const std::string& value, const LockOptions& options) {
  Error taken(Errc::kConflict, "the lock has another holder");
  const Result<Value> current = client.Get(key);
  if (!current && current.error() != Errc::kNotFound) return current.error();
  if (current && current->value != value) return taken;
  const LockLease::Time sent = detail::LockTime();
  const std::uint64_t restores_followed = detail::BackendOf(client)->RestoresFollowed();
  const WriteOptions write{.ttl = options.ttl};
  const Result<Version> written =
      current ? client.Cas(key, value, value, write) : client.PutIfAbsent(key, value, write);
  if (!written) return written.error() == Errc::kPreconditionFailed ? taken : written.error();
  if (detail::LockTime() >= sent + ValidityOf(options)) {
    return Error(Errc::kOutcomeUnknown, "writing the lock took longer than its ttl allows");
  }
  return detail::LockWrite{*written, sent, restores_followed};
}

// After the first write with an unknown outcome it tries again, even after the timeout. That write
// may arrive between the next attempt's read and its own write, so a conflict is checked once more.
Result<detail::LockWrite> TryLockKey(const Client& client, std::string_view key,
                                     const std::string& value, const LockOptions& options,
                                     std::optional<Error>& unknown) {
  Result<detail::LockWrite> written = WriteLockKey(client, key, value, options);
  if (!written && !unknown && MaybeApplied(written.error().code())) {
    unknown = written.error();
    written = WriteLockKey(client, key, value, options);
  }
  if (written || !unknown || written.error() != Errc::kConflict) return written;
  return WriteLockKey(client, key, value, options);
}

bool WorthWaitingForLock(Errc code) {
  if (code == Errc::kShuttingDown) return false;
  return code == Errc::kConflict || IsRetryable(code) || MaybeApplied(code);
}

// kConflict if the lock has another holder at the timeout.
Result<std::shared_ptr<detail::LockHolder>> AcquireLockHolder(const Client& client,
                                                              std::string_view key,
                                                              std::chrono::milliseconds timeout,
                                                              LockOptions options) {
  if (const Status valid = CheckLockOptions(options); !valid) return valid.error();
  using Clock = std::chrono::steady_clock;
  const Clock::time_point deadline = Clock::now() + std::clamp(timeout, {}, kLongestLockWait);
  std::random_device random;
  const std::string id = NewLockId(random);
  const std::string value = options.owner.empty() ? id : options.owner + " " + id;
  detail::LockWaiter waiter(client, key, id, deadline);
  std::optional<Error> unknown;  // of a write that may have left the key behind
  bool contended = false;
  for (auto backoff = kFirstLockBackoff;; backoff = std::min(2 * backoff, kMaxLockBackoff)) {
    // If the queue cannot be used, the lock is polled instead.
    const Status turn = timeout.count() > 0 ? waiter.AwaitTurn(contended) : Status();
    const Result<detail::LockWrite> written = TryLockKey(client, key, value, options, unknown);
    if (written) {
      waiter.Leave({});  // waiting for that would keep the lock idle
      auto holder = std::make_shared<detail::LockHolder>(client, std::string(key), value,
                                                         std::move(options), *written);
      holder->StartRenewing();
      return holder;
    }
    const Error error = written.error();
    const Clock::time_point now = Clock::now();
    if (now >= deadline || !WorthWaitingForLock(error.code())) {
      waiter.Leave(kMaxLeaveWait);
      return error == Errc::kConflict ? error : unknown.value_or(error);
    }
    contended |= error == Errc::kConflict;
    if (turn && error == Errc::kConflict) continue;
    const std::chrono::milliseconds jittered = backoff / 2 + backoff * (random() % 100) / 200;
    std::this_thread::sleep_until(std::min<Clock::time_point>(now + jittered, deadline));
  }
}

}  // namespace

Result<Lock> Lock::TryAcquire(const Client& client, std::string_view key, LockOptions options) {
  auto holder = AcquireLockHolder(client, key, {}, std::move(options));
  if (!holder) return holder.error();
  return Lock(std::move(*holder));
}

Result<Lock> Lock::Acquire(const Client& client, std::string_view key,
                           std::chrono::milliseconds timeout, LockOptions options) {
  auto holder = AcquireLockHolder(client, key, timeout, std::move(options));
  if (holder) return Lock(std::move(*holder));
  if (holder.error() != Errc::kConflict) return holder.error();
  return Error(Errc::kDeadlineExceeded, "the lock still has another holder after " +
                                            std::to_string(timeout.count()) + " ms");
}

Lock::Lock(std::shared_ptr<detail::LockHolder> holder) : holder_(std::move(holder)) {}

Lock::Lock(Lock&& other) noexcept = default;

Lock& Lock::operator=(Lock&& other) noexcept {  // NOLINT(bugprone-exception-escape): as in ~Lock
  if (this != &other) {
    (void)Release();
    holder_ = std::move(other.holder_);
  }
  return *this;
}

// NOLINTNEXTLINE(bugprone-exception-escape): shared_from_this cannot fail while holder_ owns it
Lock::~Lock() { (void)Release(); }

bool Lock::held() const { return holder_ && holder_->held(); }

Version Lock::fencing_token() const { return holder_ ? holder_->fencing_token() : Version{}; }

Status Lock::Release() { return holder_ ? holder_->Release() : Status(); }

}  // namespace decree
