// Whether clients have just used this node for anything but bulk work (kv/api/bulk.h). Writes count
// on followers too, because they share the node's log and threads. Any thread.
#pragma once

#include <atomic>
#include <cstdint>

#include "kv/base/time.h"

namespace decree::node {

class ForegroundActivity {
 public:
  // Longer than followers take to hear that a write is chosen.
  static constexpr Duration kMemory = 100ms;

  void Note(Instant now) {
    // Most calls only read, so that the workers do not compete for the cache line.
    if (!IsRecent(now + kMemory - 1ms)) until_ns_ = (now + kMemory).ns;
  }
  bool IsRecent(Instant now) const { return now.ns < until_ns_; }

 private:
  std::atomic<std::int64_t> until_ns_{0};
};

}  // namespace decree::node
