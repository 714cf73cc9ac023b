// Decides when the bulk writes of one caller start. Usually that is at once. While nodes report
// other clients (kv/api/bulk.h), the writes go in small rounds, each followed by a pause of a
// multiple of the time that it took. So they keep the cluster busy for a fixed share of the time,
// however fast its disks and links are. Pure.
#pragma once

#include <cstddef>

#include "kv/base/time.h"

namespace decree {

class BulkPacer {
 public:
  // A round takes no further write once it has this size. A key counts as kKeyBytes more.
  static constexpr std::size_t kRoundBytes = std::size_t{256} << 10;
  static constexpr std::size_t kKeyBytes = 256;
  // Followers apply and flush a round after it was answered, so it costs more than it takes.
  static constexpr int kPauseFactor = 5;
  // A round that waited for an election says nothing about its cost.
  static constexpr Duration kLongestPause = 500ms;

  // When the next write may start. A full round is awaited for at most kLongestPause, so that a
  // shard without a leader does not stop the writes to all others.
  Instant NextStart() const;
  void OnStarted(Instant now, std::size_t keys, std::size_t bytes);
  void OnEnded(Instant now, bool others_active);

 private:
  void EndRound();

  std::size_t under_way_ = 0;
  std::size_t round_bytes_ = 0;
  Instant round_began_;
  Instant paused_until_;
  bool yielding_ = false;
  bool others_active_ = false;  // by an answer in this round
};

}  // namespace decree
