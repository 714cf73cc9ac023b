#include <algorithm>
#include <climits>
#include <tuple>

#include "kv/base/mark.h"
#include "rebalance/monitor/quorum.h"
#include "rebalance/move/move_members.h"
#include "rebalance/planner/planner_passes.h"

namespace decree::rebalance {
namespace {

bool IsAskedAbout(const ClusterView& view, const Copy& copy) {
  return copy.node == view.also_draining || copy.incarnation == view.also_draining_disk;
}

std::size_t LiveVoters(const Layout& layout, const ShardLayout& shard) {
  return static_cast<std::size_t>(
      std::count_if(shard.copies.begin(), shard.copies.end(),
                    [&](const Copy& copy) { return copy.voter && layout.IsLive(copy); }));
}

bool HasQuorum(const Layout& layout, const ShardLayout& shard) {
  const auto voters = static_cast<std::size_t>(std::count_if(
      shard.copies.begin(), shard.copies.end(), [](const Copy& c) { return c.voter; }));
  return 2 * LiveVoters(layout, shard) > voters;
}

// The placement group first, since everything hangs on it; then the shards that can lose the
// fewest voters.
std::vector<ShardLayout*> ByUrgency(Layout& layout) {
  std::vector<std::pair<int, ShardLayout*>> ranked;
  for (ShardLayout& shard : layout.shards()) {
    if (shard.busy) continue;
    ranked.emplace_back(shard.numbered() ? MarginOf(layout.view(), shard.id) : INT_MIN, &shard);
  }
  std::sort(ranked.begin(), ranked.end(), [](const auto& a, const auto& b) {
    return std::pair(a.first, a.second->id) < std::pair(b.first, b.second->id);
  });
  std::vector<ShardLayout*> shards;
  for (const auto& [rank, shard] : ranked) shards.push_back(shard);
  return shards;
}

// A lost copy without a vote is none. As long as the shard names it, its node cannot be removed.
bool IsNoLossWithout(const Layout& layout, const ShardLayout& shard, const Copy& copy) {
  return !copy.voter && !copy.stuck && layout.IsLost(copy) && layout.IsWholeWithout(shard, &copy);
}

// A shard that lacks a copy and is not repaired must say what it waits for.
void ExplainAwaited(Layout& layout, const ShardLayout& shard) {
  for (const Copy& copy : shard.copies) {
    if (copy.arriving || copy.planned || layout.IsLive(copy)) continue;
    const std::string why = layout.WhyAwaited(copy);
    if (!why.empty()) layout.Reject(shard, copy.node, NodeId{}, "awaits_node", why);
  }
}

// Takes the copies for which `leaves` is true somewhere else.
template <class Leaves>
void Relocate(Layout& layout, Plan& plan, std::size_t limit, ShardLayout& shard, MoveCause cause,
              Leaves leaves) {
  for (std::size_t i = 0; i < shard.copies.size() && plan.moves.size() < limit;) {
    const Copy& copy = shard.copies[i];
    if (copy.planned || copy.arriving || !leaves(copy)) {
      ++i;
      continue;
    }
    const DiskIndex to = layout.BestTarget(shard, &copy);
    const auto live = std::count_if(shard.copies.begin(), shard.copies.end(),
                                    [&](const Copy& other) { return layout.IsLive(other); });
    const std::string reason = cause == MoveCause::kRepair
                                   ? layout.WhyLost(copy) + ", " + std::to_string(live) + " of " +
                                         std::to_string(shard.copies.size()) + " copies are left"
                                   : layout.WhyDraining(copy);
    if (to == kNoDisk && IsNoLossWithout(layout, shard, copy)) {
      SOMETIMES(plan_lost_learner_shed);
      layout.PlanShedding(shard, i, cause,
                          reason + ", it had no vote, and no other can take a copy");
      continue;
    }
    if (to == kNoDisk) {
      layout.Reject(
          shard, copy.node, NodeId{}, "no_target",
          reason + ", and no other node can take a copy: " + layout.WhyNoTarget(shard, &copy));
      ++i;
      continue;
    }
    if (cause == MoveCause::kRepair) SOMETIMES(plan_repair);
    if (cause == MoveCause::kDrain) SOMETIMES(plan_drain);
    layout.PlanMove(shard, i, to, cause, reason);  // the new copy is appended: look at `i` again
  }
}

void FillUp(Layout& layout, Plan& plan, std::size_t limit, ShardLayout& shard) {
  const std::uint32_t wanted = layout.Wanted(shard);
  while (shard.copies.size() < wanted && plan.moves.size() < limit) {
    const std::string reason =
        std::to_string(shard.copies.size()) + " of " + std::to_string(wanted) + " copies";
    const DiskIndex to = layout.BestTarget(shard, nullptr);
    if (to == kNoDisk) {
      layout.Reject(
          shard, NodeId{}, NodeId{}, "no_target",
          reason + ", and no other node can take one: " + layout.WhyNoTarget(shard, nullptr));
      return;
    }
    layout.PlanMove(shard, std::nullopt, to, MoveCause::kFill, reason);
  }
}

// Which copy a shard can best do without, the first of all: one that is lost, or has no vote and
// does not answer, or has to go anyway, shares its zone, has no vote, or weighs most on its disk;
// the leader last.
auto Dispensability(Layout& layout, const ShardLayout& shard, const Copy& copy) {
  const DiskLoad unknown;
  const DiskLoad& disk = copy.disk != kNoDisk ? layout.disks()[copy.disk] : unknown;
  const bool away = !copy.voter && !layout.IsLive(copy);
  return std::tuple(layout.IsLost(copy), away, layout.IsDraining(copy),
                    layout.Collisions(shard, &copy, disk), copy.node != shard.leader, !copy.voter,
                    disk.CountLevel(), disk.ByteLevel(), copy.node, copy.replica);
}

// More copies than asked for: the setting was lowered.
void Shed(Layout& layout, Plan& plan, std::size_t limit, ShardLayout& shard) {
  const std::uint32_t wanted = layout.Wanted(shard);
  while (shard.copies.size() > wanted && plan.moves.size() < limit) {
    const auto least_missed = std::max_element(
        shard.copies.begin(), shard.copies.end(), [&](const Copy& a, const Copy& b) {
          return Dispensability(layout, shard, a) < Dispensability(layout, shard, b);
        });
    const Copy& copy = *least_missed;
    if (copy.arriving || copy.planned) return;
    if (!layout.IsLost(copy) && !layout.IsWholeWithout(shard, &copy)) {
      layout.Reject(shard, copy.node, NodeId{}, "voter_away",
                    "a copy too many, and another voter does not answer");
      return;
    }
    const MoveCause cause = layout.IsDraining(copy) ? MoveCause::kDrain : MoveCause::kFill;
    const std::string reason =
        std::to_string(shard.copies.size()) + " copies, " + std::to_string(wanted) + " wanted";
    const Settings& settings = layout.settings();
    const bool asked = IsAskedAbout(layout.view(), copy);  // what a drain would come to
    if (!asked && (cause == MoveCause::kDrain ? !settings.drain : !settings.repair)) {
      layout.Reject(shard, copy.node, NodeId{}, "switched_off", reason);
      return;
    }
    SOMETIMES(plan_sheds_a_copy);
    layout.PlanShedding(shard, static_cast<std::size_t>(least_missed - shard.copies.begin()), cause,
                        reason);
  }
}

// A shard whose copies are all there, but whose learners missed the Seal that would have given them
// a vote (one lagged or was away at that moment).
void Promote(Layout& layout, ShardLayout& shard) {
  const auto able = static_cast<std::size_t>(std::count_if(
      shard.copies.begin(), shard.copies.end(), [&](const Copy& c) { return layout.IsLive(c); }));
  const auto wanted = std::min<std::size_t>(layout.Wanted(shard), able);
  // Seats, also of voters that are away: a Seal takes no vote for being away.
  const auto seats = static_cast<std::size_t>(std::count_if(
      shard.copies.begin(), shard.copies.end(), [](const Copy& c) { return c.voter; }));
  if (seats >= VotesOf(wanted)) return;
  for (const Copy& copy : shard.copies) {
    if (copy.planned || copy.arriving) return;
  }
  for (const Copy& copy : shard.copies) {
    if (copy.voter || !layout.IsLive(copy) || layout.IsDraining(copy)) continue;
    SOMETIMES(plan_promotion);
    layout.PlanPromotion(shard, copy, "waits for its vote");
    break;
  }
}

// A learner's promotion ends in a Seal that spreads the votes. No data moves.
void SpreadVotes(Layout& layout, const NodeZones& zones, const ShardLayout& shard) {
  const auto votes = [](const Copy& copy) { return copy.voter; };
  if (zones.empty() || std::ranges::all_of(shard.copies, votes)) return;
  const auto drains = [&](const Copy& copy) { return layout.IsDraining(copy); };
  if (!layout.IsWholeWithout(shard, nullptr) || std::ranges::any_of(shard.copies, drains)) return;
  consensus::Config config;
  for (const Copy& copy : shard.copies) {
    (copy.voter ? config.voters : config.learners).push_back({copy.replica, copy.node});
  }
  for (const Copy& copy : shard.copies) {
    if (copy.voter || !layout.IsLive(copy) || !layout.disks()[copy.disk].open) continue;
    MoveRecord promotion;
    promotion.target = {copy.replica, copy.node, copy.incarnation, false};
    const auto wanted = static_cast<std::uint32_t>(config.voters.size());
    const NextMembers next =
        MembersAfter(promotion, config, {{copy.replica}, {}, {}, wanted, zones});
    if (std::ranges::count(next.voters, copy.replica, &consensus::Member::id) == 0) continue;
    if (!layout.settings().repair) {  // planned, it would hold up the shard's other moves
      return layout.Reject(shard, NodeId{}, copy.node, "switched_off",
                           "a zone has too many votes, and repair is switched off");
    }
    return layout.PlanPromotion(shard, copy, "takes a vote from a zone that has too many",
                                Goal::kZones);
  }
}

// Drains wait for repairs, and would wait in silence.
void ExplainStuckDrain(Layout& layout, const ShardLayout& shard) {
  for (const Copy& copy : shard.copies) {
    if (!layout.IsDraining(copy) || layout.IsLost(copy) || copy.planned || copy.arriving) continue;
    const std::string reason = layout.WhyDraining(copy) + "; ";
    if (!HasQuorum(layout, shard)) {
      layout.Reject(shard, copy.node, NodeId{}, "no_quorum",
                    reason + "too few of its voters are alive to change its members");
    } else if (const Copy* away = layout.AwayVoter(shard, &copy)) {
      SOMETIMES(plan_drain_waits_for_a_voter);
      layout.Reject(shard, copy.node, NodeId{}, "not_whole", reason + layout.WhyAway(*away));
    }
  }
}

// The copy would share its zone with fewer elsewhere: what keeps it from the disk that is nearest.
void ExplainZone(Layout& layout, const ShardLayout& shard, const Copy& copy) {
  const DiskLoad& here = layout.disks()[copy.disk];
  const ZoneCollisions now = layout.Collisions(shard, &copy, here);
  const std::string reason = "two copies in zone " + here.zone + "; ";
  for (const DiskLoad& disk : layout.disks()) {
    const std::string_view rule = layout.Obstacle(shard, &copy, disk);
    const bool helps = layout.Collisions(shard, &copy, disk) < now;
    if (!helps || rule.empty() || rule == "node_holds_replica") continue;
    layout.Reject(shard, copy.node, disk.node, std::string(rule),
                  reason + layout.WhyNot(rule, shard, disk));
    return;
  }
}

// It could go, but not now.
bool WaitsInItsZone(Layout& layout, const ShardLayout& shard, const Copy& copy,
                    const DiskLoad& to) {
  const std::string reason = "two copies in zone " + layout.disks()[copy.disk].zone + "; ";
  if (const Copy* away = layout.AwayVoter(shard, &copy)) {
    layout.Reject(shard, copy.node, to.node, "not_whole", reason + layout.WhyAway(*away));
    return true;
  }
  if (!layout.RestsFromBalance(shard)) return false;
  layout.Reject(shard, copy.node, to.node, shard.FailedAt(to.id) ? "failed_before" : "resting",
                reason + layout.WhyFailed(shard));
  return true;
}

std::vector<const DiskLoad*> OneOfEachZone(Layout& layout) {
  std::vector<const DiskLoad*> zones;
  std::set<std::string> seen;
  for (const DiskLoad& disk : layout.disks()) {
    if (disk.counted && seen.insert(disk.zone).second) zones.push_back(&disk);
  }
  return zones;
}

}  // namespace

void PlanRepairs(Layout& layout, Plan& plan, std::size_t limit) {
  const NodeZones zones = ZonesOf(*layout.view().state);
  for (ShardLayout* shard : ByUrgency(layout)) {
    if (plan.moves.size() >= limit) return;
    if (!HasQuorum(layout, *shard)) {
      SOMETIMES(plan_without_a_quorum);
      layout.Reject(*shard, NodeId{}, NodeId{}, "no_quorum",
                    "too few of its voters are alive to change its members");
      continue;
    }
    const std::size_t before = plan.moves.size();
    Shed(layout, plan, limit, *shard);
    Relocate(layout, plan, limit, *shard, MoveCause::kRepair,
             [&](const Copy& copy) { return layout.IsLost(copy); });
    FillUp(layout, plan, limit, *shard);
    if (plan.moves.size() == before) Promote(layout, *shard);
    if (plan.moves.size() == before) SpreadVotes(layout, zones, *shard);
    ExplainAwaited(layout, *shard);
  }
}

void PlanDrains(Layout& layout, Plan& plan, std::size_t limit) {
  for (ShardLayout* shard : ByUrgency(layout)) {
    ExplainStuckDrain(layout, *shard);
    if (!HasQuorum(layout, *shard)) continue;
    Relocate(layout, plan, limit, *shard, MoveCause::kDrain, [&](const Copy& copy) {
      return layout.IsDraining(copy) && layout.IsWholeWithout(*shard, &copy);
    });
  }
}

std::string DrainObstacle(const ClusterView& view) {
  constexpr std::size_t kAll = static_cast<std::size_t>(-1);
  Plan plan;
  Layout layout(view, plan);
  PlanRepairs(layout, plan, kAll);
  PlanDrains(layout, plan, kAll);
  for (const ShardLayout& shard : layout.shards()) {
    if (shard.busy || !HasQuorum(layout, shard)) continue;
    for (const Copy& copy : shard.copies) {
      const bool stays = IsAskedAbout(view, copy) && !copy.arriving &&
                         (layout.IsLost(copy) || layout.IsWholeWithout(shard, &copy));
      if (!stays) continue;
      const auto& disks = layout.disks();
      const bool full = std::any_of(disks.begin(), disks.end(), [&](const DiskLoad& disk) {
        return layout.Obstacle(shard, &copy, disk) == "disk_full";
      });
      return (shard.numbered() ? "shard " + ToString(shard.id) : "the placement group") +
             " has no other place for its copy: " +
             (full ? "the disks that could take it are too full: "
                   : "no other node can take it: ") +
             layout.WhyNoTarget(shard, &copy);
    }
  }
  return {};
}

void PlanZones(Layout& layout, Plan& plan, std::size_t limit) {
  const std::vector<const DiskLoad*> zones = OneOfEachZone(layout);
  for (ShardLayout& shard : layout.shards()) {
    if (shard.busy || !HasQuorum(layout, shard)) continue;
    for (std::size_t i = 0; i < shard.copies.size() && plan.moves.size() < limit; ++i) {
      const Copy& copy = shard.copies[i];
      if (copy.planned || copy.disk == kNoDisk || !layout.IsLive(copy)) continue;
      const ZoneCollisions now = layout.Collisions(shard, &copy, layout.disks()[copy.disk]);
      const bool helps = std::any_of(zones.begin(), zones.end(), [&](const DiskLoad* disk) {
        return layout.Collisions(shard, &copy, *disk) < now;
      });
      if (!helps) continue;  // there are too few zones: nothing to look for, or to explain
      const DiskIndex to = layout.BestTarget(shard, &copy, now);
      if (to == kNoDisk) {
        ExplainZone(layout, shard, copy);
        continue;
      }
      if (WaitsInItsZone(layout, shard, copy, layout.disks()[to])) continue;
      const std::string zone = layout.disks()[copy.disk].zone;
      layout.PlanMove(shard, i, to, MoveCause::kBalance, "two copies in zone " + zone,
                      Goal::kZones);
      --i;
    }
  }
}

}  // namespace decree::rebalance
