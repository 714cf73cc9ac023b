#include "server/node/common/move_gate.h"

#include <algorithm>

namespace decree::node {
namespace {

constexpr std::uint64_t kSmallestChunk = std::uint64_t{4} << 10;
constexpr std::uint64_t kLargestChunk = std::uint64_t{1} << 20;
// At a high rate the turns of several chunks are microseconds apart, and a timer is not that fine.
constexpr Duration kNoWait = 2ms;
// A reader that comes late reads on at once: no timer is as fine as a piece of a fast comparison.
constexpr Duration kReadAhead = 20ms;
constexpr std::uint64_t kSlowestReading = std::uint64_t{16} << 20;

Duration TimeFor(std::uint64_t bytes, std::uint64_t rate) {
  const double seconds = rate == 0 ? 0 : static_cast<double>(bytes) / static_cast<double>(rate);
  return Duration(static_cast<std::int64_t>(seconds * 1e9));
}

}  // namespace

void MoveGate::SetRate(std::uint64_t rate) {
  const std::uint64_t before = rate_.exchange(rate);
  // Whoever was told to wait for minutes by a low rate need not, once it is raised.
  if (before != 0 && (rate == 0 || rate >= 2 * before)) moves_free_at_ = 0;
}

std::uint64_t MoveGate::Rate(IoPriority priority) const {
  const std::uint64_t rate = rate_;
  return priority == IoPriority::kUrgent && rate != 0 ? std::max(rate, kFirstRate) : rate;
}

std::optional<Duration> MoveGate::Take(Instant now, std::uint64_t bytes, IoPriority priority,
                                       Duration patience) {
  const std::int64_t cost = TimeFor(bytes, Rate(priority)).count();
  std::atomic<std::int64_t>& next =
      priority == IoPriority::kUrgent ? voters_free_at_ : moves_free_at_;
  std::int64_t free_at = next;
  std::int64_t turn = 0;
  do {
    turn = std::max(now.ns, free_at);
    if (turn - now.ns > patience.count()) return std::nullopt;
  } while (!next.compare_exchange_weak(free_at, turn + cost));
  taken_ += bytes;
  const Duration wait(turn - now.ns);
  return wait < kNoWait ? Duration::zero() : wait;
}

Instant MoveGate::NextReading(Instant now, std::uint64_t bytes) {
  taken_ += bytes;
  const std::uint64_t rate = rate_;
  if (rate == 0) return now;
  const std::int64_t cost = TimeFor(bytes, std::max(rate, kSlowestReading)).count();
  std::int64_t free_at = readers_free_at_;
  std::int64_t next = 0;
  do {
    next = std::max(now.ns - kReadAhead.count(), free_at) + cost;
  } while (!readers_free_at_.compare_exchange_weak(free_at, next));
  return Instant{next};
}

std::uint32_t MoveGate::ChunkBytes(IoPriority priority) const {
  const std::uint64_t rate = Rate(priority);
  if (rate == 0) return static_cast<std::uint32_t>(kLargestChunk);
  return static_cast<std::uint32_t>(std::clamp(rate / 4, kSmallestChunk, kLargestChunk));
}

}  // namespace decree::node
