// Each rule of placement, against each kind of action that it restricts.
#include <gtest/gtest.h>

#include <functional>

#include "rebalance/planner/constraints.h"
#include "rebalance/planner/split_planner.h"
#include "tests/rebalance/planner_fixture.h"

namespace decree::rebalance {
namespace {

// Nodes 1 to 3 hold every shard, node 1 leads them, and node 4 is empty. Each has its own zone.
class RuleCluster : public PlannedCluster {
 public:
  RuleCluster() : PlannedCluster(8, 3) {
    SetZone(1, "a");
    Join(2, 1, "b");
    Join(3, 1, "c");
    Settle();
    Join(4, 1, "d");
    view.time_ms = 2000;
  }
  void SetZone(std::uint64_t node, const char* zone) { Do(RegisterNode{MakeNode(node, 1, zone)}); }
  void Fill(std::uint64_t node) { view.disk_used_bytes[{node * 100}] = std::uint64_t{1} << 40; }
  StartMove MoveOfShard0() const { return Intent({0}, ConfigOf({0}).voters.back().id, {4}); }
};

struct Circumstance {
  const char* name;
  std::function<void(RuleCluster&)> arrange;
  std::optional<Refusal> refusal = Refusal::kNotOpen;
};

std::vector<Circumstance> ClosedTargets() {
  return {{"silent", [](RuleCluster& c) { c.view.alive[{4}] = false; }},
          {"maintained", [](RuleCluster& c) { c.view.maintained.insert({4}); }},
          {"draining", [](RuleCluster& c) { c.view.also_draining_disk = {400}; }},
          {"full", [](RuleCluster& c) { c.Fill(4); }, Refusal::kDiskFull},
          {"stalled",
           [](RuleCluster& c) {
             for (const DiskRecord& disk : c.view.state->Node({4})->disks)
               c.view.stalled_disks.insert(disk.incarnation);
           }},
          {"unreachable", [](RuleCluster& c) { c.view.unreachable.insert({4}); }},
          {"cut from every voter",
           [](RuleCluster& c) {
             for (const NodeId voter : {NodeId{1}, NodeId{2}, NodeId{3}})
               c.view.cut_links.insert({voter, NodeId{4}});
           }},
          {"open files", [](RuleCluster& c) { c.view.disk_vitals[{400}].max_replicas = 1; },
           Refusal::kOpenFiles}};
}

// Each cause alone leads to the action, and none does together with any of the obstacles.
void ExpectPrevented(const std::vector<Circumstance>& causes,
                     const std::vector<Circumstance>& obstacles,
                     const std::function<bool(RuleCluster&)>& acts) {
  for (const Circumstance& cause : causes) {
    RuleCluster unhindered;
    cause.arrange(unhindered);
    EXPECT_TRUE(acts(unhindered)) << cause.name;
    for (const Circumstance& obstacle : obstacles) {
      RuleCluster cluster = unhindered;
      obstacle.arrange(cluster);
      EXPECT_FALSE(acts(cluster)) << cause.name << " despite " << obstacle.name;
    }
  }
}

std::optional<Refusal> CheckMoveFromNode1(RuleCluster& cluster, NodeId to, Room room) {
  const PlanModel model(cluster.Look());
  const auto& disks = model.disks();
  const Step step{&model.shards().front(), &disks[0], &disks[to.value - 1], Step::Kind::kMove,
                  room};
  return Check(model, step, Urgency::kOptional);
}

TEST(PlacementRulesTest, TheyHoldForAMoveNowOrLaterAndForBothHalvesOfASwap) {
  using enum Refusal;
  std::vector<Circumstance> rules = {
      {"nothing", [](RuleCluster&) {}, std::nullopt},
      {"zone", [](RuleCluster& c) { c.SetZone(4, "b"); }, kZone},
      {"moving", [](RuleCluster& c) { c.Do(c.MoveOfShard0()); }, kInFlight},
      {"differs", [](RuleCluster& c) { c.view.differing.insert({0}); }, kDiffers},
      {"failed", [](RuleCluster& c) { c.Fail({c.MoveOfShard0()}, "no space"); }, kResting},
      {"silent source", [](RuleCluster& c) { c.view.alive[{1}] = false; }, kNotLive},
      {"silent voter", [](RuleCluster& c) { c.view.alive[{2}] = false; }, kNotWhole},
      {"probation", [](RuleCluster& c) { c.view.recently_high_disks.insert({400}); }, kProbation},
      {"reserve", [](RuleCluster& c) { c.view.disk_vitals[{400}].reserved_bytes = 1ULL << 40; },
       kReserve},
      {"leader zone", [](RuleCluster& c) { c.Do(ChangeLevel3Settings{.leader_zones = {{"a"}}}); },
       kLeader}};
  std::ranges::copy(ClosedTargets(), std::back_inserter(rules));
  for (const Room room : {Room::kNow, Room::kAfterDepartures, Room::kForSwap}) {
    SCOPED_TRACE(static_cast<int>(room));
    RuleCluster plain;
    EXPECT_EQ(CheckMoveFromNode1(plain, {2}, room), kNodeHoldsReplica) << "it has a replica";
    for (const Circumstance& rule : rules) {
      RuleCluster cluster = plain;
      rule.arrange(cluster);
      // The first half of a swap goes to the very disk that is too full.
      const bool exempt = rule.refusal == kProbation && room == Room::kForSwap;
      EXPECT_EQ(CheckMoveFromNode1(cluster, {4}, room), exempt ? std::nullopt : rule.refusal)
          << rule.name;
    }
  }
}

std::vector<Circumstance> CausesOfRequiredMoves() {
  return {{"repair", [](RuleCluster& c) { c.view.dead_for_good[{3}] = true; }},
          {"fill", [](RuleCluster& c) { c.Do(ChangeSettings{.replicas = 4}); }},
          {"drain", [](RuleCluster& c) { c.view.also_draining = {NodeId{3}}; }},
          {"zones", [](RuleCluster& c) { c.SetZone(3, "b"); }}};
}

bool MovesToNode4(RuleCluster& cluster) {
  return std::ranges::any_of(cluster.MakeIt().moves, [](const PlannedMove& move) {
    return move.start.to == NodeId{4} && move.start.shard != kPlacementShard &&
           move.goal != Goal::kBalance;
  });
}

TEST(PlacementRulesTest, NoRequiredMoveGoesToAClosedTargetOrLacksAQuorum) {
  std::vector<Circumstance> obstacles = ClosedTargets();
  obstacles.push_back(
      {"no quorum", [](RuleCluster& c) { c.view.alive[{1}] = c.view.alive[{2}] = false; }});
  ExpectPrevented(CausesOfRequiredMoves(), obstacles, MovesToNode4);
}

TEST(PlacementRulesTest, EveryRequiredMovePrefersAZoneWithoutAReplica) {
  const auto offer_another_zone = [](RuleCluster& c) {
    c.SetZone(4, "a");
    c.Join(5, 1, "e");
  };
  ExpectPrevented(CausesOfRequiredMoves(), {{"zone", offer_another_zone}}, MovesToNode4);
}

TEST(PlacementRulesTest, NoTransferGoesToAVoterThatCannotLead) {
  const auto make_busy = [](RuleCluster& c) {
    for (auto& [id, load] : c.view.loads) load.ops_per_s = 1000;
  };
  const auto fall_behind = [](RuleCluster& c) {
    for (const ShardRecord& shard : c.state.shards()) {
      for (const ReplicaPlace& place : shard.entry.replicas) {
        if (place.node == NodeId{2}) c.view.behind.insert({shard.id, place.replica});
      }
    }
  };
  ExpectPrevented(
      {{"count", [](RuleCluster&) {}},
       {"load", make_busy},
       {"maintenance", [](RuleCluster& c) { c.view.maintained.insert({1}); }},
       {"health", [](RuleCluster& c) { c.view.health[{1}].state = NodeHealth::State::kSlow; }},
       {"leader zone",
        [](RuleCluster& c) { c.Do(ChangeLevel3Settings{.leader_zones = {{"b"}}}); }}},
      {{"silent", [](RuleCluster& c) { c.view.alive[{2}] = false; }},
       {"maintained", [](RuleCluster& c) { c.view.maintained.insert({2}); }},
       {"draining", [](RuleCluster& c) { c.view.also_draining = {NodeId{2}}; }},
       {"full", [](RuleCluster& c) { c.view.full_disks.insert({200}); }},
       {"slow", [](RuleCluster& c) { c.view.health[{2}].state = NodeHealth::State::kSlow; }},
       {"cut from the leader", [](RuleCluster& c) { c.view.cut_links = {{NodeId{2}, NodeId{1}}}; }},
       {"behind", fall_behind}},
      [](RuleCluster& c) {
        c.view.alive[{4}] = false;  // or moves to it would come first
        return std::ranges::count(c.MakeIt().transfers, NodeId{2}, &PlannedTransfer::to) > 0;
      });
}

TEST(PlacementRulesTest, NotEvenAForcedSplitStartsOnAnUnfitShard) {
  ExpectPrevented(
      {{"split",
        [](RuleCluster& c) { c.Do(RaiseFormatLevel{kNewestFormatLevel, c.state.Members()}); }}},
      {{"silent", [](RuleCluster& c) { c.view.alive[{2}] = false; }},
       {"behind", [](RuleCluster& c) { c.view.behind.insert({{0}, c.MoveOfShard0().source}); }},
       {"full", [](RuleCluster& c) { c.Fill(2); }},
       {"moving", [](RuleCluster& c) { c.Do(c.MoveOfShard0()); }},
       {"sweeping", [](RuleCluster& c) { c.view.loads[{0}].sweeping = true; }}},
      [](RuleCluster& c) { return !FindSplitObstacle(c.Look(), {0}); });
}

}  // namespace
}  // namespace decree::rebalance
