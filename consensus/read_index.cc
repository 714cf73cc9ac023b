// Reads at a follower. Of three voters, it and the leader are a quorum. It names its promise after
// the read has arrived, and the leader answers only while it leads that ballot. So no later ballot
// had chosen anything when the read began, and the leader's `chosen` is the read index.
#include <algorithm>
#include <vector>

#include "consensus/core.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::consensus {

bool Replica::Core::TwoAreAQuorum() const {
  return config_.QuorumSize() == 2 || DECREE_BUG(READ_INDEX_WITHOUT_A_QUORUM);
}

const Member* Replica::Core::ReadIndexSource() const {
  const bool may = role_ == Role::kFollower && SelfVotes() && TwoAreAQuorum() &&
                   promised_.epoch == config_.epoch && promised_.replica != self_ &&
                   chosen_ >= reads_.lacked_index;
  return may ? config_.Find(promised_.replica) : nullptr;
}

// Requests overlap, so that a read never waits for more than one round trip.
void Replica::Core::RequestReadIndex(Instant now, ReadId id) {
  Wake(now);
  const Member* leader = ReadIndexSource();
  if (leader == nullptr) return out_.reads.push_back({id, false});
  const ReadIndexRequest request{promised_, read_lease_.incarnation(), ++reads_.last_request};
  reads_.requests.push_back({id, request.ballot, request.number, now + options_.election_min});
  Send(*leader, request);
}

void Replica::Core::OnReadIndexRequest(const Member& from, const ReadIndexRequest& m) {
  const bool leads = role_ == Role::kLeader && m.ballot == lead_.ballot;
  const bool knows_index = (Ready() || DECREE_BUG(READ_INDEX_BEFORE_BARRIER)) && !lead_.sealing;
  ReadIndexReply reply{.request = m};
  if (leads && knows_index && FromVoter(from) && TwoAreAQuorum()) {
    NoteActivity();
    reply.index = chosen_;
  }
  Send(from, reply);
}

// The leader's Accepts normally arrive before its reply. A follower that lacks some could take long
// to catch up, and leaves reads to the leader until it has.
void Replica::Core::OnReadIndexReply(const Member& from, const ReadIndexReply& m) {
  const bool of_this_life =
      m.request.incarnation == read_lease_.incarnation() || DECREE_BUG(READ_INDEX_SURVIVES_RESTART);
  const auto open = std::ranges::find(reads_.requests, m.request.number, &OpenReadIndex::number);
  if (!of_this_life || open == reads_.requests.end() || open->index) return;
  // A read of any key waits for every slot, so one slow apply must not hold them all up.
  constexpr int kApplyWaitsPerHeartbeat = 5;
  open->deadline = now_ + options_.heartbeat / kApplyWaitsPerHeartbeat;
  if (m.index && role_ == Role::kFollower && m.request.ballot == promised_) {
    NoteLeaderChosen(from, promised_, *m.index, false);
  }
  if (m.index && (chosen_ >= *m.index || DECREE_BUG(READ_INDEX_NOT_AWAITED))) {
    SOMETIMES(consensus_read_by_index);
    open->index = std::min(chosen_, *m.index);
  } else {
    SOMETIMES(consensus_read_index_refused);
    reads_.lacked_index = std::max(reads_.lacked_index, m.index.value_or(Slot{}));
    open->deadline = now_;
  }
}

Instant Replica::Core::ReadIndexDeadline() const {
  if (reads_.requests.empty()) return kNever;
  return std::ranges::min(reads_.requests, {}, &OpenReadIndex::deadline).deadline;
}

void Replica::Core::EndReadIndexRequests() {
  std::erase_if(reads_.requests, [this](const OpenReadIndex& open) {
    DECREE_CHECK(!open.index || *open.index <= chosen_);
    const bool ready = open.index && *open.index <= applied_;
    // A leader that was replaced may be dead, and its successor can serve the read now.
    const bool may_complete = now_ < open.deadline && (open.index || open.ballot == promised_);
    if (!ready && may_complete) return false;
    out_.reads.push_back({open.id, ready});
    return true;
  });
}

}  // namespace decree::consensus
