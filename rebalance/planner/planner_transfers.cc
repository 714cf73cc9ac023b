// Who leads. Handing a shard over costs next to nothing, and only leaders serve: where load is what
// is uneven, this comes before any data moves. As with copies, a transfer makes the list of levels,
// sorted downwards, smaller, so that a pass ends and never undoes itself; and the pass by count
// leaves alone what the pass by load has achieved.
#include <algorithm>
#include <set>

#include "kv/base/mark.h"
#include "rebalance/planner/leader_preference.h"
#include "rebalance/planner/leading.h"
#include "rebalance/planner/planner_passes.h"

namespace decree::rebalance {
namespace {

// A voter that could lead at once: up, no newcomer, its disk works, and it waits for no snapshot,
// for which the writes of the shard would have to wait, too.
bool CouldLead(const Layout& layout, const Leading& leading, const ShardLayout& shard,
               const Copy& copy) {
  return copy.voter && !copy.arriving && !copy.planned && layout.IsLive(copy) &&
         leading.MayLead(copy.node) && !layout.view().behind.contains({shard.id, copy.replica});
}

bool ShouldLead(const Layout& layout, const Leading& leading, const ShardLayout& shard,
                const Copy& copy) {
  return CouldLead(layout, leading, shard, copy) &&
         RateLeader(layout, shard, copy.node).fit == LeaderFit::kPreferred;
}

// The voter that fits best, and of those the one whose node leads least. Null: none could lead.
const Copy* Successor(const Layout& layout, const Leading& leading, const ShardLayout& shard) {
  const auto rank = [&](const Copy& copy) {
    return std::pair(RateLeader(layout, shard, copy.node).fit, leading.Load(copy.node));
  };
  const Copy* best = nullptr;
  for (const Copy& copy : shard.copies) {
    if (!CouldLead(layout, leading, shard, copy)) continue;
    if (!best || rank(copy) < rank(*best)) best = &copy;
  }
  return best;
}

// Its members are about to change, and with them perhaps its leader.
bool Changes(const ShardLayout& shard) {
  return shard.busy || std::any_of(shard.copies.begin(), shard.copies.end(),
                                   [](const Copy& copy) { return copy.planned || copy.arriving; });
}

class Evener {
 public:
  Evener(Layout& layout, Plan& plan, Leading::Measure measure)
      : layout_(layout),
        plan_(plan),
        leading_(layout, measure),
        ops_(layout, Leading::Measure::kOps),
        lasting_(layout, Leading::Measure::kLastingShare) {
    by_load_ = measure == Leading::Measure::kOps;
    for (ShardLayout& shard : layout.shards()) {
      const bool placed = layout.view().placed_leaders.contains(shard.id);
      if (shard.numbered() && !placed && leading_.MayLead(shard.leader)) shards_.push_back(&shard);
    }
    // The largest first, so that few are handed over.
    std::sort(shards_.begin(), shards_.end(), [&](const auto* a, const auto* b) {
      return std::pair(-leading_.Size(*a), a->id) < std::pair(-leading_.Size(*b), b->id);
    });
  }

  // A node that takes a shard should not have too much by it; where it cannot be helped, less than
  // the other had will do.
  void Run(std::size_t limit) {
    bool more = leading_.Uneven();
    while (more) more = Sweep(limit, false) || Sweep(limit, true);
  }

  // Nodes that lead too much and hand nothing over: why not the largest of what they lead.
  void Explain() {
    std::set<NodeId> explained;
    for (const ShardLayout* shard : shards_) {
      if (!leading_.Above(shard->leader) || !explained.insert(shard->leader).second) continue;
      ExplainShard(*shard);
    }
  }

 private:
  // Once through all shards; false: nothing was handed over.
  bool Sweep(std::size_t limit, bool also_too_much) {
    bool any = false;
    for (ShardLayout* shard : shards_) {
      if (plan_.transfers.size() >= limit) return false;
      const Copy* to = Changes(*shard) ? nullptr : Best(*shard, also_too_much);
      if (!to) continue;
      any = true;
      SOMETIMES(plan_transfer);
      HandOver(*shard, *to);
    }
    return any;
  }
  const Copy* Best(const ShardLayout& shard, bool also_too_much) const {
    const Copy* best = nullptr;
    for (const Copy& copy : shard.copies) {
      if (copy.node == shard.leader || !ShouldLead(layout_, leading_, shard, copy)) continue;
      if (!leading_.Improves(shard, copy.node)) continue;
      if (by_load_ && !Lasts(shard, copy.node)) continue;
      if (!also_too_much && leading_.Above(copy.node, leading_.Size(shard))) continue;
      if (!by_load_ && UnevensLoad(shard, copy.node)) continue;
      if (!best || leading_.Level(copy.node) < leading_.Level(best->node)) best = &copy;
    }
    return best;
  }
  // Nodes measure their rates over different half seconds. When throughput swings, as it does under
  // overload, uniform load therefore looks uneven in almost every report.
  bool Lasts(const ShardLayout& shard, NodeId to) const { return lasting_.Improves(shard, to); }
  // The pass by load would hand it back, or another one over.
  bool UnevensLoad(const ShardLayout& shard, NodeId to) const {
    return ops_.Above(to, shard.ops) || ops_.Below(shard.leader, shard.ops);
  }
  void HandOver(ShardLayout& shard, const Copy& to) {
    std::string reason = leading_.Reason(shard.leader, to.node);
    if (by_load_) reason += "; this shard has " + leading_.Figure(shard.ops);
    plan_.transfers.push_back({shard.id, shard.leader, to.node, to.replica,
                               by_load_ ? TransferCause::kLoad : TransferCause::kCount,
                               std::move(reason)});
    leading_.HandOver(shard, to.node);
    ops_.HandOver(shard, to.node);
    lasting_.HandOver(shard, to.node);
    shard.leader = to.node;
  }
  void ExplainShard(const ShardLayout& shard) {
    const NodeId from = shard.leader;
    const Copy* least = nullptr;
    for (const Copy& copy : shard.copies) {
      if (copy.node == from || !ShouldLead(layout_, leading_, shard, copy)) continue;
      if (!least || leading_.Level(copy.node) < leading_.Level(least->node)) least = &copy;
    }
    if (Changes(shard)) {
      layout_.Reject(shard, from, NodeId{}, "in_flight",
                     "node " + ToString(from) + " leads too much; its members change first");
    } else if (!least) {
      layout_.Reject(shard, from, NodeId{}, "no_voter",
                     "node " + ToString(from) + " leads too much; no other voter could lead");
    } else if (by_load_ && leading_.Improves(shard, least->node) && !Lasts(shard, least->node)) {
      layout_.Reject(shard, from, least->node, "load_settles",
                     "node " + ToString(from) + " leads too much now, but not on average");
    } else {
      layout_.Reject(shard, from, least->node, "not_better",
                     leading_.Reason(from, least->node) + "; handing over " +
                         leading_.Figure(leading_.Size(shard)) + " makes it no more even");
    }
  }

  Layout& layout_;
  Plan& plan_;
  Leading leading_;
  Leading ops_;
  Leading lasting_;
  bool by_load_ = false;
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
  layout.PlanPromotion(shard, *learner, "takes the only vote: " + reason);
  plan.moves.back().start.cause = MoveCause::kDrain;  // repair is often off during maintenance
}

}  // namespace

void PlanDepartures(Layout& layout, Plan& plan, std::size_t limit) {
  Leading leading(layout, Leading::Measure::kCount);
  for (ShardLayout& shard : layout.shards()) {
    if (plan.transfers.size() >= limit) return;
    const std::string reason = WhyLeaves(layout, shard.leader);
    if (reason.empty()) continue;
    const Copy* best = Successor(layout, leading, shard);
    if (!best) {
      const bool stays = layout.view().maintained.contains(shard.leader);  // else its copy goes
      if (stays) PlanVoteHandover(layout, plan, limit, shard, reason);
      continue;
    }
    SOMETIMES(plan_leader_leaves_for_maintenance);
    plan.transfers.push_back(
        {shard.id, shard.leader, best->node, best->replica, TransferCause::kLeaves, reason});
    leading.HandOver(shard, best->node);
    shard.leader = best->node;
  }
}

void PlanPreferredLeaders(Layout& layout, Plan& plan, std::size_t limit) {
  Leading leading(layout, Leading::Measure::kCount);
  for (ShardLayout& shard : layout.shards()) {
    if (plan.transfers.size() >= limit) return;
    const bool placed = layout.view().placed_leaders.contains(shard.id);
    if (placed || !leading.MayLead(shard.leader) || Changes(shard)) continue;
    const LeaderRating rating = RateLeader(layout, shard, shard.leader);
    if (rating.fit != LeaderFit::kAvoided) continue;
    const Copy* best = Successor(layout, leading, shard);
    if (!best || !ShouldLead(layout, leading, shard, *best)) continue;
    plan.transfers.push_back({shard.id, shard.leader, best->node, best->replica,
                              rating.by_zone ? TransferCause::kLeaves : TransferCause::kFar,
                              WhyAvoided(shard.leader, rating)});
    leading.HandOver(shard, best->node);
    shard.leader = best->node;
  }
}

void PlanTransfersByLoad(Layout& layout, Plan& plan, std::size_t limit) {
  Evener evener(layout, plan, Leading::Measure::kOps);
  evener.Run(limit);
  evener.Explain();
}

void PlanTransfersByCount(Layout& layout, Plan& plan, std::size_t limit) {
  if (!Leading(layout, Leading::Measure::kOps).Idle()) return;
  Evener(layout, plan, Leading::Measure::kCount).Run(limit);
}

}  // namespace decree::rebalance
