// Decides when to plan, and which moves, splits and leader transfers of a plan start now. It has no
// clock and sends nothing.
//
// One scheduler serves one leadership of the placement group. Whenever it is due and all nodes have
// reported, the caller must call Run, send the transfers, and make the proposals in their order. It
// must report the end of each proposal: until then nothing is planned, so no plan misses a move.
// Whatever fails is simply planned again.
#pragma once

#include <map>
#include <optional>
#include <tuple>
#include <vector>

#include "rebalance/planner/planner.h"
#include "rebalance/planner/split_planner.h"

namespace decree::rebalance {

class Scheduler {
 public:
  struct Output {
    std::vector<PlannedTransfer> transfers;
    std::vector<PlacementChange> proposals;
  };

  bool IsDue(const PlacementState& state, Instant now) const;
  // Adds what only the scheduler knows. Every view that it is given must have passed through this.
  void Annotate(ClusterView& view, Instant now) const;
  Output Run(ClusterView view, Instant now);
  void OnProposalEnded();
  // A node that does not take over gets no optional leaders for a while, longer each time.
  void OnTransferEnded(NodeId target, bool taken, Instant now);
  void OnViewChanged() { idle_since_.reset(); }

  // An operator chose the shard's leader. For some minutes, only a drain or maintenance moves it.
  void OnLeaderPlaced(ShardId shard, Instant now) { placed_[shard] = now; }
  void OnTransfersApproved(Instant now) { load_transfers_at_ = now; }
  // Whether an approved transfer no longer applies. `leader` is 0 if the shard has none.
  bool IsOutdated(const PlannedTransfer& transfer, NodeId leader, Instant now) const;

  // The turn of an operator's move. None: call UpdateTurns first.
  std::optional<Turn> TurnOf(const PlacementState& state, MoveId move, Instant now) const;
  void UpdateTurns(const ClusterView& view, Instant now);

  // The whole plan, with the reasons for what waits.
  Plan Explain(ClusterView view) const;
  std::vector<PendingSplit> PendingSplits(const ClusterView& view) const {
    return splits_.Advise(view).pending;
  }

 private:
  // The map's version, and the numbers of active moves and draining nodes.
  using StateVersion = std::tuple<std::uint64_t, std::size_t, std::ptrdiff_t>;

  static StateVersion VersionOf(const PlacementState& state);
  bool IsPlaced(ShardId shard, Instant now) const;
  std::vector<PlannedTransfer> ChooseTransfers(const PlacementState& state, const Plan& plan,
                                               Instant now);

  std::size_t proposing_ = 0;
  Instant planned_at_;
  StateVersion planned_for_;
  std::size_t search_round_ = 0;
  // The last audit record at a plan that had nothing to do. None once a replica has changed.
  std::optional<DecreeKey> idle_since_;
  SplitPlanner splits_;

  std::map<ShardId, Instant> placed_;
  std::map<ShardId, Instant> transferred_;  // recently, for load
  struct Backoff {
    Instant until;
    Duration length{};
  };
  std::map<NodeId, Backoff> failed_targets_;
  Instant load_transfers_at_;
  Instant load_transfers_wanted_since_ = kNever;  // by every plan since then
  Instant load_moves_wanted_since_ = kNever;

  std::map<MoveId, Turn> turns_;
  StateVersion turns_for_;
  Instant turns_at_;
};

}  // namespace decree::rebalance
