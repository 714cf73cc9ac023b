#include <gmock/gmock.h>

#include "planner_fixture.h"

namespace decree::rebalance {
namespace {

using ::testing::HasSubstr;

TEST(PlannerTransfersTest, LeadersLeaveANodeUnderMaintenanceAndNothingComes) {
  PlannedCluster cluster(16);
  for (const std::uint64_t node : {2, 3}) cluster.Join(node);
  cluster.Settle();
  cluster.Look().maintained = {NodeId{1}};
  const Plan plan = cluster.MakeIt();
  EXPECT_TRUE(plan.moves.empty()) << "its copies stay";
  EXPECT_GE(plan.transfers.size(), 16u);
  std::map<NodeId, int> taken;
  for (const PlannedTransfer& transfer : plan.transfers) {
    EXPECT_EQ(transfer.from, NodeId{1});
    EXPECT_EQ(transfer.cause, TransferCause::kLeaves);
    EXPECT_EQ(transfer.reason, "node 1 is under maintenance");
    ++taken[transfer.to];
  }
  EXPECT_LE(std::abs(taken[NodeId{2}] - taken[NodeId{3}]), 1);
}

TEST(PlannerTransfersTest, ADrainedNodeGivesUpItsLeadershipsFirst) {
  PlannedCluster cluster(16);
  for (const std::uint64_t node : {2, 3, 4}) cluster.Join(node);
  cluster.Settle();
  for (auto& [shard, load] : cluster.view.loads) load.leader = NodeId{1};
  ASSERT_EQ(cluster.Do(SetNodeState{NodeId{1}, NodeState::kDraining, ""}).code, Errc::kOk);
  const std::size_t held = cluster.CopiesOn(NodeId{1});
  const Plan plan = cluster.MakeIt();
  EXPECT_GE(plan.transfers.size(), held);
  for (const PlannedTransfer& transfer : plan.transfers) {
    EXPECT_EQ(transfer.from, NodeId{1});
    EXPECT_EQ(transfer.reason, "node 1 is being drained");
  }
  ChangeSettings off;
  off.drain = false;
  cluster.Do(off);
  for (const PlannedTransfer& transfer : cluster.MakeIt().transfers) {
    EXPECT_NE(transfer.cause, TransferCause::kLeaves);
  }
}

TEST(PlannerTransfersTest, ALeaderThatAnOperatorChoseStays) {
  PlannedCluster cluster(16);
  for (const std::uint64_t node : {2, 3}) cluster.Join(node);
  cluster.Settle();
  for (std::uint32_t shard = 0; shard < 16; ++shard) {
    cluster.Look().placed_leaders.insert(ShardId{shard});
  }
  EXPECT_TRUE(cluster.MakeIt().transfers.empty());
  cluster.view.maintained = {NodeId{1}};
  EXPECT_FALSE(cluster.MakeIt().transfers.empty()) << "but its node must be left";
}

TEST(PlannerTransfersTest, LeadersAreEvenedOutWhenNothingMoves) {
  PlannedCluster cluster(16);
  for (const std::uint64_t node : {2, 3}) cluster.Join(node);
  EXPECT_TRUE(cluster.MakeIt().transfers.empty());
  cluster.Settle();
  const Plan plan = cluster.MakeIt();
  EXPECT_GE(plan.transfers.size(), 8u);
  for (const PlannedTransfer& transfer : plan.transfers) {
    EXPECT_EQ(transfer.from, NodeId{1});
    cluster.view.loads[transfer.shard].leader = transfer.to;
  }
  EXPECT_TRUE(cluster.MakeIt().transfers.empty()) << "a fixed point as well";
}

// ---- by load ----

class LoadTest : public ::testing::Test {
 protected:
  LoadTest() {
    for (const std::uint64_t node : {2, 3}) cluster_.Join(node);
    cluster_.Settle();
    for (auto& [shard, load] : cluster_.view.loads) load.leader = NodeId{1 + shard.value % 3};
    EXPECT_TRUE(cluster_.MakeIt().transfers.empty());
  }
  // Eight of the shards that the node leads have so many operations a second each.
  void Load(std::uint32_t node, double ops) {
    for (auto& [shard, load] : cluster_.view.loads) {
      if (load.leader == NodeId{node} && shard.value < 24) load.ops_per_s = ops;
    }
  }
  PlannedCluster cluster_{32};
};

TEST_F(LoadTest, OperationsAreEvenedOutByHandingOver) {
  Load(1, 300);
  for (const std::uint32_t node : {2, 3}) Load(node, 30);
  const Plan plan = cluster_.MakeIt();
  ASSERT_FALSE(plan.transfers.empty());
  EXPECT_TRUE(plan.moves.empty());
  EXPECT_EQ(plan.transfers[0].cause, TransferCause::kLoad);
  EXPECT_THAT(plan.transfers[0].reason,
              HasSubstr("node 1 leads 2400 of a fair 960 operations/s, node 2 240 of 960; this "
                        "shard has 300"));
  for (const PlannedTransfer& transfer : plan.transfers) cluster_.HandOver(transfer);
  for (const std::uint32_t node : {1, 2, 3}) EXPECT_NEAR(cluster_.OpsOf(node), 960, 960 * 0.2);
  EXPECT_TRUE(cluster_.MakeIt().transfers.empty()) << "a fixed point";
}

// Under overload, each node's report covers another part of the swings in throughput.
TEST_F(LoadTest, RatesThatAreEvenOnAverageMoveNoLeader) {
  for (const std::uint32_t node : {1, 2, 3}) Load(node, 200);
  for (auto& [shard, load] : cluster_.view.loads) load.lasting_ops_per_s = load.ops_per_s;
  for (const std::uint32_t high : {1, 2, 3}) {
    for (const std::uint32_t node : {1, 2, 3}) Load(node, node == high ? 400 : 100);
    const Plan plan = cluster_.MakeIt();
    EXPECT_TRUE(plan.transfers.empty()) << high;
    ASSERT_FALSE(plan.rejected.empty());
    EXPECT_EQ(plan.rejected[0].rule, "load_settles");
  }
}

TEST_F(LoadTest, UnevenLoadCountsThoughItsAverageIsStillLow) {
  Load(1, 300);
  for (auto& [shard, load] : cluster_.view.loads) load.lasting_ops_per_s = load.ops_per_s / 30;
  EXPECT_FALSE(cluster_.MakeIt().transfers.empty());
}

// Nobody can share it, and the others are below the mean for its sake alone.
TEST_F(LoadTest, AHotShardMakesNobodyElseHandTheirsRound) {
  for (const std::uint32_t node : {1, 2, 3}) Load(node, 35);
  cluster_.view.loads[ShardId{0}].ops_per_s = 5000;
  for (int wobble = 0; wobble < 10; ++wobble) {
    cluster_.view.loads[ShardId{1}].ops_per_s = wobble % 2 ? 35 : 110;
    for (const PlannedTransfer& transfer : cluster_.MakeIt().transfers) {
      EXPECT_EQ(transfer.from, NodeId{1}) << "others hand over what they led beside it";
      cluster_.HandOver(transfer);
    }
  }
}

TEST_F(LoadTest, AHandOverThatAWobbleWouldTakeBackIsNone) {
  const auto set = [this](std::uint32_t shard, std::uint32_t node, double ops) {
    cluster_.view.loads[ShardId{shard}] = {std::uint64_t{1} << 20, ops, NodeId{node}};
  };
  for (std::uint32_t shard = 0; shard < 32; ++shard) set(shard, 1 + shard % 3, 0);
  set(0, 1, 791);
  set(3, 1, 425);
  set(2, 3, 1000);
  for (const double ops : {790.0, 780.0, 800.0, 785.0}) {
    set(1, 2, ops);
    EXPECT_TRUE(cluster_.MakeIt().transfers.empty()) << ops;
  }
}

// Leaders' number says nothing where there is load: two hot shards weigh as much as all others.
TEST_F(LoadTest, WhereThereIsLoadLeadersAreNotCounted) {
  for (auto& [shard, load] : cluster_.view.loads) {
    load.leader = NodeId{shard.value < 2 ? shard.value + 2 : 1};
    load.ops_per_s = shard.value < 2 ? 3000 : 100;
  }
  EXPECT_TRUE(cluster_.MakeIt().transfers.empty()) << "30 leaders, one and one";
  for (auto& [shard, load] : cluster_.view.loads) load.ops_per_s /= 1000;
  const Plan idle = cluster_.MakeIt();
  ASSERT_FALSE(idle.transfers.empty());
  EXPECT_EQ(idle.transfers[0].cause, TransferCause::kCount);
  EXPECT_THAT(idle.transfers[0].reason, HasSubstr("node 1 leads 30.0 of a fair 10.7 shards"));
}

TEST_F(LoadTest, AnIdleClusterDoesNotFlap) {
  Load(1, 10);
  EXPECT_TRUE(cluster_.MakeIt().transfers.empty()) << "80 operations/s more are nothing";
  // By count it would be evened out, but then node 2 would lead too many operations.
  for (auto& [shard, load] : cluster_.view.loads) {
    load.leader = NodeId{shard.value < 4 ? 2u : shard.value < 18 ? 1u : 3u};
    load.ops_per_s = shard.value < 4 ? 43 : 3;
  }
  for (int round = 0; round < 3; ++round) {
    for (const PlannedTransfer& transfer : cluster_.MakeIt().transfers) {
      EXPECT_EQ(transfer.cause, TransferCause::kCount);
      cluster_.HandOver(transfer);
    }
  }
  EXPECT_TRUE(cluster_.MakeIt().transfers.empty());
}

TEST_F(LoadTest, ALargerDiskAttractsNoRequests) {
  NodeRecord big = MakeNode(3);
  big.disks[0].capacity_bytes *= 4;
  cluster_.Do(RegisterNode{big});
  for (auto& [shard, load] : cluster_.view.loads) load.ops_per_s = 100;
  EXPECT_TRUE(cluster_.MakeIt().transfers.empty());
}

TEST_F(LoadTest, LoadIsEvenedOutBeforeDataMoves) {
  Load(1, 300);
  cluster_.Join(4);
  const Plan plan = cluster_.MakeIt();
  EXPECT_FALSE(plan.moves.empty());
  EXPECT_FALSE(plan.transfers.empty());
  for (const PlannedTransfer& transfer : plan.transfers) {
    EXPECT_EQ(transfer.cause, TransferCause::kLoad);
    EXPECT_NE(transfer.to, NodeId{4}) << "it has no copies yet";
  }
}

TEST_F(LoadTest, AShardWhoseMembersChangeIsLeftAlone) {
  Load(1, 300);
  cluster_.Join(4);
  const ShardId hot = cluster_.MakeIt().transfers.at(0).shard;
  const ReplicaId source = cluster_.ConfigOf(hot).voters[2].id;
  ASSERT_EQ(cluster_.Do(cluster_.Intent(hot, source, NodeId{4})).code, Errc::kOk);
  const Plan plan = cluster_.MakeIt();
  EXPECT_FALSE(plan.transfers.empty());
  for (const PlannedTransfer& transfer : plan.transfers) EXPECT_NE(transfer.shard, hot);
}

TEST_F(LoadTest, NobodyIsHandedALeadershipWhoCouldNotServe) {
  Load(1, 300);
  cluster_.Look().alive[NodeId{2}] = false;
  NodeRecord three = MakeNode(3, 2);  // one disk is good, but not the one with the copies
  three.disks[0].state = DiskState::kFailed;
  cluster_.Do(RegisterNode{three});
  cluster_.view.awaited_disks = {Incarnation{300}};
  const Plan plan = cluster_.MakeIt();
  EXPECT_TRUE(plan.transfers.empty());
  const auto no = std::find_if(plan.rejected.begin(), plan.rejected.end(),
                               [](const RejectedMove& move) { return move.rule == "no_voter"; });
  ASSERT_NE(no, plan.rejected.end());
  EXPECT_EQ(no->from, NodeId{1});
  EXPECT_THAT(no->reason, HasSubstr("node 1 leads too much"));
}

TEST_F(LoadTest, ALoneHotShardStaysAndIsExplained) {
  for (auto& [shard, load] : cluster_.view.loads) load.ops_per_s = 0;
  cluster_.view.loads[ShardId{5}].ops_per_s = 5000;
  const Plan plan = cluster_.MakeIt();
  EXPECT_TRUE(plan.transfers.empty()) << "elsewhere it would be as hot";
  ASSERT_FALSE(plan.rejected.empty());
  EXPECT_EQ(plan.rejected[0].shard, ShardId{5});
  EXPECT_EQ(plan.rejected[0].rule, "not_better");
  EXPECT_THAT(plan.rejected[0].reason, HasSubstr("handing over 5000 makes it no more even"));
}

TEST_F(LoadTest, AMaintainedNodeWithoutOtherVotersIsExplained) {
  cluster_.Look().maintained = {NodeId{1}};
  cluster_.view.alive[NodeId{2}] = cluster_.view.alive[NodeId{3}] = false;
  const Plan plan = cluster_.MakeIt();
  EXPECT_TRUE(plan.transfers.empty());
  const auto no = std::find_if(plan.rejected.begin(), plan.rejected.end(),
                               [](const RejectedMove& move) { return move.rule == "no_voter"; });
  ASSERT_NE(no, plan.rejected.end());
  EXPECT_THAT(no->reason, HasSubstr("node 1 is under maintenance"));
}

}  // namespace
}  // namespace decree::rebalance
