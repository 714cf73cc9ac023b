// Crashes some nodes of a cluster, and compares the availability that the others report with the
// true one: whether each shard takes a write.
#pragma once

#include <cstdint>
#include <string>

namespace decree::sim {

struct AvailabilityRun {
  std::string problem;  // empty: the report was true
  std::uint32_t unavailable_shards = 0;
  bool lost_placement = false;
};
AvailabilityRun CheckReportedAvailability(std::uint64_t seed);

}  // namespace decree::sim
