// How fast the rows of snapshots may leave or reach one disk: a token bucket without a clock of its
// own. Each chunk takes its turn behind those before it; a disk that was idle gives the first one
// at once. Both ways share one gate. Voters that lag (IoPriority::kUrgent) take turns of their own,
// because their shard may be needed to change the rate.
// This is the configured upper limit; the disk's IoScheduler yields to requests below it.
// Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "kv/base/io_priority.h"
#include "kv/base/time.h"

namespace decree::node {

class MoveGate {
 public:
  // Bytes a second; 0: no limit. Voters get as much again, and not less than the rate that a new
  // cluster has.
  void SetRate(std::uint64_t rate);
  // Takes the turn of a chunk and says how long it is to wait for it; none: its turn would come
  // after `patience`, and nothing was taken.
  std::optional<Duration> Take(Instant now, std::uint64_t bytes, IoPriority priority,
                               Duration patience);
  // So many bytes of rows were read to be compared: when the next ones may be. All comparisons on
  // the disk share as much again as the rate of moves, and at least 16 MiB/s.
  Instant NextReading(Instant now, std::uint64_t bytes);
  // A quarter of a second's worth, so that a slow rate is slow in small steps: 4 KiB to 1 MiB.
  std::uint32_t ChunkBytes(IoPriority priority) const;
  std::uint64_t taken() const { return taken_; }  // bytes, in all

 private:
  static constexpr std::uint64_t kFirstRate = std::uint64_t{64} << 20;
  std::uint64_t Rate(IoPriority priority) const;

  std::atomic<std::uint64_t> rate_{kFirstRate};
  std::atomic<std::int64_t> moves_free_at_{0};  // Instant::ns of the next turn
  std::atomic<std::int64_t> voters_free_at_{0};
  std::atomic<std::int64_t> readers_free_at_{0};
  std::atomic<std::uint64_t> taken_{0};
};

}  // namespace decree::node
