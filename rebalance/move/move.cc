#include "rebalance/move/move.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "rebalance/move/move_members.h"
#include "rebalance/move/split.h"

namespace decree::rebalance {
namespace {

// Digests kept by a replica for the last few marks.
const std::string* DigestAt(const std::optional<ReplicaStatus>& status, Slot mark) {
  return status ? rebalance::DigestAt(*status, mark) : nullptr;
}

// A damaged replica says nothing about the shard's rows. Its own repair may wait for this move.
const std::string* ReadableDigestAt(const std::optional<ReplicaStatus>& status, Slot mark) {
  const std::string* digest = DigestAt(status, mark);
  return digest != nullptr && digest->starts_with(kUnreadableDigest) ? nullptr : digest;
}

// One question to NextAction. What is chosen stays chosen: the configuration of whoever knows most
// slots is the truth about what the shard's log has decided so far.
class Situation {
 public:
  Situation(const MoveRecord& move, const MoveView& view) : move_(move), view_(view) {
    Consider(view.leader);
    Consider(view.source);
    Consider(view.target);
    for (const auto& [id, status] : view.others) Consider(status);
  }

  Action Next() const;

 private:
  void Consider(const std::optional<ReplicaStatus>& status) {
    if (!status || !status->exists || !status->config.epoch) return;
    const auto rank = [](const ReplicaStatus& s) { return std::pair(s.config.epoch, s.chosen); };
    if (!newest_ || rank(*newest_) < rank(*status)) newest_ = *status;
  }

  consensus::Member Target() const { return {move_.target.replica, move_.target.node}; }
  // Its node counts, too: a placement group that was recovered may give an id out again.
  bool TargetIsMember() const {
    const consensus::Member* known = newest_ ? newest_->config.Find(move_.target.replica) : nullptr;
    return known != nullptr && *known == Target();
  }
  // Step 8: the Seal is chosen; from here there is only forward.
  bool Sealed() const {
    if (!newest_ || newest_->config.epoch <= move_.epoch) return false;
    return move_.sheds() ? !newest_->config.Find(move_.source.replica) : TargetIsMember();
  }
  // Step 13: RemoveLearner is chosen; from here there is only back.
  bool Removed() const {
    if (!newest_ || newest_->config.ended_move < move_.id) return false;
    return !TargetIsMember() || KeepsTarget();
  }
  // The handover of a vote for maintenance. Its target was a member before, and may be the only
  // other copy, so a rollback ends the move without it.
  bool KeepsTarget() const {
    const bool sound = !move_.keep_rows && (!view_.target || view_.target->exists);
    return move_.fills() && move_.cause == MoveCause::kDrain && sound && newest_ &&
           newest_->config.epoch == move_.epoch && TargetIsMember();
  }
  bool CaughtUp(const ReplicaStatus& status) const { return IsCaughtUp(status, view_); }
  std::set<ReplicaId> CaughtUpLearners() const;
  NextMembers MembersAfterSeal(const std::set<ReplicaId>& caught_up) const;
  bool SealCompletes(const NextMembers& next) const {
    return next.voters != view_.leader->config.voters;
  }

  static Action Wait(std::string why);
  Action Do(ActionKind kind, std::string why) const;
  Action Advance(Stage stage, std::string why) const;
  Action Cancel(std::string why) const { return Do(ActionKind::kCancel, std::move(why)); }

  std::optional<std::string> Problem() const;
  Action BeforeSwitch() const;
  Action Rest() const;
  Action RollBack() const;
  Action CreateTarget() const;
  Action AddLearner() const;
  Action AwaitSnapshot() const;
  Action AwaitCatchUp() const;
  Action Verify() const;
  Action AfterDigests(const std::string& digest) const;
  std::optional<Action> CompareOtherVoters(const std::string& ours) const;
  Action Differ(const std::string& ours, const std::string& theirs, const char* where) const;
  std::optional<ReplicaStatus> StatusOf(ReplicaId voter) const;
  std::pair<std::size_t, std::size_t> VotersWith(const std::string& digest) const;
  Action Seal() const;
  std::optional<Action> NotArrived() const;
  std::optional<Action> TooFewVotes(const NextMembers& next) const;
  std::optional<Action> CrowdsAZone(const NextMembers& next) const;
  std::optional<Action> NotWhole(const NextMembers& next) const;
  std::optional<Action> MoveLeaderAway() const;
  Action Activate() const;
  Action CleanUp() const;

  const MoveRecord& move_;
  const MoveView& view_;
  std::optional<ReplicaStatus> newest_;
};

Action Situation::Wait(std::string why) {
  Action action;
  action.why = std::move(why);
  return action;
}

Action Situation::Do(ActionKind kind, std::string why) const {
  Action action;
  action.kind = kind;
  action.to = Target();
  action.why = std::move(why);
  return action;
}

Action Situation::Advance(Stage stage, std::string why) const {
  DECREE_CHECK(IsLegalSuccessor(move_, stage) || Sealed());
  Action action;
  action.kind = ActionKind::kAdvance;
  action.advance.move = move_.id;
  action.advance.stage = stage;
  action.why = std::move(why);
  return action;
}

// The thirteen steps of a Seal (docs/internals/consensus.md), one stage after the other.
Action Situation::Next() const {
  switch (move_.stage) {
    case Stage::kActivate:
      return Activate();
    case Stage::kPublish:
      return move_.fills() ? Advance(Stage::kDone, "published")
                           : Advance(Stage::kCleanUp, "published");
    case Stage::kCleanUp:
      return CleanUp();
    case Stage::kDone:
    case Stage::kRolledBack:
      return Wait("the move has ended");
    default:
      return BeforeSwitch();
  }
}

Action Situation::BeforeSwitch() const {
  if (Sealed() && move_.cancelled) SOMETIMES(move_sealed_though_cancelled);
  if (Sealed()) {  // whatever was asked for: the shard's log has decided
    const auto next = static_cast<Stage>(static_cast<int>(move_.stage) + 1);
    return Advance(next, "the Seal is chosen");
  }
  if (move_.cancelled) return RollBack();
  if (const auto problem = Problem()) return Cancel(*problem);
  if (move_.paused) return Rest();
  if (view_.turn.gives_way)
    return Cancel("its shard must be repaired first: " + Describe(*view_.turn.gives_way));
  if (view_.turn.waits) return Wait("it waits for its turn: " + Describe(*view_.turn.waits));
  switch (move_.stage) {
    case Stage::kIntent:
      return move_.sheds() ? Advance(Stage::kSeal, "nothing is to be brought") : CreateTarget();
    case Stage::kAddLearner:
      return AddLearner();
    case Stage::kSnapshot:
      return AwaitSnapshot();
    case Stage::kCatchUp:
      return AwaitCatchUp();
    case Stage::kVerify:
      return Verify();
    default:
      return Seal();
  }
}

// A shard has one move at a time: one that rests must not keep it from its repair.
Action Situation::Rest() const {
  SOMETIMES(move_rests);
  if (!newest_) return Wait("paused");
  for (const consensus::Member& voter : newest_->config.voters) {
    const auto gone = view_.others_gone.find(voter.id);
    if (gone == view_.others_gone.end()) continue;
    if (voter.id == move_.source.replica && move_.cause == MoveCause::kRepair) continue;
    SOMETIMES(move_at_rest_makes_way);
    return Cancel("replica " + ToString(voter.id) + " on node " + ToString(voter.node) +
                  " must be replaced first: " + Describe(gone->second));
  }
  return Wait("paused");
}

// Why the move cannot succeed any more, as long as no Seal is chosen.
std::optional<std::string> Situation::Problem() const {
  if (view_.target_gone) {
    SOMETIMES(move_lost_its_target);
    return Describe(*view_.target_gone);
  }
  if (Removed()) return "the shard's log has ended this move";
  if (newest_ && newest_->config.epoch > move_.epoch)
    return "the shard's members changed meanwhile";
  if (view_.target && !view_.target->exists) {
    const bool destroyed = view_.target->tombstone >= move_.target.replica;
    if (destroyed || move_.stage > Stage::kIntent)
      return "the new replica is gone from node " + ToString(move_.target.node);
  }
  if (view_.stalled) return Describe(*view_.stalled);
  return std::nullopt;
}

// Step 13: back is only through the shard's log; the target is destroyed after RemoveLearner is
// chosen. One that cannot be reached is not waited for: the map does not know it, so it goes when
// its node reports it.
Action Situation::RollBack() const {
  DECREE_CHECK(move_.cancelled && !Sealed());
  if (!Removed() && !DECREE_BUG(ROLLBACK_DESTROYS_FIRST)) {
    if (!view_.leader) return Wait("no leader to take the learner away");
    // Before the stage add_learner nobody proposed one, so there is nothing to take away, unless
    // the target was a learner before this move.
    const bool untouched = move_.stage == Stage::kIntent && !TargetIsMember();
    if (untouched) SOMETIMES(move_rolled_back_untouched);
    if (!untouched) {
      SOMETIMES(move_takes_its_learner_away);
      Action remove = Do(ActionKind::kRemoveLearner, "rolling back");
      if (KeepsTarget()) remove.to = {};
      return remove;
    }
  }
  if (!view_.target_gone && !view_.stalled && !move_.sheds() && !KeepsTarget()) {
    if (!view_.target) return Wait("the target's node does not answer");
    const bool destroyed = !view_.target->exists && view_.target->tombstone >= move_.target.replica;
    if (!destroyed) {
      SOMETIMES(move_destroys_its_target);
      return Do(ActionKind::kDestroyTarget, "the learner is removed");
    }
  }
  if (view_.target_gone) SOMETIMES(move_rolled_back_without_its_target);
  Action action = Advance(Stage::kRolledBack, "rolled back");
  action.advance.note = move_.error;
  if (Removed()) action.advance.members = newest_->config;
  return action;
}

// Step 2: a learner shell, durable before the shard hears of it.
Action Situation::CreateTarget() const {
  DECREE_CHECK(move_.target.replica);
  if (!view_.target) return Wait("the target's node does not answer");
  if (view_.target->exists) return Advance(Stage::kAddLearner, "the shell exists");
  return Do(ActionKind::kCreateTarget, "the shell is missing");
}

// Step 3: quorums do not change.
Action Situation::AddLearner() const {
  if (TargetIsMember()) return Advance(Stage::kSnapshot, "the learner is a member");
  if (!view_.leader) return Wait("no leader");
  return Do(ActionKind::kAddLearner, "the learner is no member yet");
}

// Step 4: consensus itself asks for the snapshot; here it is only watched.
Action Situation::AwaitSnapshot() const {
  if (!view_.target || !view_.target->has_snapshot) return Wait("the snapshot is on its way");
  Action action = Advance(Stage::kCatchUp, "the target holds rows");
  action.advance.bytes_total =
      std::max(view_.target->snapshot_bytes_total, view_.target->data_bytes);
  return action;
}

// Step 5, first half: what is durable at the target is close to what is chosen.
Action Situation::AwaitCatchUp() const {
  if (!view_.leader || !view_.target) return Wait("leader or target does not answer");
  if (!CaughtUp(*view_.target)) return Wait("the target lags");
  return Advance(Stage::kVerify, "caught up");
}

// Step 5, second half: never skipped. The target's rows must be those of the source and the leader.
Action Situation::Verify() const {
  DECREE_CHECK(move_.target.replica && !move_.paused);
  if (!view_.leader || !view_.target) return Wait("leader or target does not answer");
  if (DECREE_BUG(DIGESTS_NOT_COMPARED)) return AfterDigests({});
  if (!view_.mark) return Do(ActionKind::kMark, "no common slot yet");
  const std::string* ours = DigestAt(view_.target, view_.mark);
  if (!ours) return Wait("no digest of the target yet");
  const std::string* source = ReadableDigestAt(view_.source, view_.mark);
  const std::string* leader = ReadableDigestAt(view_.leader, view_.mark);
  if (!source && !leader) return Wait("no digest to compare with yet");
  for (const std::string* theirs : {source, leader}) {
    if (!theirs || *theirs == *ours) continue;
    return Differ(*ours, *theirs, theirs == source ? "the source" : "the leader");
  }
  if (std::optional<Action> action = CompareOtherVoters(*ours)) return *action;
  return AfterDigests(*ours);
}

// Source and leader may be the very replica that sent the snapshot, and then they prove nothing.
// Only voters that respond and are about to report are waited for.
std::optional<Action> Situation::CompareOtherVoters(const std::string& ours) const {
  if (DECREE_BUG(SENDER_TRUSTED)) return std::nullopt;
  bool pending = false;
  for (const consensus::Member& voter : view_.leader->config.voters) {
    const std::optional<ReplicaStatus> status = StatusOf(voter.id);
    if (!status || !status->exists) continue;
    if (const std::string* theirs = ReadableDigestAt(status, view_.mark)) {
      if (*theirs != ours) return Differ(ours, *theirs, "another voter");
    } else if (status->applied < view_.mark || std::ranges::count(status->comparing, view_.mark)) {
      pending = true;
    }
  }
  if (!pending || VotersWith(ours).first >= view_.leader->config.QuorumSize()) return std::nullopt;
  return Wait("most voters have no digest yet");
}

std::optional<ReplicaStatus> Situation::StatusOf(ReplicaId voter) const {
  if (voter == move_.source.replica) return view_.source;
  const auto other = view_.others.find(voter);
  return other == view_.others.end() ? std::nullopt : std::optional(other->second);
}

// What most voters hold is the shard. Where the target has that, another copy went astray: it must
// not keep the rest from moving, and least of all itself from being replaced.
Action Situation::Differ(const std::string& ours, const std::string& theirs,
                         const char* where) const {
  const std::string what = "the digests differ at slot " + ToString(view_.mark) + ": " + ours +
                           " at the target, " + theirs + " at " + where;
  const std::size_t most = view_.leader->config.QuorumSize();
  const auto [agree, silent] = VotersWith(ours);
  if (agree < most && agree + silent >= most) return Wait("which copy is astray is not known yet");
  Action action = agree < most ? Cancel(what) : AfterDigests(ours);
  action.alarm = agree < most ? what : what + "; most copies have what the target has";
  action.advance.alarm = action.alarm;
  action.keep_rows = agree < most;
  return action;
}

// How many voters have that digest at the mark, and how many may still say theirs.
std::pair<std::size_t, std::size_t> Situation::VotersWith(const std::string& digest) const {
  std::size_t agree = 0;
  std::size_t silent = 0;
  for (const consensus::Member& voter : view_.leader->config.voters) {
    const std::optional<ReplicaStatus> status = StatusOf(voter.id);
    const std::string* theirs = DigestAt(status, view_.mark);
    agree += theirs && *theirs == digest;
    silent += !theirs && !view_.others_gone.contains(voter.id);
  }
  return {agree, silent};
}

Action Situation::AfterDigests(const std::string& digest) const {
  Action seal = Advance(Stage::kSeal, "the digests are equal");
  seal.advance.note = digest;
  if (!move_.fills()) return seal;
  const consensus::Config& config = view_.leader->config;
  std::set<ReplicaId> caught_up = CaughtUpLearners();
  const auto after = [&] {
    return MembersAfter(move_, config,
                        {caught_up,
                         {},
                         {},
                         view_.replicas_wanted,
                         view_.zones,
                         view_.maintained,
                         view_.all_shards,
                         view_.minority});
  };
  if (SealCompletes(after())) return seal;
  for (const auto& [id, status] : view_.others) {
    if (status.exists && config.IsLearner(id)) caught_up.insert(id);
  }
  if (SealCompletes(after())) {
    SOMETIMES(move_waits_for_another_learner);
    return Wait("another learner must catch up for an odd number of voters");
  }
  SOMETIMES(move_stays_a_learner);
  Action publish = Advance(Stage::kPublish, "stays a learner until the set is complete");
  publish.advance.note = digest;
  publish.advance.members = config;
  return publish;
}

std::set<ReplicaId> Situation::CaughtUpLearners() const {
  std::set<ReplicaId> ids;
  if (view_.target && CaughtUp(*view_.target)) ids.insert(move_.target.replica);
  for (const auto& [id, status] : view_.others) {
    if (CaughtUp(status)) ids.insert(id);
  }
  return ids;
}

// A repair (its source is gone) of a shard with further dead voters seals with the living majority:
// the dead stay as learners until each is repaired in its turn. Else two dead of five voters could
// never be repaired, since each Seal would name the other one. No fewer than a quorum of the
// present voters may be left, so three voters never become one.
NextMembers Situation::MembersAfterSeal(const std::set<ReplicaId>& caught_up) const {
  const consensus::Config& config = view_.leader->config;
  const ReplicaId leader = view_.leader_member ? view_.leader_member->id : ReplicaId{};
  const auto after = [&](const std::set<ReplicaId>& dead) {
    return MembersAfter(move_, config,
                        {caught_up, dead, leader, view_.replicas_wanted, view_.zones,
                         view_.maintained, view_.all_shards, view_.minority});
  };
  std::set<ReplicaId> dead;
  for (const auto& [id, why] : view_.others_gone) dead.insert(id);
  NextMembers living = after(dead);
  const bool repair = view_.source_gone.has_value();
  if (repair) SOMETIMES(move_seals_a_repair);
  return repair && living.voters.size() >= config.QuorumSize() ? living : after({});
}

// Steps 6 and 7. The leader itself drains its pipeline before it proposes the Seal.
Action Situation::Seal() const {
  DECREE_CHECK(move_.stage == Stage::kSeal && !move_.cancelled && !Sealed() && !Removed());
  if (!view_.leader) return Wait("no leader");
  if (std::optional<Action> hindrance = NotArrived()) return *hindrance;
  if (std::optional<Action> transfer = MoveLeaderAway()) return *transfer;
  NextMembers next = MembersAfterSeal(CaughtUpLearners());
  if (std::optional<Action> hindrance = TooFewVotes(next)) return *hindrance;
  if (std::optional<Action> hindrance = CrowdsAZone(next)) return *hindrance;
  if (std::optional<Action> hindrance = NotWhole(next)) return *hindrance;
  DECREE_CHECK(std::ranges::count(next.voters, move_.source.replica, &consensus::Member::id) == 0);
  Action action = Do(ActionKind::kSeal, "everything is ready");
  action.next_voters = std::move(next.voters);
  action.next_learners = std::move(next.learners);
  return action;
}

std::optional<Action> Situation::NotArrived() const {
  if (move_.sheds()) return std::nullopt;
  if (!view_.target) return Wait("the target does not answer");
  if (!CaughtUp(*view_.target)) return Wait("the target lags");
  if (!TargetIsMember()) return Wait("the leader does not know the learner");
  return std::nullopt;
}

// A copy that goes must not take more votes with it than were asked for: a learner that is to get
// its vote is waited for, or the move gives way if it will not answer.
std::optional<Action> Situation::TooFewVotes(const NextMembers& next) const {
  if (!move_.sheds()) return std::nullopt;
  const std::size_t left = next.voters.size() + next.learners.size();
  if (left == 0) return Wait("no other replica could vote");
  const std::size_t votes = VotesOf(std::min<std::size_t>(view_.replicas_wanted, left));
  if (next.voters.size() >= votes) return std::nullopt;
  for (const consensus::Member& learner : next.learners) {
    const auto gone = view_.others_gone.find(learner.id);
    if (gone == view_.others_gone.end()) continue;
    return Cancel("replica " + ToString(learner.id) + " on node " + ToString(learner.node) +
                  " cannot take the vote: " + Describe(gone->second));
  }
  SOMETIMES(move_sheds_only_when_a_learner_can_vote);
  return Wait("a learner must catch up for the vote that goes");
}

// The planner counted on a learner to keep the voters spread. Only a repair cannot wait for it.
std::optional<Action> Situation::CrowdsAZone(const NextMembers& next) const {
  const auto crowded = [&](const std::vector<consensus::Member>& voters) {
    return LargestZone(voters, view_.zones) > voters.size() / 2;
  };
  const consensus::Config& config = view_.leader->config;
  if (view_.source_gone || !crowded(next.voters) || crowded(config.voters)) return {};
  std::set<ReplicaId> expected = CaughtUpLearners();
  for (const consensus::Member& learner : config.learners) {
    if (!view_.others_gone.contains(learner.id)) expected.insert(learner.id);
  }
  if (crowded(MembersAfterSeal(expected).voters)) return {};
  return Wait("a learner must catch up, or one zone would hold most voters");
}

// A Seal names caught-up voters only, and the leader refuses any other. A voter on a dead node will
// not catch up: then this move must make way, or it would block the repair of its own shard.
std::optional<Action> Situation::NotWhole(const NextMembers& next) const {
  for (const consensus::Member& voter : next.voters) {
    const bool checked = voter.id == move_.target.replica ||
                         (view_.leader_member && voter.id == view_.leader_member->id);
    if (checked) continue;
    const std::string name = "replica " + ToString(voter.id) + " on node " + ToString(voter.node);
    if (const auto gone = view_.others_gone.find(voter.id); gone != view_.others_gone.end())
      return Cancel(name + " must be replaced first: " + Describe(gone->second));
    const auto status = view_.others.find(voter.id);
    const bool destroyed = status != view_.others.end() && !status->second.exists &&
                           status->second.tombstone >= voter.id;
    if (destroyed) return Cancel(name + " must be replaced first: it was destroyed");
    const bool close =
        status != view_.others.end() && status->second.exists &&
        status->second.durable_chosen.value + view_.catch_up_gap >= view_.leader->chosen.value;
    if (!close) return Wait(name + " is not caught up");
  }
  return std::nullopt;
}

// Step 6: a leader that leaves hands over first; the only voter of a shard has nobody to hand over
// to and seals itself out.
std::optional<Action> Situation::MoveLeaderAway() const {
  const bool source_leads =
      !move_.fills() && view_.leader_member && view_.leader_member->id == move_.source.replica;
  const consensus::Config& config = view_.leader->config;
  if (source_leads && config.voters.size() == 1) SOMETIMES(move_of_a_sole_voter);
  if (!source_leads || config.voters.size() == 1) return std::nullopt;
  SOMETIMES(move_hands_leadership_over);
  Action action = Wait("the source leads and no other voter answers");
  Slot best;
  for (const consensus::Member& voter : config.voters) {
    const auto status = view_.others.find(voter.id);
    if (voter.id == move_.source.replica || status == view_.others.end()) continue;
    if (!status->second.exists || status->second.durable_chosen <= best) continue;
    best = status->second.durable_chosen;
    action = Do(ActionKind::kTransfer, "the source leads");
    action.to = voter;
  }
  return action;
}

// Step 10: only when EpochStart is chosen is the source dispensable.
Action Situation::Activate() const {
  if (DECREE_BUG(SOURCE_DESTROYED_EARLY) && newest_) {
    Action early = Advance(Stage::kPublish, "the Seal is chosen");
    early.advance.members = newest_->config;
    return early;
  }
  if (!view_.leader || view_.leader->config.epoch <= move_.epoch)
    return Wait("no leader of the new epoch");
  if (!view_.leader->epoch_started) return Wait("the new epoch has not started");
  Action action = Advance(Stage::kPublish, "the new epoch has started");
  action.advance.members = view_.leader->config;
  action.advance.switch_pause_ms = SwitchPauseOf(move_, view_);
  return action;
}

// Step 12. A source that cannot be reached holds up nobody: it is sealed out, and its tombstone is
// written when it is reported again.
Action Situation::CleanUp() const {
  DECREE_CHECK(move_.source.replica && !move_.splits());
  if (view_.source_gone || view_.stalled) {
    const auto why = view_.source_gone ? Describe(*view_.source_gone) : Describe(*view_.stalled);
    SOMETIMES(move_leaves_its_source_behind);
    Action action = Advance(Stage::kDone, why);
    action.advance.note = why + "; the old replica goes when its node reports it";
    return action;
  }
  const bool stays = newest_ && newest_->config.epoch > move_.epoch &&
                     newest_->config.Find(move_.source.replica) != nullptr;
  if (stays) {  // a person gave up all others (consensus/alone.h)
    return Advance(Stage::kDone, "the source is what is left of the shard, and stays");
  }
  if (!view_.source) return Wait("the source's node does not answer");
  const bool destroyed = !view_.source->exists && view_.source->tombstone >= move_.source.replica;
  if (destroyed) return Advance(Stage::kDone, "the source is destroyed");
  return Do(ActionKind::kDestroySource, "the source is dispensable");
}

}  // namespace

const ReplicaStatus* SlowestTarget(const MoveView& view) {
  const ReplicaStatus* slowest = view.target ? &*view.target : nullptr;
  for (const auto& [id, twin] : view.twins) {
    if (slowest == nullptr || twin.durable_chosen < slowest->durable_chosen) slowest = &twin;
  }
  return slowest;
}

const std::string* DigestAt(const ReplicaStatus& status, Slot mark) {
  const auto found = std::ranges::find(status.digests, mark, &ReplicaDigest::slot);
  return found == status.digests.end() ? nullptr : &found->digest;
}

// The new leader knows it if it held the writes itself. Else the replica that held them says how
// long ago the first one began to wait, and the leader how long they have flowed again; both were
// asked at about the same moment. An older switch says nothing of this one.
std::optional<std::uint64_t> SwitchPauseOf(const MoveRecord& move, const MoveView& view) {
  const ReplicaStatus& leader = *view.leader;
  if (leader.switch_epoch == leader.config.epoch) return leader.switch_pause_ms;
  std::optional<std::uint64_t> held;
  const auto ask = [&](const ReplicaStatus& status) {
    if (status.held_epoch != move.epoch || leader.serves_for_ms == 0) return;
    const std::uint64_t pause =
        status.held_for_ms - std::min(status.held_for_ms, leader.serves_for_ms);
    held = std::min(held.value_or(pause), pause);
  };
  if (view.source) ask(*view.source);
  for (const auto& [id, status] : view.others) ask(status);
  return held;
}

Action NextAction(const MoveRecord& move, const MoveView& view) {
  return move.splits() ? NextSplitAction(move, view) : Situation(move, view).Next();
}

}  // namespace decree::rebalance
