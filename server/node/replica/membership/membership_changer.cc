#include "server/node/replica/membership/membership_changer.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "server/node/replica/context/leadership_tracker.h"

namespace decree::node {
namespace {

// A transaction takes several round trips to end. Only new transactions wait meanwhile, so each
// attempt of a split may wait longer, within the timeout of the driver's request.
constexpr Duration kMinTransactionWait = 600ms;
constexpr Duration kMaxTransactionWait = 2400ms;

}  // namespace

void MembershipChanger::Start(ChangeMembers&& change, RpcReply&& reply) {
  if (context_.closed()) return reply(context_.Refusal());
  if (replica_.role() != consensus::Role::kLeader) return reply(loop_.Redirect());
  if (change_) {
    SOMETIMES(change_refused_beside_another);
    return reply(context_.Busy("another change of members is on its way"));
  }
  const consensus::Member* successor = replica_.config().Find(change.member.id);
  if (change.kind == ChangeKind::kTransferLeader && successor != nullptr) {
    warming_ = warmer_.Warm(successor->node, [this] {
      warming_ = false;
      loop_.Mark();
    });
  }
  if (change.kind == ChangeKind::kSplit) {
    if (std::exchange(last_split_, change.move) != change.move) transaction_wait_ = {};
    transaction_wait_ = std::clamp(2 * transaction_wait_, kMinTransactionWait, kMaxTransactionWait);
  }
  change_.emplace(std::move(change), std::move(reply), context_.Now(),
                  MaxElectionWait(context_.config().consensus),
                  HasStuckIntent() ? Duration() : transaction_wait_);
  loop_.Mark();
}

// Waiting for one that has already taken longer than the wait would only fail other transactions.
bool MembershipChanger::HasStuckIntent() const {
  if (kv_ == nullptr) return false;
  const auto wait_ms = static_cast<WallMs>(transaction_wait_ / 1ms);
  return std::ranges::any_of(kv_->transactions().locks().intents(), [&](const auto& intent) {
    return intent.second.prepared_at_ms + wait_ms < kv_->facts().time_ms;
  });
}

bool MembershipChanger::Excludes(const CommandView& command) const {
  if (!change_ || !change_->splits() || command.kind != CommandKind::kTransactionStep) return false;
  const Result<txn::Step> step = Decode<txn::Step>(command.value);
  return step && std::holds_alternative<txn::Prepare>(*step);
}

bool MembershipChanger::Step() {
  if (!change_ || warming_) return false;
  if (writes_.HasWaiting()) change_->OnWriteWaits(context_.Now());
  if (change_->splits() && kv_ != nullptr && !DECREE_BUG(SPLIT_IGNORES_INTENTS)) {
    const txn::ShardState& state = kv_->transactions();
    const WallMs time = replica_.ReadyLeader() ? writes_.clock().Time() : kv_->facts().time_ms;
    change_->SetTransactionsOpen(!state.locks().empty() || state.participant.IsFenced(time));
  }
  const bool held = change_->holds_writes();
  const MemberChange::Progress progress = change_->Step(replica_, context_.Now());
  if (progress == MemberChange::Progress::kFinished) {
    change_.reset();
    writes_.EndPauseIfReady();
    return true;
  }
  if (held && !change_->holds_writes()) writes_.EndPauseIfReady();
  if (!held && change_->holds_writes()) writes_.BeginPause();
  loop_.WakeAt(deadline());
  return progress == MemberChange::Progress::kMoved;
}

void MembershipChanger::Close(const RpcResponse& answer) {
  DECREE_CHECK(context_.closed());
  if (change_) change_->Abandon(answer);
  change_.reset();
}

}  // namespace decree::node
