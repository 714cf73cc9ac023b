#include "server/node/placement/move_driver.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "kv/base/mark.h"
#include "kv/base/period.h"
#include "rebalance/move/catch_up_controller.h"
#include "rebalance/move/stall_watch.h"
#include "rebalance/placement/display_text.h"
#include "server/node/common/node_rpc.h"
#include "server/node/placement/copy_rate.h"

namespace decree::node {
namespace {

constexpr Duration kScanEvery = 100ms;
constexpr Duration kMinPollInterval = 10ms;
constexpr Duration kMaxPollInterval = 500ms;
constexpr int kPausePart = 2;  // of the time that the stage has taken so far
constexpr int kLastPausePart = 8;  // the same, once a snapshot has mostly arrived
constexpr Duration kMaxStartDelay = 3s;  // a cancellation waits for it too
constexpr Duration kDigestTimeout =
    5s;  // digests that do not come (a replica restarted): mark again
// After a switch whose writes did not drain in time; doubled from one to the next.
constexpr Duration kFirstSwitchPause = 1s;
constexpr Duration kLongestSwitchPause = 16s;
constexpr std::uint64_t kStatusTimeoutMs = 500;
constexpr std::uint64_t kActionTimeoutMs = 3000;

// Everybody who may know something of the move: the published replicas, the source and the target.
std::vector<ReplicaPlace> Witnesses(const rebalance::PlacementState& state,
                                    const rebalance::MoveRecord& move) {
  std::vector<ReplicaPlace> places;
  const auto add = [&](const ReplicaPlace& place) {
    const bool known = std::any_of(places.begin(), places.end(), [&](const ReplicaPlace& p) {
      return p.replica == place.replica;
    });
    if (place.replica && !known) places.push_back(place);
  };
  add(move.source);
  add(move.target);
  for (const ReplicaPlace& twin : move.split->twins) add(twin);
  if (const auto* shard = state.Shard(move.shard)) {
    for (const ReplicaPlace& place : shard->entry.replicas) add(place);
  }
  return places;
}

// The move's target, or the twin with that id.
const ReplicaPlace& TargetOf(const rebalance::MoveRecord& move, ReplicaId id) {
  const auto twin = std::ranges::find(move.split->twins, id, &ReplicaPlace::replica);
  return twin == move.split->twins.end() ? move.target : *twin;
}

ReplicaKey KeyOf(const rebalance::MoveRecord& move, const ReplicaPlace& place) {
  const bool is_twin = move.splits() && TargetOf(move, place.replica).replica == place.replica;
  return {is_twin ? move.split->child() : move.shard, place.replica};
}

bool RestoresRedundancy(const rebalance::MoveRecord& move) {
  return move.cause == rebalance::MoveCause::kRepair || move.cause == rebalance::MoveCause::kFill;
}

// Once its Seal is chosen the target has a vote, and may not know it yet.
FetchPace PaceOf(const rebalance::MoveRecord& move, bool boosted) {
  if (move.stage > rebalance::Stage::kSeal) return FetchPace::kUrgent;
  if (move.paused) return FetchPace::kHeld;
  return RestoresRedundancy(move) || boosted ? FetchPace::kUrgent : FetchPace::kUsual;
}

ChangeKind ChangeKindOf(rebalance::ActionKind action, const rebalance::MoveRecord& move) {
  switch (action) {
    case rebalance::ActionKind::kAddLearner:
      return ChangeKind::kAddLearner;
    case rebalance::ActionKind::kRemoveLearner:
      return ChangeKind::kRemoveLearner;
    case rebalance::ActionKind::kTransfer:
      return ChangeKind::kTransferLeader;
    case rebalance::ActionKind::kDeliverSplit:
      return ChangeKind::kDeliverSplit;
    default:
      return move.splits() ? ChangeKind::kSplit : ChangeKind::kSeal;
  }
}

// A move's switch_pause_ms adds two waits, each counted from the first write that waited: the
// leadership transfer off the source, and the Seal. The transfer that begins a drain and the
// driver's failed transfers count. An abandoned Seal and a failed transfer at the start of a drain
// do not. A source that runs release 0.1.0 reports no wait for its transfer.
Duration HandOverPause(const RpcResponse& response) {
  const auto answer = Decode<TransferAnswer>(response.body);
  constexpr std::uint64_t kMaxPauseUs = 3'600'000'000;  // keeps sums from overflowing
  return std::chrono::microseconds(answer ? std::min(answer->pause_us, kMaxPauseUs) : 0);
}

}  // namespace

struct MoveDriver::Task {
  Task(Instant now, const NodeConfig& config)
      : stage_began(now), stall(now), catch_up(config.min_write_limit) {}
  MoveId id;
  rebalance::MoveView view;
  std::size_t missing = 0;
  rebalance::Stage stage = rebalance::Stage::kIntent;
  Instant stage_began;
  Instant marked_at;
  std::string why;      // of the last decision
  std::string refusal;  // what the last action was answered, if that was no success
  // The action done last at this stage: done again, it did not help, and is not repeated at once.
  rebalance::ActionKind done = rebalance::ActionKind::kWait;
  bool repeats = false;
  rebalance::StallWatch stall;
  rebalance::CatchUpController catch_up;
  std::int64_t alarms = 0;  // since the last progress
  MoveProgress progress;
  Duration switch_pause{};  // after the last switch that was given up
  Instant next_switch;
  Duration hand_over_pause{};  // of the transfers that this move asked for
  CopyRate copy_rate;
};

void MoveDriver::Start() {
  if (running_) return;
  running_ = true;
  tasks_.clear();
  Tick();
}

void MoveDriver::Stop() {
  running_ = false;
  scope_.Cancel();
  tasks_.clear();
  spacing_ = {};
  drain_pauses_.clear();
}

void MoveDriver::Tick() {
  auto next = scope_.Guard([this] { Tick(); });  // first, because the work may call Stop
  Kick();
  port_->executor().RunAt(NextPeriod(port_->executor().Now(), kScanEvery), std::move(next));
}

void MoveDriver::Kick() {
  const rebalance::PlacementState* state = port_->state();
  if (!running_ || !state) return;
  std::erase_if(tasks_, [&](const auto& item) { return !Record(item.second); });
  std::erase_if(drain_pauses_, [&](const auto& item) {
    const rebalance::NodeRecord* node = state->Node(item.first.second);
    return node == nullptr || node->state != rebalance::NodeState::kDraining;
  });
  for (const rebalance::MoveRecord* move : state->ActiveMoves()) {
    if (tasks_.count(move->id)) continue;
    const Instant start = StartTime(*move);
    auto task = std::make_shared<Task>(start, port_->config());
    task->id = move->id;
    if (move->stage != rebalance::Stage::kIntent) SOMETIMES(move_taken_up_by_a_new_leader);
    tasks_[move->id] = task;
    if (start <= port_->executor().Now()) {
      Poll(task);
    } else {
      SOMETIMES(move_start_spaced);
      port_->executor().RunAt(start, [this, task] { Poll(task); });
    }
  }
}

Instant MoveDriver::StartTime(const rebalance::MoveRecord& move) {
  const Instant now = port_->executor().Now();
  if (move.stage != rebalance::Stage::kIntent || move.cancelled || RestoresRedundancy(move)) {
    return now;
  }
  const double requests =
      port_->RequestsPerSecond(move.source.node) + port_->RequestsPerSecond(move.target.node);
  if (requests < MoveSpacing::kMinRequestsPerSecond) return now;
  return spacing_.Reserve(now, move.source.node, move.target.node, kMaxStartDelay);
}

std::optional<MoveProgress> MoveDriver::Progress(MoveId move) const {
  const auto task = tasks_.find(move);
  if (task == tasks_.end()) return std::nullopt;
  return task->second->progress;
}

std::uint64_t MoveDriver::CountThrottling() const {
  const auto throttles = [](const auto& item) { return item.second->progress.write_limit != 0; };
  return static_cast<std::uint64_t>(std::ranges::count_if(tasks_, throttles));
}

void MoveDriver::OnHandedOver(ShardId shard, NodeId from, const RpcResponse& answer) {
  const rebalance::NodeRecord* node = port_->state() ? port_->state()->Node(from) : nullptr;
  if (node == nullptr || node->state != rebalance::NodeState::kDraining) return;
  drain_pauses_[{shard, from}] = HandOverPause(answer);
}

const rebalance::MoveRecord* MoveDriver::Record(const TaskPtr& task) const {
  const rebalance::PlacementState* state = port_->state();
  const auto current = tasks_.find(task->id);
  if (current == tasks_.end() || current->second != task || !state) return nullptr;
  const auto move = state->moves().find(task->id);
  const bool active = move != state->moves().end() && !rebalance::IsFinal(move->second.stage);
  return active ? &move->second : nullptr;
}

// ---- asking ----

// Why no answer of a replica there is to be waited for; empty if it may come.
std::string MoveDriver::WhyGone(const ReplicaPlace& place) const {
  const std::string why = port_->state()->WhyGone(place);
  if (!why.empty() || !gone_ || !gone_(place.node)) return why;
  return "node " + ToString(place.node) + " is silent";
}

void MoveDriver::Poll(const TaskPtr& task) {
  const rebalance::MoveRecord* move = Record(task);
  if (!move) return;
  const rebalance::PlacementState& state = *port_->state();
  const Slot mark = task->view.mark;
  task->view = {};
  task->view.mark = mark;
  task->view.catch_up_gap = std::min(catch_up_gap_, task->catch_up.max_gap());
  task->view.replicas_wanted = state.WantedCopies(move->shard);
  task->view.zones = rebalance::ZonesOf(state);
  for (const auto& [id, node] : state.nodes()) {
    if (node.maintained(port_->Time())) task->view.maintained.insert(id);
  }
  const bool asked = move->cause == rebalance::MoveCause::kOperator;
  if (turn_ && asked && move->stage == rebalance::Stage::kIntent && !move->cancelled) {
    const rebalance::Turn turn = turn_(move->id);
    task->view.waits = turn.waits;
    task->view.gives_way = turn.gives_way;
  }
  std::vector<ReplicaPlace> witnesses = Witnesses(state, *move);
  std::erase_if(witnesses, [&](const ReplicaPlace& place) {
    const bool stale = port_->IsStale(KeyOf(*move, place).shard, place);
    const std::string why = stale ? "the replica's disk went back in time" : WhyGone(place);
    if (why.empty()) return false;
    if (place.replica == move->source.replica) task->view.source_gone = why;
    if (place.replica == move->target.replica) task->view.target_gone = why;
    task->view.others_gone[place.replica] = why;
    return true;
  });
  task->missing = witnesses.size();
  for (const ReplicaPlace& place : witnesses) Ask(task, place);
  if (witnesses.empty()) Decide(task);
}

void MoveDriver::Ask(const TaskPtr& task, const ReplicaPlace& place) {
  const rebalance::MoveRecord& move = *Record(task);
  StatusRequest status{KeyOf(move, place)};
  if (place.replica == TargetOf(move, place.replica).replica) {
    status.pace = PaceOf(move, task->catch_up.boosted());
  }
  // Every replica is told the limit, because any of them may lead next.
  const bool with_log = port_->state()->format_level() >= kFormatLevel4;
  if (with_log) *status.write_limit = task->catch_up.write_limit();
  RpcRequest request{Method::kReplicaStatus, status.key.shard, kStatusTimeoutMs, Encode(status)};
  port_->CallNode(place.node, std::move(request), [=, this](const RpcResponse& response) {
    OnStatus(task, place, DecodeStatus(response, with_log));
  });
}

void MoveDriver::OnStatus(const TaskPtr& task, const ReplicaPlace& place,
                          Result<rebalance::ReplicaStatus> status) {
  const rebalance::MoveRecord* move = Record(task);
  if (move && status) {
    rebalance::MoveView& view = task->view;
    const bool newer = !view.leader || view.leader->config.epoch < status->config.epoch;
    const bool is_twin = KeyOf(*move, place).shard != move->shard;
    if (status->leader && newer && !is_twin) {
      view.leader = *status;
      view.leader_member = consensus::Member{place.replica, place.node};
    }
    if (place.replica == move->source.replica) {
      view.source = std::move(*status);
    } else if (place.replica == move->target.replica) {
      view.target = std::move(*status);
    } else {
      (is_twin ? view.twins : view.others)[place.replica] = std::move(*status);
    }
  }
  if (--task->missing == 0) Decide(task);
}

void MoveDriver::NoteProgress(const TaskPtr& task) {
  const rebalance::MoveView& view = task->view;
  const rebalance::ReplicaStatus* target = SlowestTarget(view);
  if (target == nullptr || !target->exists) return;
  MoveProgress& progress = task->progress;
  progress.bytes_total = target->snapshot_bytes_total;
  progress.bytes_done = target->snapshot_bytes_done;
  if (view.leader && view.leader->chosen > target->durable_chosen) {
    progress.lag = view.leader->chosen.value - target->durable_chosen.value;
  } else {
    progress.lag = 0;
  }
  // The time of a pause or of the later stages is not time spent copying.
  const bool copies = !Record(task)->paused && progress.bytes_done < progress.bytes_total;
  task->copy_rate.Observe(copies ? progress.bytes_done : 0, port_->executor().Now());
  progress.bytes_per_s = task->copy_rate.bytes_per_s();
  progress.seconds_left = SecondsLeft(task);
}

// What is left to copy at the present speed, and a full comparison, which reads all once.
std::optional<double> MoveDriver::SecondsLeft(const TaskPtr& task) const {
  const rebalance::PlacementState& state = *port_->state();
  const bool full = state.VerificationOf(Record(task)->shard) == rebalance::MoveVerify::kFull;
  const auto rate = static_cast<double>(state.settings().move_rate_bytes_per_s);
  const double compare = full ? static_cast<double>(LargestReplica(task)) / rate : 0;
  const MoveProgress& progress = task->progress;
  if (task->stage > rebalance::Stage::kVerify) return std::nullopt;
  if (task->stage == rebalance::Stage::kVerify) {
    const Duration since = port_->executor().Now() - task->stage_began;
    return std::max(0.0, compare - std::chrono::duration<double>(since).count());
  }
  const bool copies = progress.bytes_total > progress.bytes_done;
  if (!copies && task->stage == rebalance::Stage::kCatchUp) return compare;
  if (!copies) return std::nullopt;
  const auto copy = task->copy_rate.SecondsFor(progress.bytes_total - progress.bytes_done);
  return copy ? std::optional(compare + *copy) : std::nullopt;
}

void MoveDriver::SteerCatchUp(const TaskPtr& task, const rebalance::MoveRecord& move) {
  rebalance::CatchUpController& catch_up = task->catch_up;
  MoveProgress& progress = task->progress;
  catch_up.Observe(move, task->view, port_->executor().Now());
  progress.warning = catch_up.Warning();
  const bool limit_begins = progress.write_limit == 0 && catch_up.write_limit() != 0;
  if (limit_begins || progress.copies != catch_up.copies()) {
    port_->Log(LogLevel::kWarn, "move " + ToString(move.id) + ": " + progress.warning);
  }
  progress.copies = catch_up.copies();
  progress.write_limit = catch_up.write_limit();
  const bool can_cancel = !move.cancelled && move.stage <= rebalance::Stage::kSeal;
  task->view.stalled = can_cancel ? catch_up.failure() : "";
}

// Time-outs are on lack of progress, never on total time; a stall is an alarm, then an abort:
// an alarm after half the time, and after each further half.
void MoveDriver::CheckStall(const TaskPtr& task, const rebalance::MoveRecord& move) {
  const Instant now = port_->executor().Now();
  rebalance::MoveView& view = task->view;
  task->stall.Observe(move, view, now);
  // The gap in slots can hide progress: slots differ in size, and it grows until a limit acts.
  if (task->catch_up.gaining()) task->stall.NoteProgress(now);
  Duration allowed = std::chrono::seconds(port_->state()->settings().move_stall_s);
  const Duration idle = task->stall.Idle(now);
  const std::int64_t alarms = idle / (allowed / 2);
  std::string reason = SlowestTarget(view) ? SlowestTarget(view)->problem : "";
  task->progress.problem = task->view.waits.empty() ? reason : "waits: " + task->view.waits;
  if (reason.empty()) reason = task->refusal.empty() ? task->why : task->refusal;
  reason = "no progress for " + std::to_string(idle / 1s) + " s at " +
           std::string(rebalance::StageName(move.stage)) + ": " + reason;
  if (idle > allowed) view.stalled = reason;
  task->progress.stalled = alarms > 0;
  if (alarms > 0) task->progress.problem = reason;
  if (alarms > task->alarms) {
    SOMETIMES(move_stalled);
    port_->Log(LogLevel::kWarn,
               "move " + ToString(move.id) + ": " + rebalance::DisplayText(reason));
  }
  task->alarms = alarms;
}

std::uint64_t MoveDriver::LargestReplica(const TaskPtr& task) {
  std::uint64_t bytes = 0;
  for (const auto* status : {&task->view.source, &task->view.target, &task->view.leader}) {
    if (*status) bytes = std::max(bytes, (*status)->data_bytes);
  }
  return bytes;
}

// As long as somebody reads the rows of the mark, a digest will come, however slowly.
void MoveDriver::NoteComparison(const TaskPtr& task) {
  const auto reads = [mark = task->view.mark](const rebalance::ReplicaStatus& status) {
    return std::find(status.comparing.begin(), status.comparing.end(), mark) !=
           status.comparing.end();
  };
  const rebalance::ReplicaStatus* target = SlowestTarget(task->view);
  bool more = target != nullptr && target->applied < task->view.mark;  // a later mark is no nearer
  for (const auto* status : {&task->view.source, &task->view.target, &task->view.leader}) {
    more = more || (*status && reads(**status));
  }
  for (const auto& [id, status] : task->view.others) more = more || reads(status);
  for (const auto& [id, status] : task->view.twins) more = more || reads(status);
  if (more) task->marked_at = port_->executor().Now();
}

void MoveDriver::Decide(const TaskPtr& task) {
  const rebalance::MoveRecord* move = Record(task);
  if (!move) return;
  if (move->stage != task->stage) {
    task->stage_began = port_->executor().Now();
    task->done = rebalance::ActionKind::kWait;
    task->refusal.clear();
  }
  task->stage = move->stage;
  NoteProgress(task);
  NoteComparison(task);
  SteerCatchUp(task, *move);
  CheckStall(task, *move);
  const rebalance::Action action = rebalance::NextAction(*move, task->view);
  if (action.kind == rebalance::ActionKind::kWait) {
    task->refusal.clear();
  } else {
    task->repeats = action.kind == task->done;
    task->done = action.kind;
  }
  if (action.why != task->why) {
    task->why = action.why;
    port_->Log(LogLevel::kDebug, "move " + ToString(move->id) + " at " +
                                     std::string(rebalance::StageName(move->stage)) + ": " +
                                     rebalance::DisplayText(action.why));
  }
  Execute(task, *move, action);
}

// ---- doing ----

void MoveDriver::Execute(const TaskPtr& task, const rebalance::MoveRecord& move,
                         const rebalance::Action& action) {
  switch (action.kind) {
    case rebalance::ActionKind::kWait:
      return Wait(task, move);
    case rebalance::ActionKind::kCreateTarget:
      return Create(task, move, TargetOf(move, action.to.id));
    case rebalance::ActionKind::kMark:
      return Mark(task, move);
    case rebalance::ActionKind::kDestroyTarget:
      return Destroy(task, move, TargetOf(move, action.to.id));
    case rebalance::ActionKind::kDestroySource:
      return Destroy(task, move, move.source);
    case rebalance::ActionKind::kCancel:
      port_->Log(action.alarm.empty() ? LogLevel::kWarn : LogLevel::kError,
                 "move " + ToString(move.id) +
                     " is being rolled back: " + rebalance::DisplayText(action.why));
      return Propose(task, rebalance::CancelMove{move.id, action.why, action.keep_rows});
    case rebalance::ActionKind::kAdvance:
      if (!action.alarm.empty()) {
        port_->Log(LogLevel::kError,
                   "shard " + ToString(move.shard) + ": " + rebalance::DisplayText(action.alarm));
      }
      return Advance(task, move, action.advance);
    default:
      return Change(task, move, action);
  }
}

void MoveDriver::Wait(const TaskPtr& task, const rebalance::MoveRecord& move) {
  const Instant now = port_->executor().Now();
  const bool verifying = move.stage == rebalance::Stage::kVerify && task->view.mark;
  if (verifying && now - task->marked_at > kDigestTimeout) {
    SOMETIMES(move_marked_again);
    task->view.mark = {};
  }
  PollSoon(task, false);
}

void MoveDriver::OnDone(const TaskPtr& task, const RpcResponse& response) {
  const bool ok = response.code == Errc::kOk;
  if (!ok) SOMETIMES(move_action_refused);
  if (task->done == rebalance::ActionKind::kTransfer) {
    task->hand_over_pause += HandOverPause(response);
  }
  if (response.code == Errc::kBusy && task->done == rebalance::ActionKind::kSeal) {
    task->switch_pause = std::clamp(2 * task->switch_pause, kFirstSwitchPause, kLongestSwitchPause);
    task->next_switch = port_->executor().Now() + task->switch_pause;
  }
  task->refusal = ok ? "" : Error(response.code, response.detail).ToString();
  if (!ok) {
    port_->Log(LogLevel::kDebug, "move " + ToString(task->id) +
                                     ": request failed: " + rebalance::DisplayText(task->refusal));
  }
  PollSoon(task, ok);
}

// Asks again at once after the first success of an action; what succeeds again and again and
// changes nothing must not become a loop without a pause. A pause is a part of what the stage has
// taken so far: a stage is not prolonged by much more than that, and a long one is not asked about
// all the time.
void MoveDriver::PollSoon(const TaskPtr& task, bool succeeded) {
  if (succeeded && !task->repeats) return Poll(task);
  Executor& executor = port_->executor();
  const Instant now = executor.Now();
  const MoveProgress& progress = task->progress;
  const bool ends_soon = task->stage == rebalance::Stage::kSnapshot && progress.bytes_done > 0 &&
                         progress.bytes_done >= progress.bytes_total / 4 * 3;
  const Duration pause =
      std::clamp<Duration>((now - task->stage_began) / (ends_soon ? kLastPausePart : kPausePart),
                           kMinPollInterval, kMaxPollInterval);
  executor.RunAt(now + pause, [this, task] { Poll(task); });
}

void MoveDriver::Create(const TaskPtr& task, const rebalance::MoveRecord& move,
                        const ReplicaPlace& place) {
  const CreateReplica create{KeyOf(move, place), place.disk, move.id, LargestReplica(task)};
  RpcRequest request{Method::kCreateReplica, create.key.shard, kActionTimeoutMs, Encode(create)};
  port_->CallNode(place.node, std::move(request), [this, task](RpcResponse response) {
    const rebalance::MoveRecord* move = Record(task);
    if (!move) return;
    if (response.code != Errc::kImpossible) return OnDone(task, response);
    SOMETIMES(move_target_cannot_be);
    Propose(task, rebalance::CancelMove{move->id, response.detail});
  });
}

void MoveDriver::Destroy(const TaskPtr& task, const rebalance::MoveRecord& move,
                         const ReplicaPlace& place) {
  const bool astray = !move.alarm.empty() && place.replica == move.source.replica;  // perhaps
  const bool keep = astray || (move.keep_rows && place == TargetOf(move, place.replica));
  const DestroyReplica destroy{KeyOf(move, place), move.id, keep};
  RpcRequest request{Method::kDestroyReplica, destroy.key.shard, kActionTimeoutMs, Encode(destroy)};
  port_->CallNode(place.node, std::move(request),
                  [this, task](RpcResponse response) { OnDone(task, response); });
}

void MoveDriver::Mark(const TaskPtr& task, const rebalance::MoveRecord& move) {
  if (!task->view.leader_member) return PollSoon(task, false);
  Command command;
  command.kind = CommandKind::kMark;
  if (port_->state()->VerificationOf(move.shard) == rebalance::MoveVerify::kChecksums) {
    command.value = kHashMark;
  } else if (move.shard != kPlacementShard) {
    SOMETIMES(move_verified_in_full);
  }
  RpcRequest request{Method::kWrite, move.shard, kActionTimeoutMs, Encode(command)};
  *request.depth = task->view.leader->range->depth;
  port_->CallNode(
      task->view.leader_member->node, std::move(request), [this, task](RpcResponse response) {
        const auto result = Decode<CommandResult>(response.body);
        const bool marked = response.code == Errc::kOk && result && result->code == Errc::kOk;
        if (marked) {
          task->view.mark = Slot{result->version};
          task->marked_at = port_->executor().Now();
        }
        PollSoon(task, marked);
      });
}

// AddLearner, RemoveLearner, Seal, Split and leader transfer go to the shard's leader.
void MoveDriver::Change(const TaskPtr& task, const rebalance::MoveRecord& move,
                        const rebalance::Action& action) {
  const bool too_soon = action.kind == rebalance::ActionKind::kSeal &&
                        port_->executor().Now() < task->next_switch;  // writes held in vain
  const bool to_twin = action.kind == rebalance::ActionKind::kDeliverSplit;
  if ((!to_twin && !task->view.leader_member) || too_soon) return PollSoon(task, false);
  ChangeMembers change;
  change.kind = ChangeKindOf(action.kind, move);
  change.move = move.id;
  change.epoch = to_twin ? move.epoch : task->view.leader->config.epoch;
  change.member = action.to;
  change.next_voters = action.next_voters;
  change.next_learners = action.next_learners;
  change.wait_ms = port_->state()->settings().switch_wait_ms;
  if (move.splits()) *change.split = {move.split->range, action.slot};
  RpcRequest request{Method::kChangeMembers, to_twin ? move.split->child() : move.shard,
                     kActionTimeoutMs, Encode(change)};
  port_->CallNode(to_twin ? action.to.node : task->view.leader_member->node, std::move(request),
                  [this, task](RpcResponse response) { OnDone(task, response); });
}

// The answers at hand are as good for the next stage: no need to ask again before deciding.
void MoveDriver::Advance(const TaskPtr& task, const rebalance::MoveRecord& move,
                         rebalance::AdvanceMove advance) {
  if (advance.stage == rebalance::Stage::kPublish) {
    const auto drained = drain_pauses_.extract({move.shard, move.source.node});
    if (!drained.empty()) task->hand_over_pause += drained.mapped();
  }
  if (advance.switch_pause_ms) {
    const auto hand_over = std::chrono::ceil<milliseconds>(task->hand_over_pause);
    *advance.switch_pause_ms += static_cast<std::uint64_t>(hand_over.count());
  }
  if (advance.stage == rebalance::Stage::kRolledBack) {
    advance.bytes_total = task->progress.bytes_total;
    advance.bytes_done = task->progress.bytes_done;
  }
  port_->Propose(std::move(advance), [this, task](CommandResult result) {
    if (result.code != Errc::kOk) return PollSoon(task, false);
    Decide(task);
  });
}

void MoveDriver::Propose(const TaskPtr& task, rebalance::PlacementChange change) {
  port_->Propose(std::move(change),
                 [this, task](CommandResult result) { PollSoon(task, result.code == Errc::kOk); });
}

}  // namespace decree::node
