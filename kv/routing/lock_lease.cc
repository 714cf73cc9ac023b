#include "kv/routing/lock_lease.h"

#include <algorithm>

#include "kv/base/bug.h"
#include "kv/base/check.h"

namespace decree {
namespace {

constexpr std::chrono::milliseconds kRenewalRetryDelay{50};

}  // namespace

std::chrono::milliseconds LockLease::Validity(std::chrono::milliseconds ttl,
                                              std::chrono::milliseconds safety_margin) {
  // A time daemon may slow the holder's clock by a twelfth, and speed up the shard's by as much.
  // The holder then counts 11/13 of the time that passes for the key, which is above 84%.
  const std::chrono::milliseconds span = ttl - safety_margin;
  return span / 100 * 84 + span % 100 * 84 / 100;  // in two parts, so that no ttl overflows
}

LockLease::LockLease(std::chrono::milliseconds validity, std::chrono::milliseconds interval,
                     Time sent)
    : validity_(validity),
      interval_(interval.count() != 0 ? interval : validity / 3),
      valid_until_(sent + validity_),
      next_renewal_(sent + interval_) {}

// The key's TTL began no earlier than `sent`, however late the answer is.
void LockLease::OnRenewed(Time sent, Time now) {
  DECREE_CHECK(sent <= now);
  if (IsValid(now)) valid_until_ = (DECREE_BUG(LOCK_VALID_FROM_ANSWER) ? now : sent) + validity_;
  next_renewal_ = sent + interval_;
}

void LockLease::OnRenewalFailed(Time now) {
  next_renewal_ = now + std::min(interval_, kRenewalRetryDelay);
}

}  // namespace decree
