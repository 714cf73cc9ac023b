// What comes before a batch with an idempotency key: see kv/routing/idempotency.h.
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/mark.h"
#include "kv/routing/caller_impl.h"
#include "kv/routing/idempotency.h"

namespace decree {
namespace {

// Whether the rules give different homes, now or after some split.
bool HomeDependsOnRule(const Operation& batch) {
  return txn::HomeHashOf(batch.ops, txn::HomeRule::kHighestShard) !=
         txn::HomeHashOf(batch.ops, txn::HomeRule::kCounter);
}

}  // namespace

// An operation of our own, as the opening of a session is; it has the time that the batch has.
void Caller::Impl::Claim(CallerOp& op) {
  op.phase = CallerPhase::kNeedsClaim;
  SetAlarm(op, kNever);
  CallerOp& claim = ops[++last_id];
  claim.id = last_id;
  claim.operation = ClaimOf(op.operation);
  claim.once = TokenOf(claim.operation);
  claim.once->asked = op.once->asked;
  // Only the home remembers the answer, so the first claim decides the rule for all repeats.
  // Where both rules give one home, it is the rule of earlier releases.
  const std::uint64_t highest = txn::HomeHashOf(op.operation.ops, txn::HomeRule::kHighestShard);
  if (!op.home_rule_changed && ranges->OwnerOf(highest) == op.operation.shard) {
    op.home_rule = txn::HomeRule::kHighestShard;
  }
  if (op.home_rule == txn::HomeRule::kCounter && !DECREE_BUG_HOME_RULE_NOT_CLAIMED) {
    ++claim.once->asked;
  }
  claim.deadline = op.deadline;
  claim.operation.timeout = op.operation.timeout;
  claim.done = [weak = weak_from_this(), id = op.id](const OperationResult& result) {
    if (const auto self = weak.lock()) self->OnClaimed(id, result);
  };
  Advance(claim);
}

void Caller::Impl::OnClaimed(std::uint64_t id, const OperationResult& result) {
  CallerOp* op = Find(id);
  if (op == nullptr) return;  // given up meanwhile
  if (result.code == Errc::kOk) {
    op->claimed = true;
    return Advance(*op);
  }
  if (result.code == Errc::kImpossible && HomeDependsOnRule(op->operation) &&
      !std::exchange(op->home_rule_changed, true)) {
    SOMETIMES(caller_claims_with_the_other_home);
    using enum txn::HomeRule;
    op->home_rule = op->home_rule == kCounter ? kHighestShard : kCounter;
    return Advance(*op);
  }
  if (result.code == Errc::kImpossible) SOMETIMES(caller_claim_refused);
  // Whatever became of the claim, the batch itself was not sent.
  op->refuser = {result.node, result.epoch};
  const bool unknown = result.code == Errc::kOutcomeUnknown;
  Fail(*op, Error(unknown ? Errc::kUnavailable : result.code, result.detail));
}

}  // namespace decree
