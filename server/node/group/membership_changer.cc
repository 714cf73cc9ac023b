#include "server/node/group/membership_changer.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "server/node/group/leadership_tracker.h"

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
  // Waiting for one that has already taken longer than the wait would only fail other transactions.
  const bool stuck = service_.HasTransactionOlderThan(transaction_wait_);
  change_.emplace(std::move(change), std::move(reply), context_.Now(),
                  MaxElectionWait(context_.config().consensus),
                  stuck ? Duration() : transaction_wait_);
  loop_.Mark();
}

bool MembershipChanger::Step() {
  if (!change_ || warming_) return false;
  // The replica would wait for them too, but it would hold all writes meanwhile.
  if (change_->ends_leases() && !service_.EndClientLeases()) {
    SOMETIMES(change_waits_for_caching_clients);
    change_->Postpone(context_.Now());
    return false;
  }
  if (service_.HasWaitingWrites()) change_->OnWriteWaits(context_.Now());
  if (change_->splits() && !DECREE_BUG(SPLIT_IGNORES_INTENTS)) {
    change_->SetTransactionsOpen(service_.HasOpenTransactions());
  }
  const bool held = change_->holds_writes();
  const MemberChange::Progress progress = change_->Step(replica_, context_.Now());
  if (progress == MemberChange::Progress::kFinished) {
    change_.reset();
    EndPauseIfReady();
    return true;
  }
  if (held && !change_->holds_writes()) EndPauseIfReady();
  if (!held && change_->holds_writes()) BeginPause();
  loop_.WakeAt(deadline());
  return progress == MemberChange::Progress::kMoved;
}

void MembershipChanger::BeginPause() {
  pause_.OnHold(replica_.config().epoch);
  if (service_.HasWaitingWrites()) pause_.OnWriteWaits(context_.Now());
}

void MembershipChanger::EndPauseIfReady() {
  if (replica_.ReadyLeader()) pause_.OnResume(context_.Now(), replica_.config().epoch);
}

void MembershipChanger::OnRoleChanged() {
  if (context_.is_leader()) return EndPauseIfReady();
  if (!WritesAwaitElection()) pause_.OnLost();
}

// After a cutover they wait for the whole campaign, because this replica usually wins it.
bool MembershipChanger::WritesAwaitElection() const {
  const bool candidate = replica_.role() == consensus::Role::kCandidate;
  return loop_.AwaitsLeader() || (candidate && pause_.holding());
}

void MembershipChanger::Close(const RpcResponse& answer) {
  DECREE_CHECK(context_.closed());
  if (change_) change_->Abandon(answer);
  change_.reset();
}

}  // namespace decree::node
