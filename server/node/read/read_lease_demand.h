// Decides whether a replica wants a read lease. Writes wait for every holder, so a lease pays only
// while the replica's own node reads the shard clearly more often than the shard is written.
#pragma once

#include <cstdint>
#include <utility>

#include "kv/base/time.h"

namespace decree::node {

class ReadLeaseDemand {
 public:
  // Takes the operations since the last call. It begins at twice as many reads as writes, and ends
  // at one and a half times as many.
  bool Update(Instant now, std::uint64_t reads, std::uint64_t writes) {
    current_.reads += reads;
    current_.writes += writes;
    if (now >= window_ends_) {
      wanted_ = wanted_ && StillPays(current_);
      previous_ = std::exchange(current_, {});
      window_ends_ = now + kWindow;
    }
    const Counts recent{previous_.reads + current_.reads, previous_.writes + current_.writes};
    wanted_ = wanted_ ? StillPays(recent) : recent.reads >= 2 * recent.writes + kMinReads;
    return wanted_;
  }

 private:
  static constexpr Duration kWindow = 1s;
  static constexpr std::uint64_t kMinReads = 4;  // one scan must not start a lease in every shard

  struct Counts {
    std::uint64_t reads = 0;
    std::uint64_t writes = 0;
  };
  static bool StillPays(const Counts& counts) { return 2 * counts.reads > 3 * counts.writes; }

  Counts previous_;
  Counts current_;
  Instant window_ends_;
  bool wanted_ = false;
};

}  // namespace decree::node
