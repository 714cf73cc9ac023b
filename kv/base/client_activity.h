// Whether clients are active, for all work that yields to them. Any thread.
//
// Each request adds a short time, up to a limit. A single request thus slows little down, and a
// steady load still counts while its requests are stalled.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "kv/base/time.h"

namespace decree {

class ClientActivity {
 public:
  // Longer than followers take to hear that a write is chosen.
  static constexpr Duration kPerRequest = 100ms;
  static constexpr Duration kMaxMemory = 1s;

  // Whether requests at this rate leave no gap.
  static bool IsActiveAt(double requests_per_s) { return requests_per_s * kPerRequest >= 1s; }

  void OnRequest(Instant now) {
    // Under load most calls only read, so the workers do not compete for the cache line.
    const Instant until = std::max(now, Instant{until_ns_}) + kPerRequest;
    if (until <= now + kMaxMemory) until_ns_ = until.ns;
  }
  bool IsActive(Instant now) const { return now.ns < until_ns_; }

 private:
  std::atomic<std::int64_t> until_ns_{0};
};

}  // namespace decree
