#include "kv/routing/bulk_pacer.h"

#include <algorithm>
#include <utility>

#include "kv/base/check.h"

namespace decree {

Instant BulkPacer::NextStart() const {
  return yielding_ && round_bytes_ >= kRoundBytes ? round_began_ + kLongestPause : paused_until_;
}

void BulkPacer::OnStarted(Instant now, std::size_t keys, std::size_t bytes) {
  DECREE_CHECK(now >= NextStart());
  const bool overdue = yielding_ && round_bytes_ >= kRoundBytes;
  if (overdue) EndRound();
  if (under_way_++ == 0 || !yielding_ || overdue) round_began_ = now;
  round_bytes_ += keys * kKeyBytes + bytes;
}

void BulkPacer::OnEnded(Instant now, bool others_active) {
  DECREE_CHECK(under_way_ > 0);
  if (others_active) yielding_ = others_active_ = true;
  if (--under_way_ > 0) return;
  EndRound();
  if (yielding_) paused_until_ = now + std::min(kPauseFactor * (now - round_began_), kLongestPause);
}

// A round in which no node reports others ends the yielding. So does one without answers: without a
// cluster, the waiting writes time out together instead of one round after another.
void BulkPacer::EndRound() {
  round_bytes_ = 0;
  yielding_ = std::exchange(others_active_, false);
}

}  // namespace decree
