#include "server/node/replica/membership_changer.h"

#include <utility>

#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {

void MembershipChanger::Start(ChangeMembers&& change, RpcReply&& reply) {
  if (context_.closed()) return reply(context_.Refusal());
  if (change_) {
    SOMETIMES(change_refused_beside_another);
    return reply(context_.Busy("another change of members is on its way"));
  }
  if (replica_.role() != consensus::Role::kLeader) return reply(loop_.Redirect());
  change_.emplace(std::move(change), std::move(reply), context_.Now());
  Step();
  loop_.Pump();
}

bool MembershipChanger::Step() {
  if (!change_) return false;
  const bool held = change_->holds_writes();
  const MemberChange::Progress progress = change_->Step(replica_, context_.Now());
  if (progress == MemberChange::Progress::kFinished) {
    change_.reset();
    writes_.ResumeIfPaused();
    return true;
  }
  DECREE_CHECK(!held || change_->holds_writes());  // a hold lasts until the change ends
  if (!held && change_->holds_writes()) writes_.BeginPause();
  return progress == MemberChange::Progress::kMoved;
}

void MembershipChanger::Close(const RpcResponse& answer) {
  DECREE_CHECK(context_.closed());
  if (change_) change_->Abandon(answer);
  change_.reset();
}

}  // namespace decree::node
