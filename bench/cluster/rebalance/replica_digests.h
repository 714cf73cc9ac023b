// Compares the replicas of every shard before and after a run.
#pragma once

#include "bench/cluster/bench_cluster.h"
#include "bench/cluster/rebalance/recording.h"

namespace decree::cli {

// Each shard whose replicas differ becomes a problem of the run. Nothing may move meanwhile.
// Throws BenchFailure.
report::ShardDigests CompareReplicas(BenchCluster& cluster, Recording& run);
report::Digests DigestsOf(const report::ShardDigests& before, const report::ShardDigests& after);

}  // namespace decree::cli
