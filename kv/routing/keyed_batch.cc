#include "kv/routing/keyed_batch.h"

#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "kv/routing/idempotency.h"

namespace decree {
namespace {

// Whether the rules give different homes, now or after some split.
bool HomeDependsOnRule(const Operation& batch) {
  return txn::HomeHashOf(batch.ops, txn::HomeRule::kHighestShard) !=
         txn::HomeHashOf(batch.ops, txn::HomeRule::kCounter);
}

}  // namespace

KeyedBatch::KeyedBatch(OperationRunner& runner, Operation&& batch, OnceToken once)
    : CompositeOperation(runner, batch.timeout), batch_(std::move(batch)), once_(once) {
  DECREE_CHECK(batch_.kind == OperationKind::kBatch && !batch_.idempotency_key.empty());
}

// Where both rules give one home, it claims with kHighestShard, as stored claims have done.
void KeyedBatch::Begin() {
  if (HomeBy(txn::HomeRule::kCounter) != HomeBy(rule_)) rule_ = txn::HomeRule::kCounter;
  Claim();
}

ShardId KeyedBatch::HomeBy(txn::HomeRule rule) const {
  return table().ranges()->OwnerOf(txn::HomeHashOf(batch_.ops, rule));
}

void KeyedBatch::Claim() {
  const auto send = [this](OperationCallback done) {
    Operation claim = ClaimOf(batch_);
    claim.timeout = TimeLeft();
    std::optional<OnceToken> token = TokenOf(claim);
    DECREE_CHECK(token.has_value());
    token->asked = once_.asked;
    if (rule_ == txn::HomeRule::kCounter && !DECREE_BUG(HOME_RULE_NOT_CLAIMED)) ++token->asked;
    return runner().caller().Send(MakeWriteRequest(std::move(claim), token), std::move(done));
  };
  StartPart(send, [this](OperationResult&& result) { OnClaimed(result); });
}

void KeyedBatch::OnClaimed(const OperationResult& result) {
  if (result.code == Errc::kOk) {
    batch_.timeout = TimeLeft();
    return StartLastPart([this](OperationCallback done) {
      return runner().caller().Send(MakeBatchRequest(std::move(batch_), once_, rule_),
                                    std::move(done));
    });
  }
  if (result.code == Errc::kImpossible && HomeDependsOnRule(batch_) &&
      !std::exchange(tried_other_rule_, true)) {
    SOMETIMES(caller_claims_with_the_other_home);
    using enum txn::HomeRule;
    rule_ = rule_ == kCounter ? kHighestShard : kCounter;
    return Claim();
  }
  if (result.code == Errc::kImpossible) SOMETIMES(caller_claim_refused);
  // Whatever became of the claim, the batch itself was not sent.
  Finish({.code = result.code == Errc::kOutcomeUnknown ? Errc::kUnavailable : result.code,
          .detail = result.detail,
          .shard = HomeBy(rule_),
          .epoch = result.epoch,
          .node = result.node});
}

}  // namespace decree
