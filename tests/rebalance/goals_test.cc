// Decisions about space and health, and the order of the goals.
#include <gmock/gmock.h>

#include "rebalance/planner/split_planner.h"
#include "tests/rebalance/planner_fixture.h"

namespace decree::rebalance {
namespace {

constexpr std::uint64_t kPercentOfDisk = (std::uint64_t{1} << 40) / 100;

class GoalCluster : public PlannedCluster {
 public:
  GoalCluster(std::uint32_t shards, std::uint32_t replicas, std::uint64_t nodes)
      : PlannedCluster(shards, replicas) {
    Do(ChangeLevel5Settings{90});
    for (std::uint64_t node = 2; node <= nodes; ++node) Join(node);
    Settle();
    for (std::uint32_t i = 0; replicas == 1 && i < shards; ++i) {  // in turn
      const NodeId node{static_cast<std::uint32_t>(1 + i % nodes)};
      const ReplicaPlace place = state.Shard({i})->entry.replicas[0];
      if (place.node != node) Run({Intent({i}, place.replica, node)});
    }
    Elect();
  }
  void SetUse(std::uint64_t node, std::uint64_t percent) {
    view.disk_used_bytes[{node * 100}] = percent * kPercentOfDisk;
  }
};

TEST(GoalsTest, AsManyReplicasLeaveAsBringADiskBelowTheMark) {
  GoalCluster cluster(16, 3, 4);
  for (auto& [id, load] : cluster.view.loads) load.disk_bytes = 2 * kPercentOfDisk;
  cluster.SetUse(2, 89);
  EXPECT_TRUE(cluster.MakeIt().moves.empty());
  cluster.SetUse(2, 95);
  const Plan plan = cluster.MakeIt();
  EXPECT_EQ(std::ranges::count(plan.moves, Goal::kSpace, &PlannedMove::goal), 3);
  EXPECT_EQ(plan.moves.at(0).start.reason, "node 2 is 95.0 % full, above the high mark of 90 %");
  for (const PlannedMove& move : plan.moves) cluster.Do(move.start);
  EXPECT_TRUE(cluster.MakeIt().moves.empty()) << "moves in flight count";
  cluster.Do(ChangeLevel5Settings{80});
  EXPECT_FALSE(cluster.MakeIt().moves.empty());
}

TEST(GoalsTest, ASwapRelievesADiskWhereNoMoveFits) {
  GoalCluster cluster(2, 1, 2);
  cluster.view.loads[{0}].disk_bytes = 6 * kPercentOfDisk;
  cluster.view.loads[{1}].disk_bytes = 2 * kPercentOfDisk;
  cluster.SetUse(1, 91);
  cluster.SetUse(2, 80);
  cluster.view.disk_vitals[{100}].reserved_bytes = 2 * kPercentOfDisk;
  EXPECT_TRUE(cluster.MakeIt().moves.empty()) << "it would nearly fill the disk";
  cluster.view.disk_vitals.clear();
  const Startable first = StartableNow(cluster.Look(), cluster.MakeIt());
  ASSERT_EQ(first.start.size(), 1U);
  EXPECT_EQ(first.start[0].start.shard, ShardId{1});
  EXPECT_EQ(first.waiting.at(0).rule, "awaits_room");
  cluster.Run(first.start[0]);
  cluster.SetUse(1, 93);
  cluster.SetUse(2, 78);
  EXPECT_EQ(StartableNow(cluster.Look(), cluster.MakeIt()).start.at(0).start.shard, ShardId{0});
}

TEST(GoalsTest, ADrainGoesByBytesOnDiskAndOpenFiles) {
  GoalCluster cluster(32, 3, 4);
  cluster.Look().also_draining = {NodeId{4}};
  for (auto& [id, load] : cluster.view.loads) load.bytes = 20 * kPercentOfDisk;
  EXPECT_THAT(DrainObstacle(cluster.Look()), testing::HasSubstr("too full"));
  for (auto& [id, load] : cluster.view.loads) load.disk_bytes = kPercentOfDisk;
  EXPECT_EQ(DrainObstacle(cluster.Look()), "");
  cluster.view.disk_vitals[{100}].max_replicas = 30;
  EXPECT_THAT(DrainObstacle(cluster.Look()), testing::HasSubstr("ulimit -n"));
}

TEST(GoalsTest, BytesEvenOutWhereCountsAreEven) {
  GoalCluster cluster(8, 1, 2);
  for (auto& [id, load] : cluster.view.loads) load.bytes = id.value % 2 == 0 ? 57 << 20 : 0;
  ASSERT_EQ(cluster.Settle(), 1);
  std::uint64_t on_first = 0;
  for (const ShardRecord& shard : cluster.state.shards()) {
    if (shard.entry.replicas[0].node == NodeId{1}) on_first += cluster.view.loads[shard.id].bytes;
  }
  EXPECT_EQ(on_first >> 20, 114U);
  EXPECT_NEAR(static_cast<double>(cluster.CopiesOn({1})), 4, 1);
}

TEST(GoalsTest, SizesOnDiskMoveNothingInAnEvenCluster) {
  for (std::uint64_t nodes = 4; nodes <= 7; ++nodes) {
    GoalCluster cluster(64, 3, nodes);
    for (auto& [id, load] : cluster.view.loads) {
      load.bytes = (500 + id.value % 7) << 20;
      load.compression = 0.3;
      load.disk_bytes = load.bytes * (3 + id.value % 4) / 10;
    }
    EXPECT_TRUE(cluster.MakeIt().moves.empty()) << nodes;
  }
}

TEST(GoalsTest, AStuckVoterIsRebuiltWhereItFits) {
  GoalCluster cluster(1, 3, 3);
  const ReplicaPlace stuck = cluster.state.Shard({0})->entry.replicas[2];
  cluster.view.stuck[{{0}, stuck.replica}] = Errc::kNoSpace;
  EXPECT_EQ(cluster.MakeIt().rejected.at(0).rule, "no_target");
  cluster.Join(4);
  const PlannedMove move = cluster.MakeIt().moves.at(0);
  EXPECT_EQ(move.start.source, stuck.replica);
  EXPECT_EQ(move.start.cause, MoveCause::kRepair);
}

TEST(GoalsTest, HealthComesBeforeLeaderZones) {
  GoalCluster cluster(4, 3, 3);
  cluster.Do(RegisterNode{MakeNode(1, 1, "a")});
  cluster.Do(ChangeLevel3Settings{.leader_zones = {{"a"}}});
  EXPECT_TRUE(cluster.MakeIt().transfers.empty());
  cluster.view.health[{1}].state = NodeHealth::State::kSlow;
  const Plan plan = cluster.MakeIt();
  EXPECT_EQ(std::ranges::count(plan.transfers, Goal::kLeaders, &PlannedTransfer::goal), 4);
  EXPECT_TRUE(plan.moves.empty());
}

TEST(GoalsTest, ReplicasMoveForLoadOnlyNearSaturation) {
  GoalCluster cluster(8, 1, 2);
  for (auto& [id, load] : cluster.view.loads) load.ops_per_s = id.value % 2 == 0 ? 1000 : 0;
  cluster.view.time_ms = 3'600'000;
  cluster.view.node_loads = {{{1}, 0.3}, {{2}, 0.01}};
  EXPECT_TRUE(cluster.MakeIt().moves.empty());
  cluster.view.node_loads[{1}] = 0.9;
  EXPECT_EQ(cluster.MakeIt().moves.at(0).goal, Goal::kLoad);
}

TEST(GoalsTest, AShardSplitsWhileItsDiskStillHasTheRoom) {
  GoalCluster cluster(1, 3, 3);
  cluster.Do(RaiseFormatLevel{kOldestLevel, cluster.state.Members()});
  cluster.Do(ChangeLevel3Settings{.split = {{true, UINT64_MAX}}});
  const auto splits_at = [&](std::uint64_t percent) {
    ShardLoad& load = cluster.view.loads[{0}];
    load.disk_bytes = load.bytes = percent * kPercentOfDisk;
    cluster.SetUse(2, percent);
    return !SplitPlanner().Advise(cluster.Look()).start.empty();
  };
  EXPECT_FALSE(splits_at(15));
  EXPECT_TRUE(splits_at(20));
  EXPECT_FALSE(splits_at(50));
}

TEST(GoalsTest, ABoundedSearchReachesEveryDiskInTurn) {
  GoalCluster cluster(8, 1, 8);
  for (std::uint32_t node = 1; node <= 7; ++node) {
    cluster.view.loads[{node - 1}].disk_bytes = (node == 1 ? 5 : 90) * kPercentOfDisk;
    cluster.SetUse(node, 91 + node);
  }
  cluster.view.max_effort = 4;
  EXPECT_TRUE(cluster.MakeIt().incomplete);
  const auto relieves = [&] {
    return std::ranges::count(cluster.MakeIt().moves, ShardId{0},
                              [](const PlannedMove& move) { return move.start.shard; }) > 0;
  };
  EXPECT_FALSE(relieves());
  while (cluster.view.search_round < 8 && !relieves()) ++cluster.view.search_round;
  EXPECT_TRUE(relieves());
}

TEST(GoalsTest, AShardWhoseReplicasDifferHoldsUpNoRelief) {
  GoalCluster cluster(4, 1, 2);
  for (auto& [id, load] : cluster.view.loads) load.disk_bytes = 5 * kPercentOfDisk;
  cluster.SetUse(1, 91);
  const ShardId first = cluster.MakeIt().moves.at(0).start.shard;
  cluster.view.differing = {first};
  EXPECT_NE(cluster.MakeIt().moves.at(0).start.shard, first);
}

}  // namespace
}  // namespace decree::rebalance
