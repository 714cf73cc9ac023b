#include "server/node/clock/cluster_clock.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "kv/base/check.h"

namespace decree::node {

ClusterClock::ClusterClock(std::vector<std::int64_t> peer_bases, std::size_t nodes)
    : peer_bases_(std::move(peer_bases)), nodes_(nodes) {
  DECREE_CHECK(peer_bases_.size() < nodes_);
  std::ranges::sort(peer_bases_);
}

// Any majority contains a right clock. So the true time is not before a time that a majority has
// reached, and not after a time that a majority has not passed.
ClockReading ClusterClock::Read(Instant now, WallMs own_wall) const {
  const std::int64_t own_base = ClockBase(now, own_wall);
  const auto own = static_cast<std::int64_t>(own_wall);
  const std::size_t samples = peer_bases_.size() + 1;
  const std::size_t majority = nodes_ / 2 + 1;
  const std::size_t counted = std::min(majority, samples);
  ClockReading reading{.earliest = own - own_base + BaseOfRank(samples - counted, own_base),
                       .latest = own - own_base + BaseOfRank(counted - 1, own_base),
                       .from_majority = samples >= majority,
                       .final = samples == nodes_};
  // With too few samples both ranks are at the ends, so the order holds then as well.
  DECREE_CHECK(reading.earliest <= reading.latest);
  if (reading.latest - reading.earliest >= kClockToleranceMs) return reading;
  // The node's own clock has no sampling error, so it is preferred if it is close.
  const std::int64_t middle = reading.middle();
  reading.earliest = reading.latest = std::abs(own - middle) < kClockToleranceMs / 2 ? own : middle;
  reading.final |= reading.from_majority;
  return reading;
}

// Rank 0 is the slowest clock, among those of the peers and this node.
std::int64_t ClusterClock::BaseOfRank(std::size_t rank, std::int64_t own_base) const {
  DECREE_CHECK(rank <= peer_bases_.size());
  const auto own_rank = static_cast<std::size_t>(std::ranges::lower_bound(peer_bases_, own_base) -
                                                 peer_bases_.begin());
  if (rank == own_rank) return own_base;
  return peer_bases_[rank < own_rank ? rank : rank - 1];
}

}  // namespace decree::node
