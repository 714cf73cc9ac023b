#include "server/node/write/watch_clock.h"

#include <algorithm>

#include "kv/base/bug.h"
#include "kv/base/check.h"

namespace decree::node {
namespace {

constexpr WallMs kEarlyRenewalBurst = 8;
constexpr WallMs kFloorStepEveryMs = 250;

}  // namespace

// A batch of an earlier ballot may still be chosen, and knows nothing of this ballot's promises. So
// each ballot has its own id. It is random because a restored disk may repeat a ballot.
void WatchClock::WantLease() {
  if (WantsLease()) return;
  ballot_ = replica_.promised();
  stamp_.leader = context_.env().executor().RandomWord() | 1;
}

bool WatchClock::AwaitsLease() const {
  return WantsLease() && kv_.history().lease->holder != stamp_.leader;
}

void WatchClock::AdvanceTo(WallMs time_ms) {
  if (time_ms > clock_.Time() + context_.config().history.max_lead_ms()) return;
  stamp_.floor_ms = std::max(stamp_.floor_ms, time_ms);
}

// Each change of leader elsewhere may cost one. A shard whose time stays far behind that of the
// others would need one for every request, so only a burst is allowed.
bool WatchClock::TakeEarlyRenewal() {
  if (!WantsLease() || stamp_.floor_ms <= kv_.history().lease->horizon_ms) return false;
  const WallMs now = clock_.Time();
  if (now < next_early_renewal_ms_) return false;
  const WallMs period = context_.config().history.renew_ms;
  next_early_renewal_ms_ =
      std::max(next_early_renewal_ms_, now - std::min(now, kEarlyRenewalBurst * period)) + period;
  return true;
}

// A batch that is proposed already has its stamp, so the time stays until that is applied.
WallMs WatchClock::Close() {
  const bool idle = (replica_.inflight() == 0 && kv_.facts().applied == replica_.chosen()) ||
                    DECREE_BUG(TIME_CLOSED_OVER_OPEN_BATCH);
  if (idle && replica_.ReadyLeader() && WantsLease() && !AwaitsLease()) {
    const WallMs wanted = std::max(stamp_.floor_ms, clock_.Time());
    closed_ms_ = std::max(closed_ms_, std::min(wanted, kv_.history().lease->horizon_ms));
    stamp_.floor_ms = std::max(stamp_.floor_ms, closed_ms_);
  }
  return std::max({closed_ms_, kv_.facts().time_ms, kv_.history().lease->floor_ms});
}

// Clients of earlier releases never advance the time. While the floor is ahead of the clock, it
// therefore rises by itself, or all their events would have the same cursor.
WatchStamp WatchClock::Stamp(WallMs time_ms) {
  DECREE_CHECK(stamp_.floor_ms >= closed_ms_);
  if (!WantsLease()) return {};
  if (time_ms >= next_step_ms_) {
    next_step_ms_ = time_ms + kFloorStepEveryMs;
    stamp_.floor_ms = std::max(stamp_.floor_ms, kv_.history().lease->latest_ms + 1);
  }
  return stamp_;
}

}  // namespace decree::node
