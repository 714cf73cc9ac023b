// By lease if one is held (lease.cc): what is chosen here is all there is. Else read index: own
// barrier chosen; capture chosen; a round that begins after the request came, with a fresh number,
// counting only acceptors whose promise is this ballot; then wait until applied.
#include <algorithm>
#include <utility>

#include "consensus/core.h"
#include "kv/base/bug.h"
#include "kv/base/mark.h"

namespace decree::consensus {

// Reads that come while this replica hands its epoch over to itself wait for the end of it.
void Replica::Core::RequestRead(Instant now, ReadId id) {
  now_ = DECREE_BUG(CLOCK_CACHED_OVER_PAUSE) ? now_ : now;
  const bool will_lead = role_ == Role::kCandidate && campaign_.takes_over;
  if (role_ != Role::kLeader && !will_lead) {
    SOMETIMES(consensus_read_asked_of_no_leader);
    out_.reads.push_back(ReadReady{id, false});
    return;
  }
  if (role_ == Role::kLeader) NoteActivity();
  if (LeaseUntil()) {
    SOMETIMES(consensus_read_by_lease);
    reads_.confirmed.push_back(ConfirmedRead{id, chosen_});
    ReleaseReads();
    return;
  }
  reads_.waiting.push_back(id);
  StartReadRound();
}

// One round at a time; what comes meanwhile shares the next one.
void Replica::Core::StartReadRound() {
  if (role_ != Role::kLeader || lead_.sealing) return;
  if (!Ready() && !DECREE_BUG(READ_BEFORE_BARRIER)) return;
  if (reads_.round != 0 || reads_.waiting.empty()) return;
  reads_.in_round = std::exchange(reads_.waiting, {});
  reads_.round = ++heartbeat_round_;
  reads_.index = chosen_;
  if (!Alone()) AskNearestVoters();
  CheckReadRound();
}

// The nearest voters are those that completed the latest quorum. Regular heartbeats go to all, so
// a faster voter takes a slower one's place.
void Replica::Core::AskNearestVoters() {
  constexpr int kWaitsPerHeartbeat = 10;
  const Heartbeat round{lead_.ballot, chosen_, reads_.round, 0, LeaseToAskFor()};
  for (const Peer& peer : lead_.peers) {
    const auto nearer = std::ranges::count_if(lead_.peers, [&peer](const Peer& other) {
      return other.quorum_round > peer.quorum_round;
    });
    if (peer.voter && std::cmp_less(nearer + 1, config_.QuorumSize())) Send(peer.member, round);
  }
  reads_.ask_all_at = now_ + options_.heartbeat / kWaitsPerHeartbeat;
}

void Replica::Core::ReadTick() {
  if (now_ < reads_.ask_all_at) return;
  DECREE_CHECK(role_ == Role::kLeader && reads_.round != 0);
  SOMETIMES(consensus_read_round_sent_to_all);
  reads_.ask_all_at = kNever;
  SendToVoters(Heartbeat{lead_.ballot, chosen_, reads_.round, 0, LeaseToAskFor()});
}

bool Replica::Core::HasQuorumAnswered(std::uint64_t round) const {
  const auto acks = std::ranges::count_if(lead_.peers, [round](const Peer& peer) {
    if (DECREE_BUG(READ_OF_OLD_ROUND)) return peer.voter && peer.acked_round != 0;
    return peer.voter && peer.acked_round >= round;
  });
  return std::cmp_greater_equal(acks + 1, config_.QuorumSize());
}

void Replica::Core::CheckReadRound() {
  if (role_ != Role::kLeader || reads_.round == 0 || !HasQuorumAnswered(reads_.round)) return;
  for (const ReadId id : reads_.in_round) {
    reads_.confirmed.push_back(ConfirmedRead{id, reads_.index});
  }
  reads_.in_round.clear();
  reads_.round = 0;
  reads_.ask_all_at = kNever;
  ReleaseReads();
  StartReadRound();
}

void Replica::Core::ReleaseReads() {
  auto& confirmed = reads_.confirmed;
  auto ready = confirmed.begin();
  for (; ready != confirmed.end() && ready->index <= applied_; ++ready) {
    out_.reads.push_back(ReadReady{ready->id, true});
  }
  confirmed.erase(confirmed.begin(), ready);
}

// No read of this ballot ends by a round any more: those without one run again in the next epoch,
// or fail. A confirmed read has its index; it only waits for apply.
void Replica::Core::PostponeReads() {
  if (!reads_.in_round.empty()) SOMETIMES(consensus_read_round_given_up);
  auto& waiting = reads_.waiting;
  waiting.insert(waiting.begin(), reads_.in_round.begin(), reads_.in_round.end());
  reads_.in_round.clear();
  reads_.round = 0;
  reads_.ask_all_at = kNever;
}

void Replica::Core::FailReads() {
  PostponeReads();
  if (!reads_.waiting.empty()) SOMETIMES(consensus_reads_failed);
  for (const ReadId id : reads_.waiting) out_.reads.push_back(ReadReady{id, false});
  reads_.waiting.clear();
}

}  // namespace decree::consensus
