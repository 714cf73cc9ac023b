#include "server/node/replica/membership/membership_changer.h"

#include <utility>

#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "server/node/replica/context/leadership_tracker.h"

namespace decree::node {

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
  change_.emplace(std::move(change), std::move(reply), context_.Now(),
                  MaxElectionWait(context_.config().consensus));
  loop_.Mark();
}

bool MembershipChanger::Step() {
  if (!change_ || warming_) return false;
  if (writes_.HasWaiting()) change_->OnWriteWaits(context_.Now());
  const bool held = change_->holds_writes();
  const MemberChange::Progress progress = change_->Step(replica_, context_.Now());
  if (progress == MemberChange::Progress::kFinished) {
    change_.reset();
    writes_.EndPauseIfReady();
    return true;
  }
  DECREE_CHECK(!held || change_->holds_writes());  // a hold lasts until the change ends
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
