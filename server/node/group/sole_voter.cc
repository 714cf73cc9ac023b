#include "server/node/group/sole_voter.h"

#include <algorithm>

#include "kv/base/check.h"

namespace decree::node {

Slot WatermarkWithSoleVotes(ReplicaId self, const consensus::Recovered& recovered) {
  const consensus::Config& config = recovered.config;
  Slot watermark = recovered.watermark;
  if (config.voters.size() != 1 || !config.IsVoter(self)) return watermark;
  DECREE_CHECK(std::ranges::is_sorted(recovered.votes, {}, &consensus::Vote::slot));
  for (const consensus::Vote& vote : recovered.votes) {
    if (vote.slot != std::max(watermark, recovered.applied).Next()) continue;
    // Another epoch may have other voters. The end of this one is left to the next leader (P2).
    if (vote.ballot.epoch != config.epoch || consensus::EndsEpoch(vote.decree.kind)) break;
    watermark = vote.slot;
  }
  return watermark;
}

}  // namespace decree::node
