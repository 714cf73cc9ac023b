#include "server/node/group/log_replay.h"

#include <algorithm>
#include <cstdint>
#include <set>

#include "kv/base/bug.h"

namespace decree::node {

Slot LowestReplayStart(const consensus::Recovered& log) {
  std::set<Slot> held;
  for (const consensus::Vote& vote : log.votes) held.insert(vote.slot);
  for (const consensus::ChosenDecree& chosen : log.chosen) held.insert(chosen.slot);
  Slot start = std::max(log.trimmed, log.watermark);
  if (DECREE_BUG(REPAIR_NEEDS_CURRENT_SOURCE)) return start;
  while (start > log.trimmed && held.contains(start)) start = start.Prev();
  return start;
}

// A sole voter is a majority, so its votes are chosen whatever the watermark says.
bool RowsPassLog(ReplicaId self, const consensus::Recovered& stored) {
  const Slot known = std::max(stored.trimmed, stored.watermark);
  if (stored.applied <= known || DECREE_BUG(VOTES_BEFORE_TRANSFER_KEPT)) return false;
  const consensus::Config& config = stored.config;
  const bool sole = config.voters.size() == 1 && config.IsVoter(self);
  const auto proven = std::ranges::count_if(stored.votes, [&](const consensus::Vote& vote) {
    return sole && vote.ballot.epoch == config.epoch && vote.slot > known &&
           vote.slot <= stored.applied;
  });
  return static_cast<std::uint64_t>(proven) < stored.applied.value - known.value;
}

}  // namespace decree::node
