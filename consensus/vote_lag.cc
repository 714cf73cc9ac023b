#include "consensus/vote_lag.h"

#include <algorithm>
#include <utility>

#include "kv/base/mark.h"

namespace decree::consensus {
namespace {

// A voter may take twice as long as the quorum, and this much more.
constexpr Duration kToleratedLag = 1ms;
constexpr Duration kMaxExcessLag = 100ms;
// A voter whose disk hangs still answers heartbeats, and would hold up writes for ever.
constexpr Duration kMaxOpenLag = 25ms;
constexpr Duration kMinLeaseBackoff = 1s;
constexpr Duration kMaxLeaseBackoff = 32s;

}  // namespace

void VoteLag::OnProposed(Slot slot, Instant now) {
  if (slot_) return;
  slot_ = slot;
  proposed_at_ = now;
}

void VoteLag::OnVotes(Slot quorum, Slot voted, bool holds_lease, Instant now) {
  if (!slot_ || quorum < slot_) return;
  if (!quorum_at_) {
    quorum_at_ = now;
    held_lease_ = holds_lease;
  }
  if (voted < slot_) return;
  AddSample((now - *quorum_at_) - (*quorum_at_ - proposed_at_) - kToleratedLag, now);
  slot_ = {};
  quorum_at_.reset();
}

// Each late vote prolongs the refusal. The backoff grows only when writes have waited again, and
// faster if no vote in between was prompt, as with a distant voter of a rarely written shard.
void VoteLag::AddSample(Duration excess, Instant now) {
  const Duration before =
      std::exchange(excess_, std::clamp(excess_ + excess, Duration(), kMaxExcessLag));
  if (excess_ < kMaxExcessLag) return;
  const bool always_late = before == kMaxExcessLag;
  if (!always_late && now - refused_until_ > kMaxLeaseBackoff) backoff_ = {};
  if (held_lease_ && now >= refused_until_) {
    SOMETIMES(consensus_slow_holder_loses_its_lease);
    backoff_ *= always_late ? 8 : 2;
  }
  backoff_ = std::clamp(backoff_, kMinLeaseBackoff, kMaxLeaseBackoff);
  refused_until_ = now + backoff_;
}

bool VoteLag::AllowsLease(Instant now) const {
  return now >= refused_until_ && (!quorum_at_ || now - *quorum_at_ < kMaxOpenLag);
}

}  // namespace decree::consensus
