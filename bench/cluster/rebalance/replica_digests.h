// Compares the replicas of every shard before and after a run.
#pragma once

#include "bench/cluster/bench_cluster.h"
#include "bench/cluster/rebalance/recording.h"

namespace decree::cli {

// Each shard whose replicas differ becomes a problem of the run. Nothing may move meanwhile.
// Throws BenchFailure.
json::object CompareReplicas(BenchCluster& cluster, Recording& run);
// The report's `digests`, of two such comparisons.
json::object DigestsJson(const json::object& before, const json::object& after);

}  // namespace decree::cli
