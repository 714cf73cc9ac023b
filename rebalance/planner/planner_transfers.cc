// Who leads. Handing a shard over costs next to nothing, so this comes before any data moves.
#include <algorithm>
#include <set>

#include "kv/base/c_locale.h"
#include "kv/base/mark.h"
#include "rebalance/planner/goals.h"
#include "rebalance/planner/leader_preference.h"
#include "rebalance/planner/planner_passes.h"

namespace decree::rebalance {
namespace {

bool ShouldLead(const Layout& layout, const ShardLayout& shard, const Copy& copy) {
  return copy.node != shard.leader && layout.CouldLead(shard, copy) &&
         RateLeader(layout, shard, copy.node).fit == LeaderFit::kPreferred;
}

// The voter that fits best, and of those the one whose node leads least. Null: none could lead.
const Copy* Successor(const Layout& layout, const Goals& goals, const ShardLayout& shard) {
  const auto rank = [&](const Copy& copy) {
    return std::pair(RateLeader(layout, shard, copy.node).fit,
                     goals.Of(Metric::kLeaderCount).Level(layout.FirstDiskOf(copy.node)));
  };
  const Copy* best = nullptr;
  for (const Copy& copy : shard.copies) {
    if (!layout.CouldLead(shard, copy)) continue;
    if (!best || rank(copy) < rank(*best)) best = &copy;
  }
  return best;
}

PlannedTransfer HandOver(const Layout& layout, Goals& goals, ShardLayout& shard, const Copy& to,
                         TransferCause cause, std::string reason) {
  goals.Apply({&shard, layout.FirstDiskOf(to.node)});
  const NodeId from = std::exchange(shard.leader, to.node);
  return {shard.id, from, to.node, to.replica, cause, std::move(reason)};
}

// Its members are about to change, and with them perhaps its leader.
bool Changes(const ShardLayout& shard) {
  return shard.busy || std::any_of(shard.copies.begin(), shard.copies.end(),
                                   [](const Copy& copy) { return copy.planned || copy.arriving; });
}

// Also between two moves of a series.
bool MovesRun(const ClusterView& view) {
  constexpr WallMs kGapMs = 1'000;
  return std::ranges::any_of(view.state->moves(), [&](const auto& item) {
    const MoveRecord& move = item.second;
    if (!IsFinal(move.stage)) return !move.paused;
    return move.cause == MoveCause::kBalance && view.time_ms > 0 &&
           view.time_ms < move.finished_ms + kGapMs;
  });
}

// Searches for the transfers that improve Metric::kRate or kLeaderCount.
class TransferSearch {
 public:
  TransferSearch(Layout& layout, Plan& plan, Metric metric)
      : layout_(layout), plan_(plan), metric_(metric), goals_(layout, Goals::Mode::kTransfers) {
    if (!by_load() && !goals_.Idle()) return;  // under load, the number of leaders says nothing
    for (ShardLayout& shard : layout.shards()) {
      const bool placed = layout.view().placed_leaders.contains(shard.id);
      if (!placed && Size(shard) > 0 && spread().Has(goals_.LeaderOf(shard))) {
        shards_.push_back(&shard);
      }
    }
    // The largest first, so that few are handed over.
    std::ranges::sort(shards_, {}, [&](const auto* s) { return std::pair(-Size(*s), s->id); });
  }

  // A node that takes a shard should not have too much by it; where it cannot be helped, less than
  // the other had will do. That waits for the moves, which may bring a better choice.
  void Run(std::size_t limit) {
    while (Sweep(limit, false) || (!moving() && Sweep(limit, true))) {
    }
  }

  // Nodes that lead too much and hand nothing over: why not the largest of what they lead.
  void Explain() {
    std::set<NodeId> explained;
    for (const ShardLayout* shard : shards_) {
      const bool above = spread().Above(goals_.LeaderOf(*shard));
      if (above && explained.insert(shard->leader).second) ExplainShard(*shard);
    }
  }

 private:
  bool by_load() const { return metric_ == Metric::kRate; }
  bool moving() const { return !plan_.moves.empty() || moves_run_; }
  const Distribution& spread() const { return goals_.Of(metric_); }
  double Size(const ShardLayout& shard) const { return goals_.SizeOf(metric_, shard); }
  DiskIndex NodeOf(const Copy& copy) const { return layout_.disks()[copy.disk].first; }
  double Level(const Copy& copy) const { return spread().Level(NodeOf(copy)); }
  bool Improves(Metric metric, const ShardLayout& shard, const Copy& to) const {
    return to.disk != kNoDisk && goals_.Improves(metric, goals_.LeaderOf(shard), NodeOf(to),
                                                 goals_.SizeOf(metric, shard));
  }

  // Once through all shards; false: nothing was handed over.
  bool Sweep(std::size_t limit, bool also_too_much) {
    bool any = false;
    for (ShardLayout* shard : shards_) {
      if (plan_.transfers.size() >= limit) return false;
      const Copy* to = Changes(*shard) ? nullptr : Best(*shard, also_too_much);
      if (!to) continue;
      any = true;
      SOMETIMES(plan_transfer);
      std::string reason = goals_.Reason(metric_, goals_.LeaderOf(*shard), NodeOf(*to));
      if (by_load()) reason += "; this shard has " + FormatDecimal(shard->ops, 0);
      const TransferCause cause = by_load() ? TransferCause::kLoad : TransferCause::kCount;
      plan_.transfers.push_back(HandOver(layout_, goals_, *shard, *to, cause, std::move(reason)));
    }
    return any;
  }
  const Copy* Best(ShardLayout& shard, bool also_too_much) const {
    const Copy* best = nullptr;
    for (const Copy& copy : shard.copies) {
      if (!Improves(metric_, shard, copy) || !ShouldLead(layout_, shard, copy)) continue;
      // Nodes measure their rates over different half seconds. When throughput swings, as it does
      // under overload, uniform load therefore looks uneven in almost every report.
      if (by_load() && !Improves(Metric::kLoad, shard, copy)) continue;
      if (!also_too_much && spread().Above(NodeOf(copy), Size(shard))) continue;
      // The remaining moves may bring it more to do, and it would have to give leaders back.
      const bool has_share =
          by_load() ? goals_.LeadsItsShare(NodeOf(copy)) : !spread().Below(NodeOf(copy));
      if (has_share && moving()) continue;
      const PlanStep step{&shard, NodeOf(copy)};
      if (goals_.FirstWorsened(metric_, {&step, 1})) continue;
      if (!best || Level(copy) < Level(*best)) best = &copy;
    }
    return best;
  }
  void ExplainShard(const ShardLayout& shard) {
    const NodeId from = shard.leader;
    const Copy* least = nullptr;
    for (const Copy& copy : shard.copies) {
      if (!ShouldLead(layout_, shard, copy)) continue;
      if (!least || Level(copy) < Level(*least)) least = &copy;
    }
    if (Changes(shard)) {
      layout_.Reject(shard, from, NodeId{}, "in_flight",
                     "node " + ToString(from) + " leads too much; its members change first");
    } else if (!least) {
      layout_.Reject(shard, from, NodeId{}, "no_voter",
                     "node " + ToString(from) + " leads too much; no other voter could lead");
    } else if (Improves(metric_, shard, *least) && !Improves(Metric::kLoad, shard, *least)) {
      layout_.Reject(shard, from, least->node, "load_settles",
                     "node " + ToString(from) + " leads too much now, but not on average");
    } else {
      layout_.Reject(shard, from, least->node, "not_better",
                     goals_.Reason(metric_, goals_.LeaderOf(shard), NodeOf(*least)) +
                         "; handing over " + FormatDecimal(Size(shard), 0) +
                         " makes it no more even");
    }
  }

  Layout& layout_;
  Plan& plan_;
  const Metric metric_;
  const bool moves_run_ = by_load() ? MovesRun(layout_.view()) : layout_.view().state->Moving();
  Goals goals_;
  std::vector<ShardLayout*> shards_;
};

// Why a node should lead nothing; empty: it may.
std::string WhyLeaves(const Layout& layout, NodeId leader) {
  const NodeRecord* node = layout.view().state->Node(leader);
  if (!node) return {};
  const std::string name = "node " + ToString(leader);
  if (layout.view().maintained.contains(leader)) return name + " is under maintenance";
  const bool drains = node->state == NodeState::kDraining && layout.settings().drain;
  return drains ? name + " is being drained" : "";
}

// The learner that can take the vote of a shard's only voter. Null: there is none.
const Copy* NextSoleVoter(Layout& layout, const ShardLayout& shard) {
  const auto votes = [](const Copy& copy) { return copy.voter; };
  if (std::ranges::count_if(shard.copies, votes) != 1) return nullptr;
  if (!layout.IsWholeWithout(shard, nullptr)) return nullptr;
  const auto learner = std::ranges::find_if(shard.copies, [&](const Copy& copy) {
    return !copy.voter && layout.IsLive(copy) && layout.disks()[copy.disk].open;
  });
  return learner == shard.copies.end() ? nullptr : &*learner;
}

// The leader is under maintenance and no other voter can lead. A promotion moves no data.
void PlanVoteHandover(Layout& layout, Plan& plan, std::size_t limit, const ShardLayout& shard,
                      const std::string& reason) {
  const Copy* learner = NextSoleVoter(layout, shard);
  if (learner == nullptr) {
    return layout.Reject(shard, shard.leader, NodeId{}, "no_voter",
                         reason + ", and no other voter of the shard can lead");
  }
  if (Changes(shard) || plan.moves.size() >= limit) return;
  layout.PlanPromotion(shard, *learner, "takes the only vote: " + reason, Goal::kLeaders);
  plan.moves.back().start.cause = MoveCause::kDrain;  // repair is often off during maintenance
}

}  // namespace

void PlanDepartures(Layout& layout, Plan& plan, std::size_t limit) {
  Goals goals(layout, Goals::Mode::kTransfers);
  for (ShardLayout& shard : layout.shards()) {
    if (plan.transfers.size() >= limit) return;
    const std::string reason = WhyLeaves(layout, shard.leader);
    if (reason.empty()) continue;
    const Copy* best = Successor(layout, goals, shard);
    if (!best) {
      const bool stays = layout.view().maintained.contains(shard.leader);  // else its copy goes
      if (stays) PlanVoteHandover(layout, plan, limit, shard, reason);
      continue;
    }
    SOMETIMES(plan_leader_leaves_for_maintenance);
    plan.transfers.push_back(HandOver(layout, goals, shard, *best, TransferCause::kLeaves, reason));
  }
}

void PlanPreferredLeaders(Layout& layout, Plan& plan, std::size_t limit) {
  Goals goals(layout, Goals::Mode::kTransfers);
  for (ShardLayout& shard : layout.shards()) {
    if (plan.transfers.size() >= limit) return;
    const auto alive = layout.view().alive.find(shard.leader);
    if (alive == layout.view().alive.end() || !alive->second) continue;
    const LeaderRating rating = RateLeader(layout, shard, shard.leader);
    if (rating.fit != LeaderFit::kAvoided) continue;
    // An unhealthy leader cannot wait for the end of a move.
    const bool placed = layout.view().placed_leaders.contains(shard.id);
    const bool impaired = rating.health != nullptr || rating.by_links;
    if (placed || (!impaired && Changes(shard))) continue;
    const Copy* best = Successor(layout, goals, shard);
    if (!best || !ShouldLead(layout, shard, *best)) continue;
    const TransferCause cause = impaired         ? TransferCause::kHealth
                                : rating.by_zone ? TransferCause::kLeaves
                                                 : TransferCause::kFar;
    plan.transfers.push_back(
        HandOver(layout, goals, shard, *best, cause, WhyAvoided(shard.leader, rating)));
  }
}

void PlanTransfersByLoad(Layout& layout, Plan& plan, std::size_t limit) {
  TransferSearch search(layout, plan, Metric::kRate);
  search.Run(limit);
  search.Explain();
}

void PlanTransfersByCount(Layout& layout, Plan& plan, std::size_t limit) {
  TransferSearch(layout, plan, Metric::kLeaderCount).Run(limit);
}

}  // namespace decree::rebalance
