#include "server/node/worker/placement_shard.h"

#include <optional>
#include <utility>

#include "kv/base/check.h"

namespace decree::node {

PlacementShard::PlacementShard(HostEnv& env, ReplicaDriver& driver, RecoveredReplica recovered,
                               const Machine& machine)
    : ShardReplica(env, driver, std::move(recovered)), machine_(machine) {
  DECREE_CHECK(&machine.facts() == &host().facts() && host().key().shard == kPlacementShard);
}

void PlacementShard::Write(PendingWrite&& write) {
  if (proposer().CheckLeader(write) && proposer().CheckCapacity(write)) {
    proposer().Push(std::move(write));
  }
}

void PlacementShard::OnTick() {
  if (proposer().CheckStall()) host().HandOver();
  time_due_ = proposer().IsTimeDue();
}

void PlacementShard::Propose() {
  const bool due = std::exchange(time_due_, false) || proposer().HasWaiting();
  if (!due || !proposer().IsReady() || !proposer().HasFreeSlot()) return;
  const auto header_of = [this](std::size_t /*commands*/, WallMs /*time_ms*/) {
    std::optional<PayloadHeader> header;
    if (const auto offset = host().clock().NewOffset()) header.emplace().clock_offset_ms = offset;
    return header;
  };
  if (!proposer().Propose(proposer().BatchLimit(), host().clock().Time(), header_of)) return;
  host().CarryOutAll();
  if (proposer().HasWaiting()) host().Mark();
}

void PlacementShard::OnApplied(const AppliedRun& run, Instant started, Instant ended) {
  const std::vector<PendingWrite> conflicts = proposer().OnApplied(run, started, ended);
  DECREE_CHECK(conflicts.empty());  // it has no locks
}

void PlacementShard::OnRoleChanged() {
  if (!context().is_leader() && proposer().OnNotLeader()) proposer().Refuse(context().Refusal());
}

void PlacementShard::Close() {
  proposer().Refuse(ClosingAnswer(Errc::kUnavailable));
  proposer().FailProposed(ClosingAnswer(Errc::kOutcomeUnknown));
}

}  // namespace decree::node
