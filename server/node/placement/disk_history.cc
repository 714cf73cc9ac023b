#include "server/node/placement/disk_history.h"

#include <algorithm>

namespace decree::node {
namespace {

constexpr std::size_t kKeptRuns = 32;
// More starts than a node can have had since a snapshot.
constexpr std::uint64_t kRunsSkipped = std::uint64_t{1} << 24;

}  // namespace

bool Remembers(const DiskRuns& runs, const DiskStamp& stamp) {
  if (!runs.empty() && stamp.run < runs.front().run) return true;
  const auto run = std::ranges::find(runs, stamp.run, &DiskStamp::run);
  return run != runs.end() && run->token == stamp.token && run->count >= stamp.count;
}

void BeginRun(DiskRuns& runs, std::uint64_t token) {
  runs.push_back({runs.empty() ? 1 : runs.back().run + 1, token, 0});
  if (runs.size() > kKeptRuns) runs.erase(runs.begin());
}

void DiscardEvidence(DiskRuns& runs, const DiskStamp& evidence, std::uint64_t token) {
  const std::uint64_t highest = std::max(evidence.run, runs.empty() ? 0 : runs.back().run);
  runs.assign(1, {highest + kRunsSkipped, token, 0});
}

bool MustResume(const ShardEntry& shard, ReplicaId self, const std::vector<StaleReplica>& stale) {
  std::size_t voters = 0;
  std::size_t preferred = 0;  // intact, or stale with a lower id
  bool votes = false;
  for (const ReplicaPlace& place : shard.replicas) {
    if (!place.voter) continue;
    ++voters;
    if (place.replica == self) {
      votes = true;
      continue;
    }
    const auto other = std::ranges::find_if(
        stale, [&](const StaleReplica& replica) { return replica.key.replica == place.replica; });
    if (other == stale.end() || (!other->missing && place.replica < self)) ++preferred;
  }
  return votes && 2 * preferred <= voters;
}

}  // namespace decree::node
