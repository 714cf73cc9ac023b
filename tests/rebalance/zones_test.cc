// Voters are spread over the zones, so that shards survive the loss of any one.
#include "rebalance/placement/zones.h"

#include <gtest/gtest.h>

#include <bit>

#include "kv/base/random.h"
#include "planner_fixture.h"
#include "rebalance/move/move_members.h"

namespace decree::rebalance {
namespace {

bool SurvivesAnyZoneLoss(const PlacementState& state, const std::vector<NodeId>& voters) {
  return std::ranges::all_of(voters, [&](NodeId lost) {
    const std::string& zone = state.Node(lost)->zone;
    const auto stays = [&](NodeId node) {
      return node != lost && (zone.empty() || state.Node(node)->zone != zone);
    };
    return 2 * static_cast<std::size_t>(std::ranges::count_if(voters, stays)) > voters.size();
  });
}

// Tries every choice of so many nodes.
bool SomePlacementSurvives(const PlacementState& state, std::size_t votes) {
  std::vector<NodeId> up;
  for (const auto& [id, node] : state.nodes()) {
    if (node.state == NodeState::kUp) up.push_back(id);
  }
  for (std::uint32_t chosen = 0; chosen < 1U << up.size(); ++chosen) {
    if (static_cast<std::size_t>(std::popcount(chosen)) != votes) continue;
    std::vector<NodeId> voters;
    for (std::size_t i = 0; i < up.size(); ++i) {
      if ((chosen >> i & 1) != 0) voters.push_back(up[i]);
    }
    if (SurvivesAnyZoneLoss(state, voters)) return true;
  }
  return false;
}

std::size_t CountAvoidableLosses(const PlannedCluster& cluster) {
  std::vector<ShardId> shards{kPlacementShard};
  for (const auto& [id, load] : cluster.view.loads) shards.push_back(id);
  return static_cast<std::size_t>(std::ranges::count_if(shards, [&](ShardId shard) {
    std::vector<NodeId> voters;
    for (const auto& voter : cluster.ConfigOf(shard).voters) voters.push_back(voter.node);
    return !SurvivesAnyZoneLoss(cluster.state, voters) &&
           SomePlacementSurvives(cluster.state, voters.size());
  }));
}

std::size_t CountReported(const PlacementState& state) {
  std::size_t count = 0;
  for (const auto& [zone, shards] : AvoidableZoneMajorities(state)) count += shards.size();
  return count;
}

void MoveToZone(PlannedCluster& cluster, NodeId id, std::string zone) {
  NodeRecord node = *cluster.state.Node(id);
  node.zone = std::move(zone);
  ASSERT_EQ(cluster.Do(RegisterNode{node}).code, Errc::kOk);
}

void ChangeZonedCluster(Random& random, PlannedCluster& cluster) {
  const std::size_t nodes = cluster.state.nodes().size();
  const NodeId node{static_cast<std::uint32_t>(random.Between(1, nodes))};
  const std::string zone = random.Chance(0.1) ? "" : std::string(1, "aabbccd"[random.Below(7)]);
  const bool up = cluster.state.Node(node)->state == NodeState::kUp;
  const std::uint64_t kind = random.Below(10);
  if (kind < 5 && nodes < 9) {
    cluster.Join(nodes + 1, random.Between(1, 2), zone);
  } else if (kind < 7 && up) {
    MoveToZone(cluster, node, zone);
  } else if (kind < 9) {
    cluster.Do(ChangeSettings{.replicas = static_cast<std::uint32_t>(random.Between(1, 5))});
  } else if (random.Chance(0.5)) {
    cluster.Do(SetNodeState{node, NodeState::kDraining, ""});
  } else if (nodes > 5 && std::ranges::none_of(cluster.view.dead_for_good,
                                               [](const auto& item) { return item.second; })) {
    cluster.view.alive[node] = false;
    cluster.view.dead_for_good[node] = true;
    cluster.Do(SetNodeState{node, NodeState::kDead, ""});
  }
}

// A dead voter that no node can replace keeps its shard from changing at all.
bool HoldsADeadVoter(const PlannedCluster& cluster) {
  return std::ranges::any_of(cluster.state.nodes(), [&](const auto& node) {
    return node.second.dead() && cluster.state.HoldsReplicas(node.first);
  });
}

TEST(ZonesTest, ThePlannerReachesAPlacementThatSurvivesAZoneWheneverThereIsOne) {
  std::size_t corrected = 0;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Random random(seed);
    PlannedCluster cluster(1U << random.Below(4), static_cast<std::uint32_t>(random.Between(1, 5)));
    for (int step = 0; step < 16; ++step) {
      ChangeZonedCluster(random, cluster);
      const std::size_t before = CountAvoidableLosses(cluster);
      ASSERT_EQ(CountReported(cluster.state), before);
      if (random.Chance(0.3)) continue;
      const Plan plan = cluster.MakeIt();
      if (!plan.moves.empty() && random.Chance(0.3)) cluster.Fail(plan.moves.front(), "drawn");
      ASSERT_GE(cluster.Settle(), 0);
      if (HoldsADeadVoter(cluster)) continue;
      ASSERT_EQ(CountAvoidableLosses(cluster), 0U) << "step " << step;
      corrected += before;
    }
  }
  EXPECT_GT(corrected, 300U);
}

TEST(ZonesTest, VotesThatAnEarlierReleaseLeftInOneZoneAreSpreadWithoutMovingData) {
  PlannedCluster cluster(8, 4);
  for (std::uint64_t node = 2; node <= 4; ++node) cluster.Join(node);
  cluster.Settle();
  for (std::uint32_t node = 1; node <= 4; ++node) {
    MoveToZone(cluster, NodeId{node}, std::string(1, "aabc"[node - 1]));
  }
  ASSERT_GT(CountAvoidableLosses(cluster), 1U);
  cluster.Do(ChangeSettings{.repair = false});
  for (const PlannedMove& move : cluster.MakeIt().moves) {
    EXPECT_EQ(move.start.shard, kPlacementShard) << "it would keep drains and balance waiting";
  }
  cluster.Do(ChangeSettings{.repair = true});
  for (const PlannedMove& move : cluster.MakeIt().moves) {
    EXPECT_TRUE(move.start.shard == kPlacementShard || !move.start.source) << move.start.reason;
  }
  EXPECT_EQ(cluster.Settle(), 1);
  EXPECT_EQ(CountAvoidableLosses(cluster), 0U);
}

}  // namespace
}  // namespace decree::rebalance
