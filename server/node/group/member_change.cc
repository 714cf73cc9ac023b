#include "server/node/group/member_change.h"

#include <algorithm>

#include "consensus/split.h"
#include "kv/base/mark.h"
#include "server/node/common/node_rpc.h"

namespace decree::node {

constexpr char kNotTakenOver[] = "the target did not take over in time";
namespace {

consensus::Decree MakeDecree(const ChangeMembers& request) {
  if (request.kind == ChangeKind::kSplit) {
    return consensus::MakeSplit(request.move, request.split->range, request.next_voters,
                                request.next_learners);
  }
  consensus::Decree decree;
  decree.move = request.move;
  decree.member = request.member;
  decree.next_learners = request.next_learners;
  switch (request.kind) {
    case ChangeKind::kAddLearner:
      decree.kind = consensus::DecreeKind::kAddLearner;
      break;
    case ChangeKind::kRemoveLearner:
      decree.kind = consensus::DecreeKind::kRemoveLearner;
      break;
    default:
      decree.kind = consensus::DecreeKind::kSeal;
      decree.member = {};
      decree.next_voters = request.next_voters;
  }
  return decree;
}

bool EndsEpoch(const ChangeMembers& request) {
  return request.kind == ChangeKind::kSeal || request.kind == ChangeKind::kSplit;
}

Duration Patience(const ChangeMembers& request) {
  // A Seal may hold writes only this long before it is proposed; other changes hold nothing.
  return EndsEpoch(request) ? milliseconds(request.wait_ms) : Duration(1s);
}

}  // namespace

MemberChange::MemberChange(ChangeMembers request, RpcReply reply, Instant now,
                           Duration election_wait, Duration transaction_wait)
    : request_(std::move(request)),
      reply_(std::move(reply)),
      deadline_(now + Patience(request_)),
      transaction_deadline_(std::max(deadline_, now + transaction_wait)),
      election_wait_(election_wait) {}

MemberChange::Progress MemberChange::Finish(consensus::Replica& replica, Errc code,
                                            std::string detail, std::string body) {
  if (holding_) replica.ResumeProposals();
  holding_ = false;
  RpcResponse response;
  response.code = code;
  response.detail = std::move(detail);
  response.body = std::move(body);
  response.epoch = replica.config().epoch;
  reply_(std::move(response));
  return Progress::kFinished;
}

bool MemberChange::ends_leases() const {
  return EndsEpoch(request_) || request_.kind == ChangeKind::kTransferLeader;
}

void MemberChange::Postpone(Instant now) {
  deadline_ = now + Patience(request_);
  transaction_deadline_ = std::max(transaction_deadline_, deadline_);
}

void MemberChange::Abandon(const RpcResponse& answer) { reply_(answer); }

// True when the effect of the change is chosen, by whichever leader.
bool MemberChange::Satisfied(const consensus::Replica& replica) const {
  const consensus::Config& config = replica.config();
  switch (request_.kind) {
    case ChangeKind::kAddLearner:
      return config.epoch == request_.epoch &&
             config.IsLearner(request_.next_learners.empty() ? request_.member.id
                                                             : request_.next_learners.front().id);
    case ChangeKind::kRemoveLearner:
      return config.ended_move >= request_.move && !config.Find(request_.member.id);
    case ChangeKind::kSeal:
    case ChangeKind::kSplit:
      return config.epoch > request_.epoch && config.ended_move == request_.move;
    default:
      return false;
  }
}

MemberChange::Progress MemberChange::Step(consensus::Replica& replica, Instant now) {
  if (request_.kind == ChangeKind::kTransferLeader) return StepTransfer(replica, now);
  if (Satisfied(replica) && !proposed_) SOMETIMES(change_made_before);
  if (Satisfied(replica)) return Finish(replica, Errc::kOk);
  if (replica.config().epoch != request_.epoch) {
    SOMETIMES(change_for_another_epoch);
    return Finish(replica, Errc::kConflict, "the shard is in another epoch");
  }
  if (replica.role() != consensus::Role::kLeader) {
    if (proposed_) SOMETIMES(change_outcome_unknown);
    return Finish(replica, proposed_ ? Errc::kOutcomeUnknown : Errc::kNotLeader);
  }
  if (proposed_) return Progress::kWaiting;
  return TryPropose(replica, now);
}

MemberChange::Progress MemberChange::TryPropose(consensus::Replica& replica, Instant now) {
  if (transactions_open_) {
    // Only the log can end a transaction, so writes must flow meanwhile.
    SOMETIMES(split_waits_for_transactions);
    if (std::exchange(holding_, false)) replica.ResumeProposals();
    waits_for_transactions_ = true;
    deadline_ = transaction_deadline_;
    if (now < deadline_) return Progress::kWaiting;
    return Finish(replica, Errc::kBusy, "a transaction or a backup is under way");
  }
  if (std::exchange(waits_for_transactions_, false)) deadline_ = now + Patience(request_);
  if (EndsEpoch(request_) && !holding_ && replica.ReadyLeader()) {
    replica.HoldProposals();
    holding_ = true;
  }
  const consensus::ProposeResult result = replica.Propose(now, MakeDecree(request_));
  if (result.code == consensus::ProposeCode::kProposed) {
    proposed_ = true;  // a Seal is on its way: there is no way back, writes stay held
    return Progress::kMoved;
  }
  return OnRefused(replica, result, now);
}

MemberChange::Progress MemberChange::OnRefused(consensus::Replica& replica,
                                               const consensus::ProposeResult& result,
                                               Instant now) {
  switch (result.code) {
    case consensus::ProposeCode::kNotLeader:
      return Finish(replica, Errc::kNotLeader);
    case consensus::ProposeCode::kRefused:
      SOMETIMES(change_refused_by_the_log);
      return Finish(replica, Errc::kImpossible, result.detail);
    default:
      if (now < deadline_) return Progress::kWaiting;
      SOMETIMES(seal_wait_gave_up);
      return Finish(replica, Errc::kBusy, "the pipeline did not drain in time");
  }
}

MemberChange::Progress MemberChange::StepTransfer(consensus::Replica& replica, Instant now) {
  if (stepped_down_ || replica.role() != consensus::Role::kLeader) {
    return transfer_asked_ ? AwaitSuccessor(replica, now) : Finish(replica, Errc::kNotLeader);
  }
  last_chosen_ = replica.chosen();
  if (!transfer_asked_) {
    const consensus::Config& config = replica.config();
    if (!config.IsVoter(request_.member.id) || request_.member.id == replica.self()) {
      return Finish(replica, Errc::kImpossible, "the target is not another voter of the shard");
    }
    // A transfer stops the writes, so the target first has to show that it answers and votes.
    if (!target_needs_) {
      target_needs_ = replica.chosen();
      replica.Wake(now);
      return Progress::kMoved;
    }
    const std::optional<Instant> heard = replica.HeardAt(request_.member.id);
    if (!heard || now - *heard > election_wait_ ||
        replica.VotedBy(request_.member.id) < *target_needs_) {
      if (now < deadline_) return Progress::kWaiting;
      return Finish(replica, Errc::kUnavailable, kNotTakenOver, PauseUntil(now));
    }
    deadline_ = now + Patience(request_);
    replica.TransferLeadership(now, request_.member.id);
    transfer_asked_ = true;
    return Progress::kMoved;
  }
  if (!given_up_ && !replica.HandingOver()) given_up_ = now;
  if (now < deadline_) return Progress::kWaiting;
  SOMETIMES(change_of_leader_not_taken);
  return Finish(replica, Errc::kUnavailable, kNotTakenOver, PauseUntil(given_up_.value_or(now)));
}

// The first slot that the successor has chosen is its barrier; from then on it takes writes.
MemberChange::Progress MemberChange::AwaitSuccessor(consensus::Replica& replica, Instant now) {
  // It has given the transfer up, and takes a new ballot itself.
  if (replica.role() == consensus::Role::kCandidate || replica.role() == consensus::Role::kLeader) {
    return Finish(replica, Errc::kUnavailable, kNotTakenOver, PauseUntil(now));
  }
  if (!std::exchange(stepped_down_, true)) deadline_ = now + election_wait_;
  const bool ready = replica.leader() && replica.chosen() > last_chosen_;
  if (!ready && now < deadline_) return Progress::kWaiting;
  return Finish(replica, Errc::kOk, {}, PauseUntil(now));
}

std::string MemberChange::PauseUntil(Instant end) const {
  const auto pause = std::chrono::ceil<std::chrono::microseconds>(end - first_wait_.value_or(end));
  return Encode(TransferAnswer{static_cast<std::uint64_t>(pause.count())});
}

}  // namespace decree::node
