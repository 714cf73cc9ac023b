// Waits for a cluster to finish its own work. Calls throw BenchFailure.
#pragma once

#include "bench/cluster/bench_cluster.h"

namespace decree::cli {

// A split is due, or waits only for something that passes by itself.
bool ExpectsSplit(const admin::Cluster& cluster);
// Shards still remove the keys that a split gave away.
bool CleansUpSplit(const admin::Cluster& cluster);

// No move or split is running, planned or pending.
bool IsBalanced(BenchCluster& cluster);
// Until that has held for the seconds that `hold_s` returns.
void AwaitBalanced(BenchCluster& cluster, double poll_s, const std::function<double()>& hold_s);
// Until the newest local node has its replicas.
// `balancer_on`: the balancer has its default settings, and follows the load.
void AwaitNewestFilled(BenchCluster& cluster, bool balancer_on,
                       const std::function<admin::Nodes()>& poll_nodes);
// Until the local nodes have compacted what was filled in, but at most for a minute.
void AwaitQuietNodes(BenchCluster& cluster);

// Sleeps, and returns the cores that each local node used meanwhile, and last this process.
std::vector<double> MeasureCores(BenchCluster& cluster, double seconds);

}  // namespace decree::cli
