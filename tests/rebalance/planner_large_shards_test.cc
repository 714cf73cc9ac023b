// Stores with few shards of very different sizes.
#include <gtest/gtest.h>

#include "kv/base/random.h"
#include "planner_fixture.h"

namespace decree::rebalance {
namespace {

class LargeShardCluster : public PlannedCluster {
 public:
  using PlannedCluster::PlannedCluster;

  void GrowTo(std::uint64_t nodes) {
    while (state.nodes().size() < nodes) Join(state.nodes().size() + 1);
    EXPECT_GE(Settle(), 0);
  }
  void SetGiB(std::uint32_t shard, std::uint64_t size) {
    view.loads[ShardId{shard}].bytes = size << 30;
  }
  // For one replica per shard: puts shard i on nodes[i].
  void Place(const std::vector<std::uint32_t>& nodes) {
    GrowTo(std::ranges::max(nodes));
    for (std::uint32_t i = 0; i < nodes.size(); ++i) {
      const ReplicaPlace place = state.Shard(ShardId{i})->entry.replicas.front();
      if (place.node != NodeId{nodes[i]})
        Run({Intent(ShardId{i}, place.replica, NodeId{nodes[i]})});
    }
    Elect();
  }
  std::uint64_t GiBOnFullestNode() const {
    std::map<NodeId, std::uint64_t> bytes;
    std::uint64_t most = 0;
    for (const ShardRecord& shard : state.shards()) {
      for (const ReplicaPlace& place : shard.entry.replicas) {
        most = std::max(most, bytes[place.node] += view.loads.at(shard.id).bytes);
      }
    }
    return most >> 30;
  }
};

TEST(PlannerLargeShardsTest, NewNodesDoNotStayEmpty) {
  LargeShardCluster cluster(2);
  for (const std::uint32_t shard : {0, 1}) cluster.SetGiB(shard, 20);
  cluster.GrowTo(3);
  cluster.GrowTo(6);
  EXPECT_EQ(cluster.GiBOnFullestNode(), 20U);
}

TEST(PlannerLargeShardsTest, EvenCountsDoNotHideUnevenBytes) {
  LargeShardCluster cluster(8, 1);
  cluster.Place({1, 1, 2, 2, 3, 3, 4, 4});
  for (const std::uint32_t shard : {0, 1}) cluster.SetGiB(shard, 30);
  EXPECT_EQ(cluster.Settle(), 1);
  EXPECT_EQ(cluster.GiBOnFullestNode(), 30U);
}

TEST(PlannerLargeShardsTest, AHugeShardIsNotCopiedForASmallGain) {
  LargeShardCluster cluster(8);
  cluster.SetGiB(0, 50);
  cluster.GrowTo(3);
  cluster.Join(4);
  const Plan plan = cluster.MakeIt();
  EXPECT_FALSE(plan.moves.empty());
  for (const PlannedMove& move : plan.moves) EXPECT_NE(move.start.shard, ShardId{0});
}

TEST(PlannerLargeShardsTest, ADrainSpreadsLargeShards) {
  LargeShardCluster cluster(8, 1);
  cluster.Place({1, 1, 1, 1, 2, 2, 3, 3});
  for (const std::uint32_t shard : {6, 7}) cluster.SetGiB(shard, 30);
  cluster.Do(SetNodeState{NodeId{3}, NodeState::kDraining, ""});
  EXPECT_EQ(cluster.Settle(), 1);
  EXPECT_EQ(cluster.GiBOnFullestNode(), 30U);
}

// A move to a node that another replica of the shard must leave first takes a second plan.
TEST(PlannerLargeShardsTest, PlansConvergeAfterJoinsDrainsAndRepairs) {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    Random random(seed);
    LargeShardCluster cluster(std::uint32_t{1} << random.Below(5));
    cluster.GrowTo(3);
    for (auto& [shard, load] : cluster.view.loads) {
      load.bytes = random.Between(1, std::uint64_t{64} << random.Below(11)) << 20;
    }
    const auto expect_convergence = [&] {
      cluster.Elect();
      EXPECT_GE(cluster.Settle(3), 0) << "seed " << seed;
    };
    for (const std::uint64_t node : {4, 5, 6}) {
      cluster.Join(node, random.Between(1, 2));
      expect_convergence();
    }
    cluster.Do(SetNodeState{NodeId{2}, NodeState::kDraining, ""});
    expect_convergence();
    cluster.view.alive[NodeId{3}] = false;
    cluster.view.dead_for_good[NodeId{3}] = true;
    cluster.Do(SetNodeState{NodeId{3}, NodeState::kDead, ""});
    expect_convergence();
  }
}

}  // namespace
}  // namespace decree::rebalance
