#include "server/node/common/peer_health.h"

#include <algorithm>
#include <cmath>

#include "kv/base/mark.h"

namespace decree::node {
namespace {

constexpr Duration kMaxVoteLag = 100ms;
constexpr Duration kMinLeaseBackoff = 1s;
constexpr Duration kMaxLeaseBackoff = 32s;
constexpr Duration kLagDecayTime = 10s;

}  // namespace

// Each late vote prolongs the refusal. The backoff grows only when writes have waited again, and
// faster if no vote in between was early.
void PeerHealth::OnVoteDue(Instant due, Instant now, bool delays_write) {
  const Duration before = lag_;
  if (now <= due) {
    if (before > Duration()) lag_ = std::max(before - (due - now), Duration());
    return;
  }
  const Duration recent = RecentLag(now);
  const Instant from = std::clamp(counted_until_.exchange(now), due, now);
  recent_lag_ = recent + (now - from);
  lag_ = std::min(before + (now - from), kMaxVoteLag);
  if (lag_.load() < kMaxVoteLag) return;

  const bool always_late = before == kMaxVoteLag;
  const Duration allowed_for = now - refused_until_.load();
  Duration backoff = !always_late && allowed_for > kMaxLeaseBackoff ? Duration() : backoff_.load();
  if (delays_write && allowed_for >= Duration()) {
    SOMETIMES(slow_holder_loses_its_leases);
    backoff *= always_late ? 8 : 2;
  }
  backoff_ = std::clamp(backoff, kMinLeaseBackoff, kMaxLeaseBackoff);
  refused_until_ = now + backoff_.load();
}

Duration PeerHealth::RecentLag(Instant now) const {
  const double age = std::chrono::duration<double>(now - counted_until_.load()) / kLagDecayTime;
  return std::chrono::duration_cast<Duration>(recent_lag_.load() * std::exp(-std::max(age, 0.0)));
}

}  // namespace decree::node
