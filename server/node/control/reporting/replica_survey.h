// Describes the replicas of one worker for the node's reports. It looks only at those that were
// active, and at a few others in turn, so that idle shards cost almost nothing. Use on that worker
// only.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "server/node/common/node_rpc.h"
#include "server/node/context/local_shards.h"
#include "server/node/worker/worker.h"

namespace decree::node {

class ReplicaSurvey {
 public:
  struct Changes {  // both in key order
    std::vector<ReplicaReport> changed;
    std::vector<ReplicaKey> removed;
  };

  // What may have changed since the last call, which began with no replicas.
  Changes Take(Worker& worker, const LocalShards& shards);

 private:
  struct Known {  // as of the replica's last description
    std::uint64_t operations = 0;
    std::uint64_t writes = 0;
    std::uint64_t local_reads = 0;
    std::uint64_t direct_reads = 0;
    std::optional<std::uint64_t>
        measured_bytes;  // of its keys and values, when its files were measured
    rebalance::ReplicaVitals vitals{.unconfirmed = true};
  };

  void AddReadDirectly(std::span<const LocalShard> shards, std::vector<ReplicaKey>& keys);
  void AddNextInTurn(std::vector<ReplicaKey>& keys);
  ReplicaReport Describe(ShardReplica& replica, Duration elapsed);
  static void MeasureVitals(ReplicaHost& host, Known& known);

  std::map<ReplicaKey, Known> known_;
  ReplicaKey last_in_turn_;
  std::vector<ReplicaKey> unsettled_;  // their reports can change without an event
  std::uint64_t direct_reads_ = 0;     // of the whole node
  Instant taken_at_;
};

}  // namespace decree::node
