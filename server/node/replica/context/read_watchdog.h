// Counts a replica's background reads and notices when none completes. The worker does not wait for
// them, so a leader whose disk hangs would otherwise keep sending heartbeats and never be replaced.
#pragma once

#include <cstddef>

#include "kv/base/check.h"
#include "kv/base/time.h"
#include "server/node/replica/context/replica_context.h"

namespace decree::node {

class ReadWatchdog {
 public:
  ReadWatchdog(HostLoop& loop, Duration timeout) : loop_(loop), timeout_(timeout) {}

  void OnStarted(Instant now) {
    if (pending_++ > 0) return;
    deadline_ = now + timeout_;
    loop_.WakeAt(deadline_);
  }
  void OnFinished(Instant now) {
    DECREE_CHECK(pending_ > 0);
    stalled_ = false;
    deadline_ = --pending_ == 0 ? kNever : now + timeout_;
  }
  // True once per timeout while reads are pending and none completes.
  bool CheckStall(Instant now) {
    if (now < deadline_) return false;
    deadline_ = now + timeout_;
    return stalled_ = true;
  }
  Instant deadline() const { return deadline_; }  // for CheckStall
  bool stalled() const { return stalled_; }       // from then until a read completes

 private:
  HostLoop& loop_;
  const Duration timeout_;
  std::size_t pending_ = 0;
  Instant deadline_ = kNever;
  bool stalled_ = false;
};

}  // namespace decree::node
