#include "rebalance/move/split.h"

#include <algorithm>
#include <string>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/mark.h"

namespace decree::rebalance {
namespace {

Action Act(ActionKind kind, std::string why) {
  Action action;
  action.kind = kind;
  action.why = std::move(why);
  return action;
}

Action WaitFor(std::string what) { return Act(ActionKind::kWait, std::move(what)); }

std::string TwinName(const ReplicaPlace& twin) { return "the twin on node " + ToString(twin.node); }

class SplitSituation {
 public:
  SplitSituation(const MoveRecord& move, const MoveView& view)
      : move_(move), plan_(*move.split), view_(view) {
    for (const auto* statuses : {&view.others, &view.twins}) {
      for (const auto& [id, status] : *statuses) {
        if (!status.exists) continue;
        const bool is_deeper = status.range->depth > plan_.range.depth;
        forked_ = forked_ || (is_deeper && status.config.epoch > move.epoch);
        outdated_ = outdated_ || is_deeper;
        if (newest_ == nullptr || newest_->chosen < status.chosen) newest_ = &status;
      }
    }
  }

  Action Next() const {
    if (IsFinal(move_.stage)) return WaitFor("the split has ended");
    if (move_.stage >= Stage::kPublish) return Advance(Stage::kDone, "published");
    if (move_.stage == Stage::kActivate) return Activate();
    // X9: a chosen Split goes forward, whatever was asked for.
    if (forked_) return Advance(NextStage(), "the Split is chosen");
    if (move_.cancelled) return RollBack();
    if (auto problem = Problem()) {
      return Act(ActionKind::kCancel, *std::move(problem));
    }
    if (move_.paused) return WaitFor("paused");
    if (!view_.leader) return WaitFor("no leader");
    for (const ReplicaPlace& twin : plan_.twins) {
      if (Twin(twin) == nullptr) return WaitFor(TwinName(twin) + " does not answer");
    }
    return Prepare();
  }

 private:
  const ReplicaStatus* Twin(const ReplicaPlace& twin) const {
    const auto found = view_.twins.find(twin.replica);
    return found == view_.twins.end() ? nullptr : &found->second;
  }

  Stage NextStage() const { return static_cast<Stage>(static_cast<int>(move_.stage) + 1); }

  // RemoveLearner is chosen. Only meaningful while no Split is.
  bool Removed() const { return newest_ != nullptr && newest_->config.ended_move >= move_.id; }

  Action Advance(Stage stage, std::string why) const {
    Action action = Act(ActionKind::kAdvance, std::move(why));
    action.advance.move = move_.id;
    action.advance.stage = stage;
    return action;
  }

  static Action OnTwin(ActionKind kind, const ReplicaPlace& twin, std::string why) {
    Action action = Act(kind, std::move(why));
    action.to = {twin.replica, twin.node};
    return action;
  }

  // The same record always gives the same decree, so the chosen Split can be built again.
  Action WithTwins(Action action) const {
    const bool is_split =
        action.kind == ActionKind::kSeal || action.kind == ActionKind::kDeliverSplit;
    for (const ReplicaPlace& twin : plan_.twins) {
      auto& members = is_split && twin.voter ? action.next_voters : action.next_learners;
      members.push_back({twin.replica, twin.node});
    }
    return action;
  }

  // A shard has one move at a time, so a split gives way to any repair.
  std::optional<std::string> Problem() const {
    if (!view_.others_gone.empty()) return Describe(view_.others_gone.begin()->second);
    if (outdated_) return "the shard has split before, and the map lacks that child; recover it";
    if (Removed()) return "the shard's log has ended this move";
    if (newest_ != nullptr && newest_->config.epoch > move_.epoch) {
      return "the shard's members changed meanwhile";
    }
    for (const ReplicaPlace& twin : plan_.twins) {
      const ReplicaStatus* status = Twin(twin);
      if (status == nullptr || status->exists) continue;
      if (move_.stage > Stage::kIntent || status->tombstone >= twin.replica) {
        return "the new replica is gone from node " + ToString(twin.node);
      }
    }
    if (view_.stalled) return Describe(*view_.stalled);
    return std::nullopt;
  }

  // The stages up to the Split. The leader and all twins have answered.
  Action Prepare() const {
    for (const ReplicaPlace& twin : plan_.twins) {
      const ReplicaStatus& status = *Twin(twin);
      if (!status.exists) return OnTwin(ActionKind::kCreateTarget, twin, "a twin is missing");
      if (move_.stage >= Stage::kAddLearner && !view_.leader->config.IsLearner(twin.replica)) {
        return WithTwins(Act(ActionKind::kAddLearner, "the twins are no members yet"));
      }
      if (move_.stage >= Stage::kSnapshot && !status.has_snapshot) {
        return WaitFor(TwinName(twin) + " has no snapshot yet");
      }
      if (move_.stage >= Stage::kCatchUp && !IsCaughtUp(status, view_)) {
        return WaitFor(TwinName(twin) + " lags");
      }
    }
    if (move_.stage == Stage::kVerify) return Verify();
    if (move_.stage == Stage::kSeal)
      return WithTwins(Act(ActionKind::kSeal, "everything is ready"));
    Action action = Advance(NextStage(), "all twins are ready");
    if (move_.stage == Stage::kSnapshot) action.advance.bytes_total = view_.leader->data_bytes;
    return action;
  }

  // Each twin has the rows of the member beside it, so this also compares the members.
  Action Verify() const {
    if (!view_.mark) return Act(ActionKind::kMark, "no common slot yet");
    const std::string* expected = DigestAt(*view_.leader, view_.mark);
    if (expected == nullptr) return WaitFor("no digest of the leader yet");
    for (const ReplicaPlace& twin : plan_.twins) {
      const std::string* digest = DigestAt(*Twin(twin), view_.mark);
      if (digest == nullptr) return WaitFor("no digest of " + TwinName(twin) + " yet");
      if (*digest == *expected) continue;
      Action cancel = Act(ActionKind::kCancel,
                          "the digests differ at slot " + ToString(view_.mark) + ": " + *digest +
                              " at " + TwinName(twin) + ", " + *expected + " at the leader");
      cancel.alarm = cancel.why;
      cancel.keep_rows = true;
      return cancel;
    }
    Action action = Advance(Stage::kSeal, "the digests are equal");
    action.advance.note = *expected;
    return action;
  }

  // X9: the twins may hold the only copy of the child until RemoveLearner is chosen. One that
  // cannot be reached goes when its node reports it.
  Action RollBack() const {
    if (!Removed() && move_.stage > Stage::kIntent && !DECREE_BUG(TWINS_DESTROYED_FIRST)) {
      if (!view_.leader) return WaitFor("no leader to take the twins away");
      return WithTwins(Act(ActionKind::kRemoveLearner, "rolling back"));
    }
    for (const ReplicaPlace& twin : plan_.twins) {
      if (view_.others_gone.contains(twin.replica) || view_.stalled) continue;
      const ReplicaStatus* status = Twin(twin);
      if (status == nullptr) return WaitFor(TwinName(twin) + " does not answer");
      if (!status->exists && status->tombstone >= twin.replica) continue;
      SOMETIMES(split_destroys_a_twin);
      return OnTwin(ActionKind::kDestroyTarget, twin, "the twins are removed");
    }
    Action action = Advance(Stage::kRolledBack, "rolled back");
    action.advance.note = move_.error;
    return action;
  }

  // The slot of the Split, as any replica knows it that is in the next epoch. 0: none has answered.
  Slot SplitSlot() const {
    for (const auto* statuses : {&view_.others, &view_.twins}) {
      for (const auto& [id, status] : *statuses) {
        if (status.config.epoch == move_.epoch.Next()) return status.config.start.Prev();
      }
    }
    return {};
  }

  // X8: the parent no longer talks to the twins, and may have trimmed the Split from its log.
  Action Activate() const {
    const ReplicaStatus* child = nullptr;
    for (const auto& [id, status] : view_.twins) {
      if (status.leader && status.epoch_started) child = &status;
    }
    const Slot slot = SplitSlot();
    for (const ReplicaPlace& twin : plan_.twins) {
      const ReplicaStatus* status = Twin(twin);
      if (child != nullptr || status == nullptr || status->chosen.Next() != slot) continue;
      SOMETIMES(split_delivered_to_a_twin);
      Action deliver = WithTwins(OnTwin(ActionKind::kDeliverSplit, twin, "a twin lacks the Split"));
      deliver.slot = slot;
      return deliver;
    }
    if (child == nullptr) return WaitFor("the child has no leader");
    if (!view_.leader || view_.leader->config.epoch <= move_.epoch ||
        !view_.leader->epoch_started) {
      return WaitFor("no leader of the new epoch");
    }
    Action action = Advance(Stage::kPublish, "both halves have started");
    action.advance.members = view_.leader->config;
    *action.advance.child = child->config;
    action.advance.switch_pause_ms = SwitchPauseOf(move_, view_);
    return action;
  }

  const MoveRecord& move_;
  const SplitPlan& plan_;
  const MoveView& view_;
  const ReplicaStatus* newest_ = nullptr;  // that knows most slots
  bool forked_ = false;
  bool outdated_ = false;  // the plan's range, which a recovered placement group may not know
};

}  // namespace

Action NextSplitAction(const MoveRecord& move, const MoveView& view) {
  return SplitSituation(move, view).Next();
}

}  // namespace decree::rebalance
