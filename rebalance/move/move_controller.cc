#include "rebalance/move/move_controller.h"

#include <algorithm>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "rebalance/move/move_members.h"
#include "rebalance/placement/display_text.h"

namespace decree::rebalance {
namespace {

using Call = MoveController::Call;

constexpr Duration kDigestTimeout = 5s;  // a replica that has restarted needs a new mark
// Each Seal that is given up has held writes in vain.
constexpr Duration kMinSealBackoff = 1s;
constexpr Duration kMaxSealBackoff = 16s;
constexpr std::uint64_t kStatusTimeoutMs = 500;
constexpr std::uint64_t kActionTimeoutMs = 3000;

// The move's target, or the twin with that id.
const ReplicaPlace& TargetOf(const MoveRecord& move, ReplicaId id) {
  const auto twin = std::ranges::find(move.split->twins, id, &ReplicaPlace::replica);
  return twin == move.split->twins.end() ? move.target : *twin;
}

ReplicaKey KeyOf(const MoveRecord& move, const ReplicaPlace& place) {
  const bool is_twin = move.splits() && TargetOf(move, place.replica).replica == place.replica;
  return {is_twin ? move.split->child() : move.shard, place.replica};
}

// Once its Seal is chosen the target has a vote, and may not know it yet.
FetchPace PaceOf(const MoveRecord& move, bool boosted) {
  if (move.stage > Stage::kSeal) return FetchPace{IoPriority::kHigh};
  if (move.paused) return FetchPace::Paused();
  return {RestoresRedundancy(move) || boosted ? IoPriority::kHigh : IoPriority::kNormal};
}

ChangeKind ChangeKindOf(ActionKind action, const MoveRecord& move) {
  switch (action) {
    case ActionKind::kAddLearner:
      return ChangeKind::kAddLearner;
    case ActionKind::kRemoveLearner:
      return ChangeKind::kRemoveLearner;
    case ActionKind::kTransfer:
      return ChangeKind::kTransferLeader;
    case ActionKind::kDeliverSplit:
      return ChangeKind::kDeliverSplit;
    default:
      return move.splits() ? ChangeKind::kSplit : ChangeKind::kSeal;
  }
}

// As long as a replica reads the rows of the mark, a digest will come, however slowly.
bool ExpectsDigest(const MoveView& view) {
  const auto reads = [&](const ReplicaStatus& status) {
    return std::ranges::count(status.comparing, view.mark) > 0;
  };
  const ReplicaStatus* target = SlowestTarget(view);
  bool expects = target != nullptr && target->applied < view.mark;  // a later mark is no nearer
  for (const auto* status : {&view.source, &view.target, &view.leader}) {
    expects = expects || (*status && reads(**status));
  }
  for (const auto& [id, status] : view.others) expects = expects || reads(status);
  for (const auto& [id, status] : view.twins) expects = expects || reads(status);
  return expects;
}

Call CreateCall(const MoveRecord& move, const ReplicaPlace& place, std::uint64_t bytes) {
  DECREE_CHECK(move.stage == Stage::kIntent);
  const CreateReplica create{KeyOf(move, place), place.disk, move.id, bytes};
  return {place.node, MakeCall<Method::kCreateReplica>(create.key.shard, kActionTimeoutMs, create)};
}

// The rows of a replica that may differ from the others are kept as evidence.
Call DestroyCall(const MoveRecord& move, const ReplicaPlace& place) {
  const bool is_source = place.replica == move.source.replica;
  DECREE_CHECK(is_source ? move.stage == Stage::kCleanUp : move.cancelled);
  const DestroyReplica destroy{KeyOf(move, place), move.id,
                               is_source ? !move.alarm.empty() : move.keep_rows};
  return {place.node,
          MakeCall<Method::kDestroyReplica>(destroy.key.shard, kActionTimeoutMs, destroy)};
}

Call MarkCall(const PlacementState& state, const MoveRecord& move, const MoveView& view) {
  DECREE_CHECK(move.stage == Stage::kVerify && view.leader);
  Command command;
  command.kind = CommandKind::kMark;
  if (state.VerificationOf(move.shard) == MoveVerify::kChecksums) {
    command.value = kHashMark;
  } else if (move.shard != kPlacementShard) {
    SOMETIMES(move_verified_in_full);
  }
  Call call{view.leader_member->node,
            MakeCall<Method::kWrite>(move.shard, kActionTimeoutMs, command)};
  *call.request.depth = view.leader->range->depth;
  return call;
}

Call ChangeCall(const PlacementState& state, const MoveRecord& move, const MoveView& view,
                const Action& action) {
  const bool to_twin = action.kind == ActionKind::kDeliverSplit;
  DECREE_CHECK(to_twin ? move.stage == Stage::kActivate
                       : move.stage <= Stage::kSeal && view.leader);
  ChangeMembers change{ChangeKindOf(action.kind, move),
                       move.id,
                       to_twin ? move.epoch : view.leader->config.epoch,
                       action.to,
                       action.next_voters,
                       action.next_learners,
                       state.settings().switch_wait_ms};
  if (move.splits()) *change.split = {move.split->range, action.slot};
  return {to_twin ? action.to.node : view.leader_member->node,
          MakeCall<Method::kChangeMembers>(to_twin ? move.split->child() : move.shard,
                                           kActionTimeoutMs, change)};
}

Call CallFor(const PlacementState& state, const MoveRecord& move, const MoveView& view,
             const Action& action, std::uint64_t bytes) {
  switch (action.kind) {
    case ActionKind::kCreateTarget:
      return CreateCall(move, TargetOf(move, action.to.id), bytes);
    case ActionKind::kDestroyTarget:
      return DestroyCall(move, TargetOf(move, action.to.id));
    case ActionKind::kDestroySource:
      return DestroyCall(move, move.source);
    case ActionKind::kMark:
      return MarkCall(state, move, view);
    default:
      return ChangeCall(state, move, view, action);
  }
}

}  // namespace

std::vector<Participant> ParticipantsOf(const PlacementState& state, const MoveRecord& move) {
  std::vector<Participant> participants;
  const auto add = [&](const ReplicaPlace& place) {
    const ReplicaKey key = KeyOf(move, place);
    if (!place.replica || std::ranges::count(participants, key, &Participant::key) > 0) return;
    participants.push_back({key, place});
  };
  add(move.source);
  add(move.target);
  std::ranges::for_each(move.split->twins, add);
  std::ranges::for_each(state.Shard(move.shard)->entry.replicas, add);
  return participants;
}

Duration TransferPause(const RpcResponse& response) {
  const auto answer = DecodeResponse<Method::kChangeMembers>(response);
  constexpr std::uint64_t kMaxPauseUs = 3'600'000'000;  // keeps sums from overflowing
  return std::chrono::microseconds(answer ? std::min(answer->pause_us, kMaxPauseUs) : 0);
}

const MoveRecord& MoveController::Record(const PlacementState& state) const {
  const MoveRecord* move = state.Move(id_);
  DECREE_CHECK(move != nullptr && !IsFinal(move->stage));
  return *move;
}

MoveController::Output MoveController::TakeOutput() {
  DECREE_CHECK(
      !output_.calls.empty() + output_.proposal.has_value() + output_.poll_at.has_value() <= 1);
  DECREE_CHECK((phase_ == Phase::kIdle) == output_.poll_at.has_value());
  DECREE_CHECK((phase_ == Phase::kPolling) == (unanswered_ > 0));
  return std::exchange(output_, {});
}

MoveController::Output MoveController::Poll(const PlacementState& state, Conditions conditions,
                                            Instant now) {
  DECREE_CHECK(phase_ == Phase::kIdle);
  const MoveRecord& move = Record(state);
  view_ = {.mark = view_.mark,
           .replicas_wanted = state.WantedCopies(move.shard),
           .catch_up_gap = std::min(options_.catch_up_gap, tracker_.catch_up().max_gap()),
           .zones = ZonesOf(state),
           .others_gone = std::move(conditions.gone),
           .turn = std::move(conditions.turn)};
  for (const auto& [id, node] : state.nodes()) {
    if (node.maintained(conditions.time_ms)) view_.maintained.insert(id);
  }
  for (const auto& [id, gone] : view_.others_gone) {
    if (id == move.source.replica) view_.source_gone = gone;
    if (id == move.target.replica) view_.target_gone = gone;
  }
  disk_bytes_ = conditions.disk_bytes;
  view_.minority = MinorityNodes(state, conditions.all_shards, view_.replicas_wanted);
  if (move.shard != kPlacementShard) view_.all_shards = std::move(conditions.all_shards);
  polled_ = ParticipantsOf(state, move);
  std::erase_if(
      polled_, [&](const Participant& one) { return view_.others_gone.contains(one.key.replica); });
  phase_ = Phase::kPolling;
  unanswered_ = polled_.size();
  for (const Participant& one : polled_) output_.calls.push_back(StatusCall(move, one));
  if (polled_.empty()) Decide(state, now);
  return TakeOutput();
}

Call MoveController::StatusCall(const MoveRecord& move, const Participant& participant) const {
  const auto& [key, place] = participant;
  StatusRequest status{key};
  if (place.replica == TargetOf(move, place.replica).replica) {
    status.pace = PaceOf(move, tracker_.catch_up().boosted());
  }
  // Every replica is told the limit, because any of them may lead next.
  *status.write_limit = tracker_.catch_up().write_limit();
  return {place.node, MakeCall<Method::kReplicaStatus>(key.shard, kStatusTimeoutMs, status)};
}

MoveController::Output MoveController::OnResponse(const PlacementState& state, std::size_t call,
                                                  const RpcResponse& response, Instant now) {
  if (phase_ == Phase::kPolling) {
    if (auto status = DecodeStatus(response)) {
      OnStatus(Record(state), polled_.at(call), *std::move(status));
    }
    if (--unanswered_ == 0) Decide(state, now);
  } else {
    DECREE_CHECK(phase_ == Phase::kCalling && call == 0);
    OnStepDone(response, now);
  }
  return TakeOutput();
}

void MoveController::OnStatus(const MoveRecord& move, const Participant& from,
                              ReplicaStatus status) {
  const ReplicaId id = from.key.replica;
  const bool is_twin = from.key.shard != move.shard;
  const bool newer = !view_.leader || view_.leader->config.epoch < status.config.epoch;
  if (status.leader && newer && !is_twin) {
    view_.leader = status;
    view_.leader_member = consensus::Member{id, from.place.node};
  }
  if (id == move.source.replica) {
    view_.source = std::move(status);
  } else if (id == move.target.replica) {
    view_.target = std::move(status);
  } else {
    (is_twin ? view_.twins : view_.others)[id] = std::move(status);
  }
}

void MoveController::Decide(const PlacementState& state, Instant now) {
  DECREE_CHECK(unanswered_ == 0);
  const MoveRecord& move = Record(state);
  if (move.stage != tracker_.stage()) {
    last_action_ = ActionKind::kWait;
    refusal_.reset();
  }
  if (ExpectsDigest(view_)) digest_expected_at_ = now;
  tracker_.Observe(state, move, view_, now, output_.log);
  const std::string last_step = refusal_ ? refusal_->ToString() : last_reason_;
  view_.stalled = tracker_.CheckStall(state, move, view_, last_step, now, output_.log);
  const Action action = NextAction(move, view_);
  if (std::exchange(last_reason_, action.why) != action.why) {
    output_.log.push_back({LogLevel::kDebug, "move " + ToString(id_) + " at " +
                                                 std::string(StageName(move.stage)) + ": " +
                                                 DisplayText(action.why)});
  }
  if (action.kind != ActionKind::kWait) return Execute(state, action, now);
  refusal_.reset();
  if (move.stage == Stage::kVerify && view_.mark && now - digest_expected_at_ > kDigestTimeout) {
    SOMETIMES(move_marked_again);
    view_.mark = {};
  }
  PollAgain(false, now);
}

void MoveController::Execute(const PlacementState& state, const Action& action, Instant now) {
  const MoveRecord& move = Record(state);
  repeats_ = std::exchange(last_action_, action.kind) == action.kind;
  if (action.kind == ActionKind::kCancel) {
    DECREE_CHECK(move.stage <= Stage::kSeal);
    output_.log.push_back(
        {action.alarm.empty() ? LogLevel::kWarn : LogLevel::kError,
         "move " + ToString(id_) + " is being rolled back: " + DisplayText(action.why)});
    return Cancel({id_, action.why, action.keep_rows});
  }
  if (!action.alarm.empty()) {
    output_.log.push_back(
        {LogLevel::kError, "shard " + ToString(move.shard) + ": " + DisplayText(action.alarm)});
  }
  if (action.kind == ActionKind::kAdvance) return Advance(action.advance);
  if (action.kind == ActionKind::kSeal && now < next_seal_) return PollAgain(false, now);
  phase_ = Phase::kCalling;
  // The target reserves this much until it knows the snapshot's files.
  const std::uint64_t bytes =
      std::min(LargestReplicaBytes(view_), disk_bytes_.value_or(UINT64_MAX));
  output_.calls.push_back(CallFor(state, move, view_, action, bytes));
}

// The recorded pause adds the transfers off the source to the Seal. An abandoned Seal does not
// count.
void MoveController::Advance(AdvanceMove advance) {
  if (advance.switch_pause_ms) {
    const auto transfers = std::chrono::ceil<milliseconds>(transfer_pause_ + drain_pause_);
    *advance.switch_pause_ms += static_cast<std::uint64_t>(transfers.count());
  }
  if (advance.stage == Stage::kRolledBack) {
    advance.bytes_total = progress().bytes_total;
    advance.bytes_done = progress().bytes_done;
  }
  phase_ = Phase::kAdvancing;
  output_.proposal = std::move(advance);
}

void MoveController::Cancel(CancelMove cancel) {
  phase_ = Phase::kCancelling;
  output_.proposal = std::move(cancel);
}

MoveController::Output MoveController::OnResult(const PlacementState& state,
                                                const CommandResult& result, Instant now) {
  DECREE_CHECK(phase_ == Phase::kAdvancing || phase_ == Phase::kCancelling);
  const bool ok = result.code == Errc::kOk;
  // The statuses at hand are as good for the next stage.
  if (ok && phase_ == Phase::kAdvancing) {
    Decide(state, now);
  } else {
    PollAgain(ok, now);
  }
  return TakeOutput();
}

void MoveController::OnStepDone(const RpcResponse& response, Instant now) {
  const bool ok = response.code == Errc::kOk;
  if (last_action_ == ActionKind::kMark) {
    const auto result = DecodeResponse<Method::kWrite>(response);
    if (!ok || !result || result->code != Errc::kOk) return PollAgain(false, now);
    view_.mark = Slot{result->version};
    digest_expected_at_ = now;
    return PollAgain(true, now);
  }
  if (last_action_ == ActionKind::kCreateTarget && response.code == Errc::kImpossible) {
    SOMETIMES(move_target_cannot_be);
    return Cancel({id_, response.detail});
  }
  if (last_action_ == ActionKind::kTransfer) transfer_pause_ += TransferPause(response);
  if (last_action_ == ActionKind::kSeal && response.code == Errc::kBusy) {
    seal_backoff_ = std::clamp(2 * seal_backoff_, kMinSealBackoff, kMaxSealBackoff);
    next_seal_ = now + seal_backoff_;
  }
  refusal_.reset();
  if (!ok) {
    SOMETIMES(move_action_refused);
    refusal_ = Error(response.code, response.detail);
    output_.log.push_back({LogLevel::kDebug, "move " + ToString(id_) + ": request failed: " +
                                                 DisplayText(refusal_->ToString())});
  }
  PollAgain(ok, now);
}

// A step that succeeds again and again without effect must not become a busy loop.
void MoveController::PollAgain(bool succeeded, Instant now) {
  phase_ = Phase::kIdle;
  output_.poll_at = succeeded && !repeats_ ? now : now + tracker_.PollInterval(now);
}

}  // namespace decree::rebalance
