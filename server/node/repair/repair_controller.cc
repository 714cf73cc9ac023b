#include "server/node/repair/repair_controller.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

// The first pause lets the leadership and the lease go, and a report name the damage.
constexpr Duration kFirstRepairPause = 1s;
constexpr Duration kLongestRepairPause = 5s;
constexpr unsigned kPollsPerPause = 4;
constexpr Duration kRepairFailsFor = 30s;  // until the replica should be rebuilt elsewhere
constexpr unsigned kTransfersWhileClosed = 3;

}  // namespace

RepairController::RepairController(Error damage, bool retires_disk)
    : damage_(std::move(damage)), retires_disk_(retires_disk), confirmed_(damage_ != Errc::kIo) {}

// ---- events ----

// An open replica trims its log, so a copy that is on its way may no longer do.
void RepairController::OnOpening() {
  state_ = State::kOpening;
  log_read_ = false;
  copy_.reset();
}

RepairController::Actions RepairController::OnOpened() {
  OnOpening();  // two openings may overlap
  Wait();
  return TakeActions();
}

RepairController::Actions RepairController::OnTimer() {
  DECREE_CHECK(state_ == State::kWaiting);
  ++polls_;
  Enter(State::kPolling, {Kind::kPoll});
  return TakeActions();
}

RepairController::Actions RepairController::OnPolled(const Members& members, const Local& local,
                                                     Instant now) {
  DECREE_CHECK(state_ == State::kPolling && !(local && log_read_));
  Survey(members);
  if (!is_replaceable_) stuck_on_ = Errc::kOk;
  if (local && !local->damaged) {
    Enter(State::kEnded, {Kind::kEnd});
    return TakeActions();
  }
  if (local && has_successor_) actions_.push_back({Kind::kHandOver});
  if (!Confirm(local)) return TakeActions();
  if (retires_disk_) {
    const Error error(damage_.code(),
                      "a replica was damaged again after each repair: " + damage_.detail());
    Enter(State::kEnded, {.kind = Kind::kFailDisk, .error = error});
  } else {
    local ? DecideWhileOpen(*local, now) : DecideWhileClosed();
  }
  return TakeActions();
}

RepairController::Actions RepairController::OnLogRead(const Result<Slot>& lowest) {
  DECREE_CHECK(state_ == State::kReadingLog && !log_read_);
  if (!lowest) {
    lowest.error() == Errc::kBusy
        ? Wait()
        : Enter(State::kEnded, {.kind = Kind::kFailDisk, .error = lowest.error()});
    return TakeActions();
  }
  log_read_ = true;
  if (!DECREE_BUG(REPAIR_TAKES_OLD_SNAPSHOT)) lowest_ = std::max(lowest_, *lowest);
  copy_ && *copy_ >= lowest_ ? Install() : DecideWhileClosed();
  return TakeActions();
}

RepairController::Actions RepairController::OnTransferred(const Result<Slot>& slot,
                                                          const Local& local, Instant now) {
  DECREE_CHECK(state_ == State::kTransferring && !(local && log_read_));
  if (!slot) {
    OnTransferFailed(slot.error(), local.has_value(), now);
    return TakeActions();
  }
  if (local) lowest_ = std::max(lowest_, local->trimmed);
  if (*slot < lowest_ && !DECREE_BUG(OUTRUN_COPY_INSTALLED)) {
    outrun_ = true;
    Wait(kFirstRepairPause);
  } else {
    copy_ = DECREE_BUG(OUTRUN_COPY_INSTALLED) ? Slot{UINT64_MAX} : *slot;
    log_read_ ? Install() : ReadLog();
  }
  return TakeActions();
}

// ---- decisions ----

// A peer keeps up if it has what this replica had a poll earlier. Its present slot would be a
// moving target, which no answer over a slow link ever reaches.
void RepairController::Survey(const Members& members) {
  const auto keeps_up = [this](const Peer& peer) {
    return peer.status->chosen >= std::max(applied_, lowest_);
  };
  std::vector<const Peer*> answered;
  std::size_t voters = members.self_votes ? 1 : 0;
  std::size_t working = 0;
  std::size_t intact = 0;
  for (const Peer& peer : members.others) {
    voters += peer.voter ? 1 : 0;
    if (!peer.status || !peer.status->has_snapshot) continue;
    answered.push_back(&peer);
    if (!peer.voter || !keeps_up(peer)) continue;
    ++working;
    intact += peer.status->problem.empty() ? 1 : 0;
  }
  has_successor_ = intact > 0;
  is_spare_ = 2 * intact > voters;
  is_replaceable_ = 2 * working > voters;

  // A leader's disk and network are left to its clients.
  const auto rank = [&](const Peer* peer) {
    return std::tuple(peer->status->problem.empty(), !peer->relayed, keeps_up(*peer),
                      !peer->status->leader, peer->status->applied, peer->member.id);
  };
  std::ranges::sort(answered, std::ranges::greater(), rank);
  candidates_.clear();
  for (const Peer* peer : answered) {
    candidates_.push_back({peer->member, peer->status->applied, peer->status->data_bytes,
                           !peer->status->problem.empty()});
  }
}

// If it returns false, it has chosen the next step. A replica that the error has stopped is opened
// again, which repeats the read.
bool RepairController::Confirm(const Local& local) {
  if (confirmed_) return true;
  const bool early = polls_ == 1;  // a moment later, the error may have passed
  if (!early) confirmed_ = local ? local->confirmed : std::exchange(reopened_to_confirm_, true);
  if (confirmed_) return true;
  if (!early && local) actions_.push_back({Kind::kVerify});
  early || local ? Wait() : Enter(State::kOpening, {Kind::kReopen});
  return false;
}

// It never closes without a source that will do, because it may be what the others catch up from.
void RepairController::DecideWhileOpen(const OpenReplica& replica, Instant now) {
  applied_ = std::max(applied_, replica.applied);
  lowest_ = std::max(lowest_, replica.trimmed);
  if (polls_ == 1) return Wait();
  const std::optional<Candidate> source = PickSource();
  if (source && !replica.room) NoteFailure(replica.room.error(), now);
  if (!source || source->doubtful || !replica.room) actions_.push_back({Kind::kVerify});
  if (!source || !replica.room) return Wait();
  if (stuck_on_ == Errc::kNoSpace) stuck_on_ = Errc::kOk;
  // A closed replica trims nothing. So the second attempt cannot be outrun, but pauses the shard.
  if (std::exchange(outrun_, false) || is_spare_ || DECREE_BUG(REPAIR_IGNORES_QUORUM))
    return ReadLog();
  SOMETIMES(repair_transfers_while_open);
  Transfer(*source);
}

// Without a source, the replica serves what it still can.
void RepairController::DecideWhileClosed() {
  const std::optional<Candidate> source = PickSource();
  if (!source) return Enter(State::kOpening, {Kind::kReopen});
  log_read_ ? Transfer(*source) : ReadLog();
}

// The best among those that have failed least often. So a member that has just returned is not kept
// waiting behind those that have refused.
std::optional<RepairController::Candidate> RepairController::PickSource() const {
  std::optional<Candidate> best;
  unsigned fewest = 0;
  for (const Candidate& candidate : candidates_) {
    const auto known = failures_by_source_.find(candidate.member.id);
    const unsigned failures = known == failures_by_source_.end() ? 0 : known->second;
    if (candidate.applied < lowest_ || (best && failures >= fewest)) continue;
    best = candidate;
    fewest = failures;
  }
  return best;
}

void RepairController::OnTransferFailed(const Error& error, bool open, Instant now) {
  ++failed_transfers_;
  ++failures_by_source_[source_.member.id];
  if (!source_.doubtful) NoteFailure(error, now);
  if (open) return source_.doubtful ? Wait() : Wait(kFirstRepairPause);
  // The shard may have come to need this replica meanwhile.
  const bool reopens =
      failed_transfers_ % kTransfersWhileClosed == 0 || error == Errc::kNoSpace || source_.doubtful;
  reopens ? Enter(State::kOpening, {Kind::kReopen}) : Wait(kFirstRepairPause);
}

void RepairController::NoteFailure(const Error& error, Instant now) {
  if (std::exchange(logged_failure_, error.code()) != error.code())
    actions_.push_back({.kind = Kind::kWarn, .error = error});
  failing_since_ = std::min(failing_since_, now);
  const bool lasts = error == Errc::kNoSpace || now - failing_since_ >= kRepairFailsFor;
  stuck_on_ = lasts && is_replaceable_ ? error.code() : Errc::kOk;
}

// ---- steps ----

void RepairController::Transfer(const Candidate& source) {
  source_ = source;
  Enter(State::kTransferring,
        {.kind = Kind::kTransfer,
         .source = {source.member, lowest_, source.bytes, failed_transfers_ > 0}});
}

// A replica that has stopped by itself may still be registered as open.
void RepairController::ReadLog() {
  actions_.push_back({Kind::kClose});
  Enter(State::kReadingLog, {Kind::kReadLog});
}

void RepairController::Install() {
  DECREE_CHECK(confirmed_ && log_read_ && copy_ && *copy_ >= lowest_);
  Enter(State::kOpening, {Kind::kInstall});
}

// The first poll is due at once.
void RepairController::Wait() {
  const unsigned pauses = (polls_ + kPollsPerPause - 1) / kPollsPerPause;
  Wait(std::min(kFirstRepairPause * pauses, kLongestRepairPause));
}

void RepairController::Wait(Duration pause) {
  Enter(State::kWaiting, {.kind = Kind::kWait, .pause = pause});
}

void RepairController::Enter(State state, RepairAction action) {
  DECREE_CHECK(actions_.empty() || actions_.back().kind < Kind::kWait);
  state_ = state;
  if (state != State::kReadingLog) copy_.reset();
  actions_.push_back(std::move(action));
}

RepairController::Actions RepairController::TakeActions() {
  DECREE_CHECK(!actions_.empty() && actions_.back().kind >= Kind::kWait);
  return std::exchange(actions_, {});
}

}  // namespace decree::node
