#include "server/node/group/lease_gate.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"

namespace decree::node {
namespace {

// A voter may take twice as long as the quorum, and this much more.
constexpr Duration kToleratedLag = 1ms;
constexpr Duration kToleratedDistance = 10ms;
// A voter that has stopped voting in one shard may still ask, and would block its writes.
constexpr Duration kMaxOverdueVote = 25ms;
// A vote that is missing for longer says more about its replica than about the node.
constexpr Duration kCountedLagPerVote = 250ms;
constexpr Duration kApplicantForgottenAfter = 1s;
// Under equal CPU quotas, one follower may lag three times as much as the other.
constexpr int kMaxLagRatio = 4;
constexpr Duration kMinSharedLag = 100ms;

}  // namespace

bool LeaseGate::Admit(const consensus::Member& from) {
  if (replica_.role() != consensus::Role::kLeader || !replica_.config().IsVoter(from.id))
    return false;
  auto voter = std::ranges::find(applicants_, from, &Applicant::member);
  if (voter == applicants_.end()) voter = applicants_.insert(voter, {from, replica_.chosen()});
  const Instant now = voter->asked_at = context_.Now();
  if (CatchesUp(*voter)) return false;
  if (voter->due != kNever && now - voter->due >= kMaxOverdueVote) return false;
  PeerHealth& peer = context_.env().peer(from.node);
  const bool prompt =
      peer.AllowsLease(now) || (!peer.link().impaired && SharesLagWithOthers(from.node, now));
  const bool healthy = prompt && !IsFar(from.node);
  if (!healthy && !DECREE_BUG(SICK_PEER_GETS_LEASES)) return false;
  voter->lease_ends = now + context_.config().consensus.lease;
  return true;
}

// If all followers take turns at being late, the cause is load, and the reads need them all.
bool LeaseGate::SharesLagWithOthers(NodeId node, Instant now) const {
  const Duration lag = context_.env().peer(node).RecentLag(now);
  const auto shares = [&](const consensus::Member& voter) {
    if (voter.node == node || voter.node == context_.env().node()) return true;
    const Duration other = context_.env().peer(voter.node).RecentLag(now);
    return other >= kMinSharedLag && kMaxLagRatio * other >= lag;
  };
  return replica_.config().voters.size() > 2 &&
         std::ranges::all_of(replica_.config().voters, shares);
}

// Whether the leader has a quorum of much nearer voters.
bool LeaseGate::IsFar(NodeId node) const {
  const Duration round_trip = context_.env().peer(node).link().round_trip;
  if (round_trip <= kToleratedDistance) return false;
  const auto is_near = [&](const consensus::Member& voter) {
    if (voter.node == context_.env().node()) return true;
    const PeerHealth::Link& link = context_.env().peer(voter.node).link();
    return !link.impaired && 2 * link.round_trip.load() + kToleratedDistance < round_trip;
  };
  return std::cmp_greater_equal(std::ranges::count_if(replica_.config().voters, is_near),
                                replica_.config().QuorumSize());
}

void LeaseGate::TimeVotes() {
  if (applicants_.empty()) return;
  const Instant now = context_.Now();
  std::erase_if(applicants_, [&](const Applicant& voter) {
    return !replica_.ReadyLeader() ||
           (now >= voter.lease_ends && now - voter.asked_at > kApplicantForgottenAfter);
  });
  if (std::exchange(proposed_, replica_.received()) != replica_.received()) proposed_at_ = now;
  for (Applicant& voter : applicants_) {
    if (voter.slot) TimeVote(voter, now);
    if (voter.slot || replica_.VotedBy(voter.member.id) >= proposed_) continue;
    voter.slot = proposed_;
    // The vote for a slot that already has its quorum is due at once.
    voter.proposed_at = replica_.chosen() < proposed_ ? proposed_at_ : now;
  }
}

void LeaseGate::TimeVote(Applicant& voter, Instant now) const {
  DECREE_CHECK(voter.proposed_at <= now);
  if (std::max(replica_.chosen(), replica_.delayed_by_holders()) < voter.slot) return;
  if (voter.due == kNever) voter.due = now + (now - voter.proposed_at) + kToleratedLag;
  const bool arrived = replica_.VotedBy(voter.member.id) >= voter.slot;
  const Duration counted = kCountedLagPerVote + context_.config().consensus.heartbeat;
  if ((arrived || now > voter.due) && now - voter.due < counted && !CatchesUp(voter))
    context_.env().peer(voter.member.node).OnVoteDue(voter.due, now, voter.due < voter.lease_ends);
  if (!arrived) return;
  voter.slot = {};
  voter.due = kNever;
}

}  // namespace decree::node
