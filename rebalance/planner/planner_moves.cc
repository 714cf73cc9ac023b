// Searches for the moves and swaps that improve space, load and balance. For each metric in turn,
// it takes the most uneven pair of disks or nodes, and the cheapest remedy that the rules and the
// earlier goals allow. The plan is complete when no metric has one.
#include <algorithm>
#include <array>
#include <cmath>
#include <tuple>

#include "kv/base/c_locale.h"
#include "kv/base/mark.h"
#include "rebalance/planner/move_rules.h"
#include "rebalance/planner/planner_passes.h"

namespace decree::rebalance {
namespace {

constexpr std::array kMetricsOfMoves = {Metric::kSpace, Metric::kLoad, Metric::kReplicas,
                                        Metric::kBytes};

constexpr std::size_t kLargePrime = 100'003;  // its multiples reach every position in a list
// In the unit of ClusterView::max_effort.
constexpr std::size_t kEffortOfRules = 2;
constexpr std::size_t kEffortOfMove = 100;
// Of the thousands of replicas that would even out the counts, the best of this many will do.
constexpr std::size_t kEnoughCandidates = 16;

// The cheapest first.
enum class Remedy : std::uint8_t {
  kMove,
  kRetry,      // a move to a disk at which the shard's last moves failed, or that it just left
  kLaterMove,  // a move into room that other moves are about to free
  kSwap,
};

Goal GoalOf(Metric metric) {
  if (metric == Metric::kSpace) return Goal::kSpace;
  return metric == Metric::kLoad ? Goal::kLoad : Goal::kBalance;
}

class MoveSearch {
 public:
  MoveSearch(Layout& layout, Plan& plan, std::size_t limit)
      : layout_(layout),
        plan_(plan),
        limit_(limit),
        goals_(layout, Goals::Mode::kMoves),
        rules_(layout, goals_) {}

  // A move for a later goal can open a way for an earlier one.
  void Run() {
    for (bool progress = true; progress;) {
      progress = plan_.incomplete = false;
      for (const Metric metric : kMetricsOfMoves) {
        for (const Remedy remedy :
             {Remedy::kMove, Remedy::kRetry, Remedy::kLaterMove, Remedy::kSwap}) {
          if (Applies(metric, remedy) && Exhaust(metric, remedy)) progress = true;
        }
      }
    }
  }

  void Explain() {
    for (const Metric metric : {Metric::kSpace, Metric::kReplicas, Metric::kBytes}) {
      const std::vector<DiskIndex> order = Sorted(metric);
      for (auto from = order.rbegin(); from != order.rend(); ++from)
        ExplainDisk(metric, *from, order);
    }
    if (!held_back_) return;
    layout_.Reject(*held_back_->shard, Disk(held_back_->from).node, Disk(held_back_->to).node,
                   "load_settles", held_back_reason_ + "; a copy moves once that has lasted");
  }

 private:
  const DiskLoad& Disk(DiskIndex i) const { return layout_.disks()[i]; }

  bool Applies(Metric metric, Remedy remedy) const {
    if (metric == Metric::kLoad) {  // what transfers achieve must first show in the reports
      return remedy == Remedy::kMove && !goals_.Idle() &&
             std::ranges::count(plan_.transfers, TransferCause::kLoad, &PlannedTransfer::cause) ==
                 0;
    }
    if (remedy == Remedy::kRetry) return layout_.AnyFailed() || metric == Metric::kSpace;
    if (remedy == Remedy::kLaterMove) return metric == Metric::kSpace;
    return remedy == Remedy::kMove || metric != Metric::kReplicas;
  }

  std::vector<DiskIndex> Sorted(Metric metric) const {  // the lowest level first
    std::vector<DiskIndex> order;
    for (DiskIndex i = 0; i < layout_.disks().size(); ++i) {
      if (goals_.Of(metric).Has(i)) order.push_back(i);
    }
    std::ranges::sort(order, {}, [&](DiskIndex i) { return KeyOf(metric, i); });
    return order;
  }
  std::pair<double, DiskIndex> KeyOf(Metric metric, DiskIndex i) const {
    return {goals_.Of(metric).Level(i), i};
  }
  void Resort(Metric metric, std::vector<DiskIndex>& order,
              const std::array<DiskIndex, 2>& changed) const {
    const auto key = [&](DiskIndex i) { return KeyOf(metric, i); };
    for (const DiskIndex i : changed) std::erase(order, i);
    for (const DiskIndex i : changed)
      order.insert(std::ranges::lower_bound(order, key(i), {}, key), i);
  }

  bool IsUneven(Metric metric, DiskIndex from, DiskIndex to) const {
    const Distribution& spread = goals_.Of(metric);
    if ((!spread.Above(from) && !spread.Below(to)) || spread.Level(to) >= spread.Level(from))
      return false;
    return metric == Metric::kLoad ? goals_.NeedsRelief(from, to) : Disk(to).open;
  }

  // Always works on the most uneven pair that has not failed yet. Returns whether it planned
  // anything.
  bool Exhaust(Metric metric, Remedy remedy) {
    std::vector<std::vector<bool>> failed(layout_.disks().size());
    std::vector<bool> finished(failed.size());
    std::vector<DiskIndex> order = Sorted(metric);
    const std::size_t max_effort = std::max(layout_.view().max_effort, effort_);
    const std::size_t allowed = effort_ + (max_effort - effort_) / 2;  // later goals need some too
    const auto step = [&] {
      for (std::size_t i = 0; i < order.size(); ++i) {
        const DiskIndex from =
            order[order.size() - 1 -
                  (i + kLargePrime * layout_.view().search_round) % order.size()];
        std::optional<std::vector<ShardLayout*>> shards;
        for (const DiskIndex to : order) {
          if (finished[from] || to == from) break;
          if ((!failed[from].empty() && failed[from][to]) || !IsUneven(metric, from, to)) continue;
          if (effort_ >= allowed) {
            plan_.incomplete = true;
            return false;
          }
          if (!shards) shards = ShardsOf(metric, from);
          if (Try(metric, remedy, *shards, from, to)) {
            Resort(metric, order, {from, to});
            return true;
          }
          failed[from].resize(failed.size());
          failed[from][to] = true;
        }
        finished[from] = true;
      }
      return false;
    };
    bool any = false;
    while (plan_.moves.size() + (remedy == Remedy::kSwap ? 1 : 0) < limit_ && step()) any = true;
    return any;
  }

  // A node with too much load loses leaders first, and replicas if that cannot be enough.
  bool MovesLeaders(Metric metric, DiskIndex from) const {
    return metric == Metric::kLoad && !goals_.IsOverloadedByReplicas(from);
  }

  // Those that make up the bin's value.
  std::vector<ShardLayout*> ShardsOf(Metric metric, DiskIndex bin) const {
    std::vector<ShardLayout*> shards;
    for (DiskIndex disk = bin; disk < EndOf(metric, bin); ++disk) {
      shards.insert(shards.end(), Disk(disk).shards.begin(), Disk(disk).shards.end());
    }
    if (MovesLeaders(metric, bin))
      std::erase_if(shards,
                    [&](const ShardLayout* shard) { return goals_.LeaderOf(*shard) != bin; });
    ShardLayout& placement = layout_.shards().back();
    if (metric == Metric::kSpace && placement.CopyOn(bin) < placement.copies.size())
      shards.push_back(&placement);
    return shards;
  }

  DiskIndex EndOf(Metric metric, DiskIndex bin) const {  // of the bin's disks
    DiskIndex end = bin + 1;
    while (metric == Metric::kLoad && end < layout_.disks().size() && Disk(end).first == bin) ++end;
    return end;
  }

  // Space comes before the leaders' preferences.
  bool Allowed(Metric metric, PlanStep& step, Room room) {
    effort_ += kEffortOfRules;
    const MoveObstacle obstacle = rules_.Check(step, room);
    return obstacle == MoveObstacle::kNone ||
           (obstacle == MoveObstacle::kLeader && metric == Metric::kSpace);
  }

  // Of moves that all help, the lowest is the best. Moving a leader's replica costs a transfer.
  std::array<double, 4> RankOf(Metric metric, const PlanStep& step) const {
    const double size = goals_.SizeOf(metric, *step.shard);
    const double leads = step.shard->leader == Disk(step.from).node ? 1 : 0;
    if (metric == Metric::kSpace) {  // the smallest that is enough, or else the largest
      const bool enough = step.shard->numbered() && !goals_.Of(metric).Above(step.from, -size);
      return {enough ? 0.0 : 1.0, enough ? size : -size, leads};
    }
    if (metric == Metric::kLoad) {
      return {-size, goals_.Harm(Metric::kReplicas, {&step, 1}), leads,
              Disk(step.to).CountLevel() - Disk(step.from).CountLevel()};
    }
    const double gap = (Disk(step.from).ByteLevel() - Disk(step.to).ByteLevel()) / 2;
    return {goals_.Harm(Metric::kBytes, {&step, 1}), leads,
            std::abs(gap - static_cast<double>(step.shard->bytes))};
  }

  bool Try(Metric metric, Remedy remedy, const std::vector<ShardLayout*>& shards, DiskIndex from,
           DiskIndex to) {
    if (remedy == Remedy::kSwap) return TrySwap(metric, shards, from, to);
    const Room room = remedy == Remedy::kLaterMove ? Room::kAfterDepartures : Room::kNow;
    if (room == Room::kAfterDepartures && Disk(to).leaving == 0) return false;
    if (metric == Metric::kLoad && held_back_) return false;
    std::optional<std::pair<std::array<double, 4>, PlanStep>> best;
    std::size_t candidates = 0;
    const bool leaders = MovesLeaders(metric, from);
    const auto consider = [&](PlanStep step) {
      // The first half of a swap must not take back the room that it made for the second.
      const bool retries = step.shard->FailedAt(Disk(step.to).id) ||
                           (metric == Metric::kSpace && rules_.UndoesRecentMove(step));
      if (room == Room::kNow && retries != (remedy == Remedy::kRetry)) return;
      if (!Allowed(metric, step, room)) return;
      if (leaders) {
        if (Disk(step.from).first == to || !rules_.CouldLeadAfter(step)) return;
        step.leader = to;
      }
      // The new replica is work too.
      if (metric == Metric::kLoad && goals_.Harm(metric, {&step, 1}) > 0) return;
      const auto rank = RankOf(metric, step);
      if ((!best || rank < best->first) && !goals_.FirstWorsened(metric, {&step, 1}))
        best = {rank, step};
      candidates += best && best->first[0] == 0;
    };
    // Each search begins elsewhere, or it would pass more and more shards that have moved already.
    const bool samples = metric == Metric::kReplicas && shards.size() > 6 * kEnoughCandidates;
    const std::size_t first = samples ? effort_ : 0;
    for (std::size_t i = 0; i < shards.size(); ++i, ++effort_) {
      if (samples && candidates >= kEnoughCandidates) break;
      ShardLayout* shard = shards[(first + i) % shards.size()];
      double amount = goals_.SizeOf(metric, *shard);
      if (metric == Metric::kLoad) amount = (leaders ? amount : 0) + goals_.ReplicaWork(*shard);
      if (!goals_.Improves(metric, from, to, amount)) continue;
      for (const Copy& copy : shard->copies) {
        // To relieve a leader, any replica of its shard may go to the node that is to lead.
        if (leaders ? copy.disk == kNoDisk : copy.disk < from || copy.disk >= EndOf(metric, from))
          continue;
        for (DiskIndex disk = to; disk < EndOf(metric, to); ++disk)
          consider({shard, kNoDisk, copy.disk, disk});
      }
    }
    return best && Take(metric, best->second, room, goals_.Reason(metric, from, to));
  }

  // The replicas that could go from one disk to the other, the smallest first.
  std::vector<PlanStep> SwapHalves(Metric metric, const std::vector<ShardLayout*>& shards,
                                   DiskIndex from, DiskIndex to, Room room) {
    std::vector<PlanStep> steps;
    for (ShardLayout* shard : shards) {
      PlanStep step{shard, kNoDisk, from, to};
      if (Allowed(metric, step, room)) steps.push_back(step);
    }
    std::ranges::sort(steps, {}, [&](const PlanStep& step) {
      return std::pair(goals_.SizeOf(metric, *step.shard), step.shard->id);
    });
    return steps;
  }

  // A large replica and a smaller one change places. The smaller one goes first, which makes the
  // room.
  bool TrySwap(Metric metric, const std::vector<ShardLayout*>& shards, DiskIndex from,
               DiskIndex to) {
    const bool for_space = metric == Metric::kSpace;
    const double min_ratio = for_space ? 1.25 : 2;  // below this, the copying is not worth it
    const auto size = [&](const ShardLayout* shard) { return goals_.SizeOf(metric, *shard); };
    const std::vector<ShardLayout*> others = ShardsOf(metric, to);
    effort_ += 1 + (shards.size() + others.size()) / 2;
    if (shards.empty() || others.empty() || Disk(to).on_probation) return false;
    if (size(std::ranges::max(shards, {}, size)) <
        min_ratio * size(std::ranges::min(others, {}, size)))
      return false;
    const Room room = for_space ? Room::kForSwap : Room::kNow;
    const std::vector<PlanStep> smaller = SwapHalves(metric, others, to, from, room);
    if (smaller.empty()) return false;
    effort_ += 3 * (shards.size() + smaller.size());  // for sorting
    std::vector<ShardLayout*> larger = shards;
    std::ranges::sort(larger, {},
                      [&](const ShardLayout* shard) { return std::pair(-size(shard), shard->id); });
    const Room room_after = for_space ? Room::kAfterDepartures : Room::kNow;
    for (ShardLayout* large : larger) {
      std::array<PlanStep, 2> swap{PlanStep{large, kNoDisk, from, to}};
      if (!AllowedAfter(metric, swap[0], room_after, *smaller.back().shard)) continue;
      for (const PlanStep& small : smaller) {
        if (size(large) < min_ratio * size(small.shard)) break;
        ++effort_;
        swap[1] = small;
        if (!goals_.Improves(metric, from, to, size(large) - size(small.shard)) ||
            !AllowedAfter(metric, swap[0], room_after, *small.shard) ||
            goals_.FirstWorsened(metric, swap)) {
          continue;
        }
        const std::string reason = goals_.Reason(metric, from, to);
        Take(metric, small, room,
             reason + "; it makes room for the larger shard " + ToString(large->id));
        return Take(metric, swap[0], room_after, reason);
      }
    }
    return false;
  }

  // As Allowed, once a replica of `gone` has left the target. A shard's size is that of its
  // largest replica, so this one may free less.
  bool AllowedAfter(Metric metric, PlanStep& step, Room room, const ShardLayout& gone) {
    std::uint64_t& leaving = layout_.disks()[step.to].leaving;
    const std::uint64_t freed = gone.space - gone.space / 6;
    leaving += freed;
    const bool allowed = Allowed(metric, step, room);
    leaving -= freed;
    return allowed;
  }

  // False: the move is for a load that has not lasted yet.
  bool Take(Metric metric, const PlanStep& step, Room room, std::string reason) {
    if (metric == Metric::kLoad) {
      reason += "; this shard has " + FormatDecimal(step.shard->lasting_ops, 0);
      plan_.load_is_uneven = true;
      if (!layout_.view().load_lasts) {
        held_back_ = step;
        held_back_reason_ = std::move(reason);
        return false;
      }
    }
    SOMETIMES(plan_balance);
    effort_ += kEffortOfMove;
    const bool to_new_disk = metric == Metric::kReplicas && IsFarBelowItsShare(step.to);
    const std::size_t index = plan_.moves.size();
    goals_.Apply(step);
    layout_.PlanMove(*step.shard, step.shard->CopyOn(step.from), step.to, MoveCause::kBalance,
                     std::move(reason), GoalOf(metric), room);
    // If it overshoots, a part would have to come back after the splits.
    if (to_new_disk && index < plan_.moves.size()) {
      plan_.moves[index].fills_new_disk =
          !goals_.Of(metric).Below(step.from) && !goals_.Of(metric).Above(step.to);
    }
    return true;
  }

  bool IsFarBelowItsShare(DiskIndex disk) const {
    const Distribution::Bin& bin = goals_.Of(Metric::kReplicas).bins[disk];
    return bin.value < 0.75 * bin.fair;
  }

  void ExplainDisk(Metric metric, DiskIndex from, const std::vector<DiskIndex>& order) {
    std::size_t targets = 0;
    for (const DiskIndex to : order) {
      if (!IsUneven(metric, from, to) || ++targets > layout_.view().reasons_a_shard) continue;
      const std::string reason = goals_.Reason(metric, from, to) + "; ";
      for (ShardLayout* shard : ShardsOf(metric, from)) {
        if (!layout_.MayReject(shard->id)) continue;
        auto [rule, why] = WhyNot(metric, {shard, kNoDisk, from, to});
        layout_.Reject(*shard, Disk(from).node, Disk(to).node, std::move(rule), reason + why);
      }
    }
    if (targets > 0 || metric != Metric::kSpace || !goals_.Of(metric).Above(from)) return;
    for (const ShardLayout* shard : ShardsOf(metric, from)) {
      layout_.Reject(*shard, Disk(from).node, {}, "no_target",
                     goals_.Reason(metric, from, kNoDisk) + "; no disk has more room, so add one");
    }
  }

  std::pair<std::string, std::string> WhyNot(Metric metric, PlanStep step) const {
    const MoveObstacle obstacle = rules_.Check(step);
    if (obstacle != MoveObstacle::kNone) return rules_.Explain(obstacle, step);
    const auto worsened = goals_.FirstWorsened(metric, {&step, 1});
    if (!worsened && plan_.incomplete) return {"in_turn", "a later plan will consider it"};
    if (!worsened ||
        !goals_.Improves(metric, step.from, step.to, goals_.SizeOf(metric, *step.shard))) {
      return {"not_better",
              "its " + FormatDecimal(static_cast<double>(step.shard->bytes) / (1 << 20), 1) +
                  " MiB would make nothing more even"};
    }
    if (worsened == Metric::kReplicas)
      return {"not_better", "the replica counts would be uneven, and no swap helps"};
    return {"not_better",
            "it would worsen the earlier goal " + std::string(NameOf(GoalOf(*worsened)))};
  }

  Layout& layout_;
  Plan& plan_;
  const std::size_t limit_;
  std::size_t effort_ = 0;
  Goals goals_;
  const MoveRules rules_;
  std::optional<PlanStep> held_back_;
  std::string held_back_reason_;
};

// Shards that balance would have moved to a disk, were it not for their last moves there.
void ExplainFailedTargets(Layout& layout) {
  if (!layout.AnyFailed()) return;
  std::set<Incarnation> receives;
  std::set<ShardId> moved;
  for (const PlannedMove& move : layout.planned()) {
    if (move.start.cause != MoveCause::kBalance) continue;
    receives.insert(move.start.to_disk);
    moved.insert(move.start.shard);
  }
  for (const ShardLayout& shard : layout.shards()) {
    for (const DiskLoad& disk : layout.disks()) {
      if (!disk.open || !shard.FailedAt(disk.id)) continue;
      const bool holds = std::any_of(shard.copies.begin(), shard.copies.end(),
                                     [&](const Copy& copy) { return copy.node == disk.node; });
      if (holds || !(moved.contains(shard.id) || receives.contains(disk.id))) continue;
      layout.Reject(shard, NodeId{}, disk.node, "failed_before", layout.WhyFailed(shard));
    }
  }
}

}  // namespace

void PlanMovesForGoals(Layout& layout, Plan& plan, std::size_t limit) {
  MoveSearch search(layout, plan, limit);
  search.Run();
  if (layout.view().reasons_a_shard == 0 || plan.moves.size() >= limit) return;
  search.Explain();
  ExplainFailedTargets(layout);
}

}  // namespace decree::rebalance
