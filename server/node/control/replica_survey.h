// Describes the replicas of one worker for the node's reports. It looks only at those that were
// active, so that idle shards cost nothing. Use on that worker only.
#pragma once

#include <cstdint>
#include <vector>

#include "kv/base/flat_map.h"
#include "server/node/common/node_rpc.h"
#include "server/node/worker/worker.h"

namespace decree::node {

class ReplicaSurvey {
 public:
  struct Changes {  // both in key order
    std::vector<ReplicaReport> changed;
    std::vector<ReplicaKey> removed;
  };

  // What may have changed since the last call, which began with no replicas.
  Changes Take(Worker& worker);

 private:
  ReplicaReport Describe(const ShardHost& host, Duration elapsed);

  FlatMap<ReplicaKey, std::uint64_t> operations_;  // of each replica, at its last description
  std::vector<ReplicaKey> unsettled_;              // their reports can change without an event
  Instant taken_at_;
};

}  // namespace decree::node
