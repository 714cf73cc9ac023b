#include "server/node/context/purge_budget.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "kv/state/state_machine.h"

namespace decree::node {
namespace {

constexpr auto kFullPurge = static_cast<double>(store::kPurgedKeysPerSlot);
constexpr Duration kUsualPurgePause = 50ms;
// Replicated time advances with batches, and keys must vanish within 500 ms of their expiry.
constexpr Duration kThrottledPurgePause = 200ms;
// Every shard makes progress, and none takes the whole budget.
constexpr double kMinGrant = 4;
constexpr double kMaxGrant = 256;

}  // namespace

PurgeBudget::Grant PurgeBudget::Take(Instant now) {
  if (!clients_.IsActive(now)) return {store::kPurgedKeysPerSlot, kUsualPurgePause};
  const std::chrono::duration<double> elapsed = now - std::exchange(refilled_at_, now);
  keys_ = std::min(keys_ + elapsed.count() * kKeysPerSecond, kFullPurge);
  const double granted = std::clamp(keys_, kMinGrant, kMaxGrant);
  keys_ = std::max(0.0, keys_ - granted);
  return {static_cast<std::size_t>(granted), keys_ > 0 ? kUsualPurgePause : kThrottledPurgePause};
}

// Each put with a TTL pays for one removal, so that no rate of such puts outruns the budget.
std::uint32_t PurgePacer::LimitFor(std::size_t puts_with_ttl, Instant now) {
  credit_ += puts_with_ttl;
  if (now >= next_at_) {
    const PurgeBudget::Grant grant = budget_.Take(now);
    credit_ += grant.keys;
    next_at_ = now + grant.pause;
  } else if (credit_ < store::kPurgedKeysPerSlot / 2) {
    return 0;  // each purge costs a seek, however few keys it removes
  }
  const std::size_t limit = std::min(std::exchange(credit_, 0), store::kPurgedKeysPerSlot);
  return static_cast<std::uint32_t>(limit);
}

}  // namespace decree::node
