#include "rebalance/scheduler/scheduler.h"

#include <algorithm>

#include "kv/base/check.h"
#include "rebalance/planner/failed_moves.h"

namespace decree::rebalance {
namespace {

constexpr Duration kReplanEvery = 1s;
constexpr std::size_t kPlanLimit = 256;
// Of a plan that is shown: it may be approved, by a single decree of far less than 1 MiB.
constexpr std::size_t kShownMoves = 5'000;
constexpr std::size_t kShownReasons = 10'000;
constexpr int kLoadTransfersATime = 16;
constexpr int kUrgentTransfersFactor = 8;  // every request to such a leader suffers
constexpr Duration kMaxTransferBackoff = 16s;
constexpr Duration kLoadSettles = 2s;
constexpr Duration kLeaderStays = 15s;
// Nodes report at different moments, so any change of the load looks uneven at first.
constexpr Duration kLoadPersists = 3s;
// Before copies move for it: far more than transfers take to even out what they can.
constexpr Duration kLoadLasts = 60s;
constexpr Duration kPlacedFor = 10min;

// So that leaderships are spread in a quarter of a minute, however many shards there are.
int TransfersATime(std::size_t shards) { return std::max(4, static_cast<int>(shards / 16)); }

// A node's load must show what one step has cost before it gets the next.
std::ptrdiff_t LeadersPerStep(const PlacementState& state) {
  constexpr std::ptrdiff_t kSteps = 4;  // for a whole share
  return 1 + (std::ssize(state.shards()) - 1) / (kSteps * std::ssize(state.Members()));
}

// The cost of a plan grows with the shards. A request, a decree or a fault ends the wait early.
Duration IdleReplanInterval(const PlacementState& state) {
  return std::clamp<Duration>(30ms * std::ssize(state.shards()), 10s, 60s);
}

// No event tells when the backoff after a failed move ends.
bool AnyMoveAwaitsRetry(const ClusterView& view) {
  return std::ranges::any_of(FailedMovesOf(*view.state), [&view](const auto& shard) {
    const auto load = view.loads.find(shard.first);
    const std::uint64_t bytes = load == view.loads.end() ? 0 : load->second.bytes;
    return view.time_ms < RestsUntil(shard.second, MoveCause::kBalance, bytes);
  });
}

// Also tells the planner of them.
SplitAdvice AdviseSplits(const SplitPlanner& splits, ClusterView& view) {
  SplitAdvice advice = splits.Advise(view);
  view.shrinking = advice.shrinking;
  view.planned_shards = advice.planned_shards;
  return advice;
}

}  // namespace

Scheduler::StateVersion Scheduler::VersionOf(const PlacementState& state) {
  const auto drains = [](const auto& node) { return node.second.state == NodeState::kDraining; };
  return {state.version(), state.ActiveMoves().size(),
          std::ranges::count_if(state.nodes(), drains)};
}

bool Scheduler::IsDue(const PlacementState& state, Instant now) const {
  if (proposing_ > 0) return false;
  if (planned_for_ != VersionOf(state) || planned_at_.ns == 0) return true;
  const bool idle = idle_since_ == state.decrees().rbegin()->first && state.Steady();
  return now - planned_at_ >= (idle ? IdleReplanInterval(state) : kReplanEvery);
}

void Scheduler::Annotate(ClusterView& view, Instant now) const {
  view.max_effort = kLeaderEffort;
  view.search_round = search_round_;
  for (const auto& [shard, at] : placed_) {
    if (IsPlaced(shard, now)) view.placed_leaders.insert(shard);
  }
  view.load_lasts =
      load_moves_wanted_since_ != kNever && now - load_moves_wanted_since_ >= kLoadLasts;
}

Scheduler::Output Scheduler::Run(ClusterView view, Instant now) {
  DECREE_CHECK(proposing_ == 0 && now >= planned_at_);
  const PlacementState& state = *view.state;
  planned_at_ = now;
  planned_for_ = VersionOf(state);
  view.reasons_a_shard = 0;  // only an operator's plan shows them
  splits_.Observe(view);
  SplitAdvice splits = AdviseSplits(splits_, view);
  const Plan plan = MakePlan(view, kPlanLimit);
  search_round_ = plan.incomplete ? search_round_ + 1 : 0;
  const auto unused = [](const auto& shard) { return shard.second.ops_per_s == 0; };
  const bool idle = plan.moves.empty() && plan.transfers.empty() && splits_.waits().empty() &&
                    !plan.load_is_uneven && !plan.incomplete &&
                    std::ranges::all_of(view.loads, unused) && !AnyMoveAwaitsRetry(view);
  idle_since_ = idle ? std::optional(state.decrees().rbegin()->first) : std::nullopt;
  load_moves_wanted_since_ = plan.load_is_uneven ? std::min(load_moves_wanted_since_, now) : kNever;

  Output output{ChooseTransfers(state, plan, now)};
  const Startable moves = StartableNow(view, plan);
  // Splits come after urgent moves and before balancing. A shard that can go to a new disk does
  // that first: it relieves the old nodes, and the new ones do a part of the splitting.
  std::erase_if(splits.start, [&](const StartSplit& split) {
    return moves.urgent || moves.for_new_disks.contains(split.shard);
  });
  output.proposals.assign(splits.start.begin(), splits.start.end());
  for (const PlannedMove& move : moves.start) {
    const bool keeps_evidence =
        move.start.cause == MoveCause::kBalance && view.differing.contains(move.start.shard);
    if (!keeps_evidence && (splits.start.empty() || move.fills_new_disk))
      output.proposals.emplace_back(move.start);
  }
  if (state.split_waits() != splits_.waits()) {
    output.proposals.emplace_back(SetSplitWaits{splits_.waits()});
  }
  proposing_ = output.proposals.size();
  return output;
}

void Scheduler::OnProposalEnded() {
  DECREE_CHECK(proposing_ > 0);
  --proposing_;
}

// Reports lag behind a transfer, so those for load pause until the reports have followed. A shard
// then stays with its new leader for longer, which keeps a fluctuating load from passing it around.
std::vector<PlannedTransfer> Scheduler::ChooseTransfers(const PlacementState& state,
                                                        const Plan& plan, Instant now) {
  const auto for_load = [](const auto& transfer) { return transfer.cause == TransferCause::kLoad; };
  const bool wanted = std::ranges::any_of(plan.transfers, for_load);
  load_transfers_wanted_since_ = wanted ? std::min(load_transfers_wanted_since_, now) : kNever;
  const bool settled = wanted && now - load_transfers_wanted_since_ >= kLoadPersists &&
                       (load_transfers_at_.ns == 0 || now - load_transfers_at_ >= kLoadSettles);
  std::erase_if(transferred_,
                [now](const auto& last) { return now - last.second >= kLeaderStays; });
  const int most = TransfersATime(state.shards().size());
  const std::ptrdiff_t step = LeadersPerStep(state);
  std::vector<PlannedTransfer> chosen;
  for (const PlannedTransfer& transfer : plan.transfers) {
    const bool load = transfer.cause == TransferCause::kLoad;
    const bool leaves = transfer.cause == TransferCause::kLeaves;
    if (!leaves && !state.settings().rebalance) continue;
    if (load && (!settled || transferred_.contains(transfer.shard))) continue;
    if (load && std::ranges::count(chosen, transfer.to, &PlannedTransfer::to) >= step) continue;
    const bool urgent =
        transfer.cause == TransferCause::kHealth || transfer.cause == TransferCause::kFar;
    const auto failed = failed_targets_.find(transfer.to);
    if (!urgent && !leaves && failed != failed_targets_.end() && now < failed->second.until)
      continue;
    const int usual = load ? std::max(most, kLoadTransfersATime) : most;
    if (std::ssize(chosen) >= (urgent ? kUrgentTransfersFactor * most : usual)) continue;
    if (load) load_transfers_at_ = transferred_[transfer.shard] = now;
    chosen.push_back(transfer);
  }
  return chosen;
}

void Scheduler::OnTransferEnded(NodeId target, bool taken, Instant now) {
  if (taken) {
    failed_targets_.erase(target);
  } else if (Backoff& backoff = failed_targets_[target]; now >= backoff.until) {
    backoff.length = std::clamp(2 * backoff.length, kReplanEvery, kMaxTransferBackoff);
    backoff.until = now + backoff.length;
  }
}

bool Scheduler::IsPlaced(ShardId shard, Instant now) const {
  const auto placed = placed_.find(shard);
  return placed != placed_.end() && now - placed->second < kPlacedFor;
}

bool Scheduler::IsOutdated(const PlannedTransfer& transfer, NodeId leader, Instant now) const {
  if (leader && leader != transfer.from) return true;
  return transfer.cause != TransferCause::kLeaves && IsPlaced(transfer.shard, now);
}

std::optional<Turn> Scheduler::TurnOf(const PlacementState& state, MoveId move, Instant now) const {
  const bool fresh = turns_for_ == VersionOf(state) && now - turns_at_ < kReplanEvery;
  const auto turn = turns_.find(move);
  return fresh && turn != turns_.end() ? std::optional(turn->second) : std::nullopt;
}

void Scheduler::UpdateTurns(const ClusterView& view, Instant now) {
  turns_ = WaitingTurns(view);
  turns_for_ = VersionOf(*view.state);
  turns_at_ = now;
}

Plan Scheduler::Explain(ClusterView view) const {
  view.max_effort = kShownEffort;
  view.search_round = 0;  // the same view gives the same plan
  const std::size_t shards = view.state->shards().size();
  view.reasons_a_shard = std::clamp<std::size_t>(kShownReasons / shards, 3, 50);
  const SplitAdvice splits = AdviseSplits(splits_, view);
  Plan plan = PlanToShow(view, kShownMoves);
  for (const PendingSplit& split : splits.pending) {
    plan.rejected.push_back({split.shard, {}, {}, split.rule, split.reason});
  }
  return plan;
}

}  // namespace decree::rebalance
