#include "server/node/transfer/log_search.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "kv/base/bug.h"
#include "kv/base/mark.h"

namespace decree::node {

void LogSearch::OnMessage(const consensus::Message& message) {
  if (const auto* page = std::get_if<consensus::Learned>(&message)) {
    if (!page->decrees.empty() && page->first == wanted_) wanted_ = {};
  }
  if (!after_snapshot_) return;
  const auto* accept = std::get_if<consensus::Accept>(&message);
  const auto* heartbeat = std::get_if<consensus::Heartbeat>(&message);
  if (accept != nullptr) after_snapshot_ = accept->chosen > replica_.chosen().Next();
  if (heartbeat != nullptr) after_snapshot_ = heartbeat->chosen > replica_.chosen();
}

// Other voters do not search, because no log was retained for them and the quorum may be waiting.
std::optional<std::vector<consensus::Outgoing>> LogSearch::OnLogMissing(std::uint64_t shard_bytes) {
  const ReplicaId self = context_.key().replica;
  if (!after_snapshot_ && !replica_.config().IsLearner(self)) return std::nullopt;
  const Instant now = context_.Now();
  const consensus::Options& options = context_.config().consensus;
  if (const Slot next = replica_.chosen().Next(); std::exchange(wanted_, next) != next) {
    // A page may wait for a busy disk. A longer copy justifies a longer timeout.
    const std::chrono::seconds extra(std::min<std::uint64_t>(shard_bytes / (128 << 20), 15));
    deadline_ = now + 2 * options.election_max + extra;
    next_request_ = now + options.heartbeat / 2;  // the page may be on its way already
  }
  if (now >= deadline_ || DECREE_BUG(ONLY_LEADER_ASKED_FOR_LOG)) {
    if (std::exchange(after_snapshot_, false)) ++context_.env().times().repeated_snapshots;
    return std::nullopt;
  }
  std::vector<consensus::Outgoing> requests;
  if (now < next_request_) return requests;
  SOMETIMES(log_sought_at_other_voters);
  next_request_ = now + options.heartbeat;
  for (const consensus::Member& voter : replica_.config().voters) {
    if (voter.id != self) requests.push_back({voter, consensus::Learn{wanted_}});
  }
  return requests;
}

}  // namespace decree::node
