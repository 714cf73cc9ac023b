#include "server/node/control/recovery/last_resort_locks.h"

#include <algorithm>
#include <map>
#include <utility>
#include <variant>

#include "kv/api/payload.h"
#include "kv/state/state_machine.h"
#include "kv/state/transaction_rows.h"

namespace decree::node {
namespace {

using LocksByAttempt = std::map<txn::AttemptId, HeldLocks>;

template <class Ops>
void AddHeldLocks(const txn::Attempt& attempt, const Ops& ops, LocksByAttempt& locks) {
  HeldLocks& held = locks[attempt.id];
  held.attempt = attempt.id;
  held.home = attempt.home;
  for (const auto& op : ops) held.keys.insert(std::string(op.key) + (IsRange(op.kind) ? "*" : ""));
}

void FollowSteps(const consensus::Decree& decree, LocksByAttempt& locks) {
  if (decree.kind != consensus::DecreeKind::kCommandBatch || !decree.payload) return;
  const DecodedPayload payload(decree.payload);
  if (payload.batch() == nullptr) return;
  for (const CommandView& command : payload.batch()->commands) {
    if (command.kind != CommandKind::kTransactionStep) continue;
    const Result<txn::Step> step = Decode<txn::Step>(command.value);
    if (!step) continue;
    if (const auto* prepare = std::get_if<txn::Prepare>(&*step)) {
      AddHeldLocks(prepare->attempt, command.ops, locks);
    } else if (const auto* resolve = std::get_if<txn::Resolve>(&*step)) {
      locks.erase(resolve->id);
    }
  }
}

// For each slot, the chosen decree or else the latest vote.
std::map<Slot, const consensus::Decree*> LatestDecrees(consensus::Recovered& log) {
  std::ranges::sort(log.votes, [](const auto& a, const auto& b) { return a.ballot < b.ballot; });
  std::map<Slot, const consensus::Decree*> decrees;
  for (const consensus::Vote& vote : log.votes) decrees[vote.slot] = &vote.decree;
  for (const consensus::ChosenDecree& chosen : log.chosen) decrees[chosen.slot] = &chosen.decree;
  return decrees;
}

LocksByAttempt LocksOfReplica(store::Disk& disk, ReplicaKey key) {
  const auto rows = disk.OpenRows(key);
  if (!rows) return {};
  const auto facts = store::ReadFacts(**rows);
  const Result<txn::ShardState> state = store::LoadTransactions(*(*rows)->View());
  Result<consensus::Recovered> log = disk.log().Recover(key);
  if (!facts || !state || !log) return {};
  LocksByAttempt locks;
  for (const auto& [id, intent] : state->locks().intents()) {
    AddHeldLocks(intent.attempt, intent.ops, locks);
  }
  const Slot applied = facts->value_or(store::MachineFacts{}).applied;
  for (const auto& [slot, decree] : LatestDecrees(*log)) {
    if (slot > applied) FollowSteps(*decree, locks);
  }
  return locks;
}

}  // namespace

std::vector<HeldLocks> FindHeldLocks(store::Disk& disk, const Loss& loss) {
  const Result<std::vector<ReplicaShell>> shells = Catalog(disk).LoadShells();
  if (!shells) return {};
  std::vector<HeldLocks> found;
  for (const ReplicaShell& shell : *shells) {
    if (shell.removed || shell.key.shard == kPlacementShard) continue;
    for (auto& [id, held] : LocksOfReplica(disk, shell.key)) {
      held.shard = shell.key.shard;
      held.orphaned = IsMissing(held.home, loss);
      found.push_back(std::move(held));
    }
  }
  return found;
}

}  // namespace decree::node
