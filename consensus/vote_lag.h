// Measures how much later than the quorum a voter acknowledges slots. Writes wait for the holders
// of read leases, so a voter that lags gets none. This is policy: safety does not depend on it.
// Private to consensus/.
#pragma once

#include <optional>

#include "kv/base/ids.h"
#include "kv/base/time.h"

namespace decree::consensus {

class VoteLag {
 public:
  void OnProposed(Slot slot, Instant now);
  // `quorum` is the last slot that a quorum has voted for, and `voted` that of this voter.
  void OnVotes(Slot quorum, Slot voted, bool holds_lease, Instant now);
  bool AllowsLease(Instant now) const;

 private:
  void AddSample(Duration excess, Instant now);

  // One slot is timed at once.
  Slot slot_;
  Instant proposed_at_;
  std::optional<Instant> quorum_at_;
  bool held_lease_ = false;  // at that moment

  Duration excess_{};  // the lag beyond what is tolerated, summed up; prompt votes reduce it
  Duration backoff_{};
  Instant refused_until_;
};

}  // namespace decree::consensus
