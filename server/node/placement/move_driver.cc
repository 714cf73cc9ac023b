#include "server/node/placement/move_driver.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "kv/base/client_activity.h"
#include "kv/base/mark.h"
#include "kv/base/period.h"

namespace decree::node {
namespace {

constexpr Duration kScanEvery = 100ms;
constexpr Duration kMaxStartDelay = 3s;  // a cancellation waits for it too

}  // namespace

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
    const rebalance::MoveController::Options options{port_->config().min_write_limit,
                                                     catch_up_gap_};
    auto task = std::make_shared<rebalance::MoveController>(move->id, options, start);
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
  if (!ClientActivity::IsActiveAt(requests)) return now;
  return spacing_.Reserve(now, move.source.node, move.target.node, kMaxStartDelay);
}

std::optional<rebalance::MoveProgress> MoveDriver::Progress(MoveId move) const {
  const auto task = tasks_.find(move);
  if (task == tasks_.end()) return std::nullopt;
  return task->second->progress();
}

std::uint64_t MoveDriver::CountThrottling() const {
  const auto throttles = [](const auto& item) { return item.second->progress().write_limit != 0; };
  return static_cast<std::uint64_t>(std::ranges::count_if(tasks_, throttles));
}

void MoveDriver::OnHandedOver(ShardId shard, NodeId from, const RpcResponse& answer) {
  const rebalance::NodeRecord* node = port_->state() ? port_->state()->Node(from) : nullptr;
  if (node == nullptr || node->state != rebalance::NodeState::kDraining) return;
  drain_pauses_[{shard, from}] = rebalance::TransferPause(answer);
}

const rebalance::MoveRecord* MoveDriver::Record(const TaskPtr& task) const {
  const rebalance::PlacementState* state = port_->state();
  const auto current = tasks_.find(task->id());
  if (current == tasks_.end() || current->second != task || !state) return nullptr;
  const auto move = state->moves().find(task->id());
  const bool active = move != state->moves().end() && !rebalance::IsFinal(move->second.stage);
  return active ? &move->second : nullptr;
}

std::optional<rebalance::Gone> MoveDriver::WhyGone(
    const rebalance::Participant& participant) const {
  using rebalance::GoneCause;
  const auto& [key, place] = participant;
  if (port_->IsStale(key.shard, place)) return {{GoneCause::kDiskRestored, place.node}};
  if (auto why = port_->state()->WhyGone(place)) return why;
  if (gone_ && gone_(place.node)) return {{GoneCause::kNodeSilent, place.node}};
  if (port_->IsStuck(key.shard, place)) return {{GoneCause::kStuck, place.node}};
  return std::nullopt;
}

void MoveDriver::Poll(const TaskPtr& task) {
  const rebalance::MoveRecord* move = Record(task);
  if (!move) return;
  const rebalance::PlacementState& state = *port_->state();
  rebalance::MoveController::Conditions conditions{port_->Time()};
  const bool asked = move->cause == rebalance::MoveCause::kOperator;
  if (turn_ && asked && move->stage == rebalance::Stage::kIntent && !move->cancelled) {
    conditions.turn = turn_(move->id);
  }
  for (const rebalance::Participant& participant : ParticipantsOf(state, *move)) {
    if (auto why = WhyGone(participant)) conditions.gone[participant.key.replica] = *why;
  }
  // A voter that stays is not given up for being cut off, because the quorum may depend on it.
  for (const ReplicaPlace& end : {move->source, move->target}) {
    if (!end.replica || move->splits() || !port_->IsCutOff(move->shard, end)) continue;
    conditions.gone.try_emplace(end.replica,
                                rebalance::Gone{rebalance::GoneCause::kNodeSilent, end.node});
  }
  conditions.disk_bytes = port_->DiskBytes(move->shard);
  for (const auto& [id, node] : state.nodes()) {
    if (port_->WantsAllShards(id)) conditions.all_shards.insert(id);
  }
  const auto pause = drain_pauses_.find({move->shard, move->source.node});
  task->SetDrainPause(pause == drain_pauses_.end() ? Duration() : pause->second);
  Dispatch(task, task->Poll(state, std::move(conditions), port_->executor().Now()));
}

void MoveDriver::Dispatch(const TaskPtr& task, rebalance::MoveController::Output output) {
  Executor& executor = port_->executor();
  for (const auto& [level, text] : output.log) port_->Log(level, text);
  for (std::size_t i = 0; i < output.calls.size(); ++i) {
    auto& [to, request] = output.calls[i];
    port_->CallNode(to, std::move(request), [=, this, &executor](const RpcResponse& response) {
      if (!Record(task)) return;
      Dispatch(task, task->OnResponse(*port_->state(), i, response, executor.Now()));
    });
  }
  if (output.proposal) {
    port_->Propose(*std::move(output.proposal), [=, this, &executor](const CommandResult& result) {
      if (!Record(task)) return;
      Dispatch(task, task->OnResult(*port_->state(), result, executor.Now()));
    });
  }
  if (!output.poll_at) return;
  if (*output.poll_at <= executor.Now()) return Poll(task);
  executor.RunAt(*output.poll_at, [this, task] { Poll(task); });
}

}  // namespace decree::node
