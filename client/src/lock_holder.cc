#include "client/src/lock_holder.h"

#include <algorithm>
#include <ctime>
#include <utility>

#include "client/src/boot_time.h"
#include "decree/client_backend.h"
#include "kv/base/bug.h"
#include "kv/base/process_exit.h"

namespace decree::detail {

LockLease::Time LockTime() { return LockLease::Time(Duration{client::BootTime().ns}); }

LockHolder::LockHolder(const Client& client, std::string key, std::string value,
                       LockOptions options, LockWrite acquired)
    : client_(client),
      key_(std::move(key)),
      value_(std::move(value)),
      options_(std::move(options)),
      fencing_token_(acquired.version),
      restores_followed_(acquired.restores_followed),
      version_(acquired.version),
      lease_(LockLease::Validity(options_.ttl, options_.safety_margin), options_.renew_interval,
             acquired.sent) {}

// The thread is still attached only if on_lost destroyed the Lock.
LockHolder::~LockHolder() {
  if (thread_.joinable()) thread_.detach();
}

void LockHolder::StartRenewing() {
  const std::lock_guard guard(mutex_);
  thread_ = StartThread([self = shared_from_this()] {
    const std::optional<Error> lost = self->RenewUntilEnd();
    const PausableScope pausable(PausableScope::Work::kRequests);
    if (lost && self->options_.on_lost) self->options_.on_lost(*lost);
  });
}

bool LockHolder::held() const {
  if (fork_.forked()) return false;
  const std::lock_guard guard(mutex_);
  return !released_ && !replaced_ && !WasRestored() && lease_.IsValid(LockTime());
}

// The backup may hold the lock's key, but not all that was written under the lock.
bool LockHolder::WasRestored() const {
  return BackendOf(client_)->RestoresFollowed() != restores_followed_;
}

// Renewals are asynchronous, so that a stalled one delays neither the report of a loss nor Release.
std::optional<Error> LockHolder::RenewUntilEnd() {
  std::unique_lock guard(mutex_);
  while (!released_) {
    if (WasRestored()) return Error(Errc::kConflict, "the store was restored from a backup");
    if (replaced_) return Error(Errc::kConflict, "the lock's key was deleted or overwritten");
    const LockLease::Time now = LockTime();
    if (!lease_.IsValid(now)) {
      return Error(
          Errc::kDeadlineExceeded,
          "the lock was not renewed in time" + (last_failure_.empty() ? "" : ": " + last_failure_));
    }
    if (renewing_ || now < lease_.next_renewal()) {
      const LockLease::Time end = lease_.valid_until();
      changed_.wait_for(guard, (renewing_ ? end : std::min(end, lease_.next_renewal())) - now);
      continue;
    }
    renewing_ = true;
    guard.unlock();
    SendRenewal();
    guard.lock();
  }
  return std::nullopt;
}

void LockHolder::SendRenewal() {
  client_.AsyncCas(key_, value_, value_, WriteOptions{.ttl = options_.ttl},
                   [weak = weak_from_this(), sent = LockTime()](const Result<Version>& result) {
                     if (const auto self = weak.lock()) self->OnRenewal(sent, result);
                   });
}

void LockHolder::OnRenewal(LockLease::Time sent, const Result<Version>& result) {
  const std::lock_guard guard(mutex_);
  const LockLease::Time now = LockTime();
  renewing_ = false;
  if (result) {
    version_ = *result;
    lease_.OnRenewed(DECREE_BUG(HOLDER_COUNTS_FROM_ANSWER) ? now : sent, now);
    last_failure_.clear();
  } else if (result.error() == Errc::kPreconditionFailed) {
    replaced_ = true;
  } else {
    lease_.OnRenewalFailed(now);
    last_failure_ = result.error().ToString();
  }
  changed_.notify_all();
}

Status LockHolder::Release() {
  if (fork_.forked()) {  // the parent still holds the lock
    Abandon(shared_from_this());
    return InheritedHandleError();
  }
  std::unique_lock guard(mutex_);
  const bool first = !std::exchange(released_, true);
  const Version version = version_;
  // on_lost cannot join its own thread. That is left to a later call, or to the destructor.
  std::thread thread;
  if (thread_.get_id() != std::this_thread::get_id()) thread = std::move(thread_);
  guard.unlock();
  changed_.notify_all();
  if (thread.joinable()) thread.join();
  return first ? DeleteOwnKey(version) : Status();
}

// A renewal with an unknown outcome may have changed the version. Only a finite number of those
// were sent, so the loop ends.
Status LockHolder::DeleteOwnKey(Version version) const {
  for (;;) {
    const Result<bool> deleted = client_.Del(key_, {.if_version = version});
    if (deleted) return {};
    if (deleted.error() != Errc::kPreconditionFailed) return deleted.error();
    const Result<Value> current = client_.Get(key_);
    if (!current && current.error() != Errc::kNotFound) return current.error();
    if (!current || current->value != value_) return {};
    version = current->version;
  }
}

}  // namespace decree::detail
