#include "bench/cluster/rebalance/replica_digests.h"

#include <algorithm>

#include "bench/cluster/rebalance/run.h"
#include "client/cli/commands/checker.h"
#include "client/cli/interrupt.h"

namespace decree::cli {

report::ShardDigests CompareReplicas(BenchCluster& cluster, Recording& run) {
  cluster.Say("comparing replicas");
  const admin::Shards listed = cluster.Shards();
  std::vector<std::string> digests;
  std::size_t equal = 0;
  for (const admin::Shard& shard : listed.shards) {
    if (Interrupted()) throw BenchFailure(GivenUp());
    const ShardCheck check = OrThrow(CheckShard(cluster.db(), CellText(shard.id), kRunTimeout));
    const std::vector<admin::CheckedReplica>& replicas = check.answer.replicas;
    digests.emplace_back(replicas.empty() ? "-" : CellText(replicas.front().digest));
    equal += check.equal;
    if (!check.equal) run.problems.push_back("shard " + check.shard + ": " + check.problem);
  }
  return {.equal = equal, .digests = digests};
}

report::Digests DigestsOf(const report::ShardDigests& before, const report::ShardDigests& after) {
  const auto unequal = [](const report::ShardDigests& one) {
    return one.digests.size() - one.equal;
  };
  return {.shards = after.digests.size(),
          .unequal = std::max(unequal(before), unequal(after)),
          .before = before,
          .after = after};
}

}  // namespace decree::cli
