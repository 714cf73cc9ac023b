// Checks that a shard recovers from a single good replica, in a cluster of its own. All other
// replicas are damaged or down for good, and only their logs hold the writes that it has missed.
#pragma once

#include <cstdint>
#include <string>

#include "tests/sim/env/cluster.h"

namespace decree::sim {

inline constexpr Nanos kRepairTarget = 15 * kSeconds;  // from the detection of the damage

// What meets the damage. An apply, an expiry and an open also stop the replica.
enum class DamageFinder : std::uint8_t { kRead, kApply, kCompaction, kExpiry, kOpen };
inline constexpr int kDamageFinders = 5;

struct LastGoodReplicaCase {
  std::uint64_t seed = 1;
  DamageFinder finder = DamageFinder::kRead;
  MachineId nodes = 3;       // 2, 3 or 5. With 2, the good replica is the learner.
  int missed_writes = 0;     // by the good replica
  bool voters_down = false;  // as many as the shard can do without
  bool slow_links = false;   // to the good replica, beside steady writes
};

struct RepairOutcome {
  std::string problem;  // empty: none
  Nanos took = 0;       // until the last damaged replica was repaired
};

std::string NameOf(const LastGoodReplicaCase& with);
LastGoodReplicaCase DrawLastGoodReplicaCase(std::uint64_t seed);
RepairOutcome CheckLastGoodReplica(const LastGoodReplicaCase& with, bool trace = false);

}  // namespace decree::sim
