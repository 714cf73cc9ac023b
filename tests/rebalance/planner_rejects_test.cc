// What is not planned, and the rule that forbids it: nothing an operator waits for may stay away in
// silence.
#include <gmock/gmock.h>

#include "planner_fixture.h"

namespace decree::rebalance {
namespace {

using ::testing::HasSubstr;

const PlannedMove* MoveOf(const Plan& plan, ShardId shard) {
  for (const PlannedMove& move : plan.moves) {
    if (move.start.shard == shard) return &move;
  }
  return nullptr;
}

const RejectedMove* Rejected(const Plan& plan, const std::string& rule, ShardId shard) {
  for (const RejectedMove& no : plan.rejected) {
    if (no.rule == rule && no.shard == shard) return &no;
  }
  return nullptr;
}

// ---- moves that failed ----

class FailedBeforeTest : public ::testing::Test {
 protected:
  FailedBeforeTest() {
    for (const std::uint64_t node : {2, 3}) cluster_.Join(node);
    cluster_.Settle();
  }
  PlannedCluster cluster_{8};
};

TEST_F(FailedBeforeTest, BalanceTakesAnotherTarget) {
  for (const std::uint64_t node : {4, 5}) cluster_.Join(node);
  const PlannedMove first = cluster_.MakeIt().moves.at(0);
  cluster_.Fail(first, "its disk is full");
  const Plan plan = cluster_.MakeIt();
  const PlannedMove* again = MoveOf(plan, first.start.shard);
  EXPECT_TRUE(!again || again->start.to != first.start.to);
  const RejectedMove* no = Rejected(plan, "failed_before", first.start.shard);
  ASSERT_TRUE(no);
  EXPECT_EQ(no->to, first.start.to);
  EXPECT_THAT(no->reason, HasSubstr("its disk is full"));
}

TEST_F(FailedBeforeTest, BalanceTakesAnotherShardWhereThereIsOneTarget) {
  cluster_.Join(4);
  std::set<ShardId> tried;
  for (int i = 0; i < 3; ++i) {
    const PlannedMove first = cluster_.MakeIt().moves.at(0);
    EXPECT_TRUE(tried.insert(first.start.shard).second);
    cluster_.Fail(first, "");
  }
}

TEST_F(FailedBeforeTest, WhereAllFailedOneIsTriedAgainWhenItHasRested) {
  cluster_.Join(4);
  for (std::uint32_t i = 0; i < 8; ++i) {
    const ShardEntry& entry = cluster_.state.Shard(ShardId{i})->entry;
    PlannedMove move;
    move.start = cluster_.Intent(ShardId{i}, entry.replicas[0].replica, NodeId{4});
    cluster_.Fail(move, "no progress for 60 s");
  }
  EXPECT_FALSE(cluster_.MakeIt().moves.empty());
  cluster_.view.time_ms = 1;
  const Plan resting = cluster_.MakeIt();
  EXPECT_TRUE(resting.moves.empty());
  const RejectedMove* no = Rejected(resting, "failed_before", ShardId{0});
  ASSERT_TRUE(no);
  EXPECT_THAT(no->reason, HasSubstr("no progress for 60 s"));
  EXPECT_THAT(no->reason, HasSubstr("rests for another"));
  cluster_.view.time_ms = 1'000'000;
  EXPECT_FALSE(cluster_.MakeIt().moves.empty());
}

TEST_F(FailedBeforeTest, AShardThatRestsGoesNowhereElseEither) {
  for (const std::uint64_t node : {4, 5}) cluster_.Join(node);
  const PlannedMove first = cluster_.MakeIt().moves.at(0);
  cluster_.Fail(first, "no progress");
  cluster_.view.time_ms = 1;
  EXPECT_FALSE(MoveOf(cluster_.MakeIt(), first.start.shard));
  cluster_.view.dead_for_good[NodeId{1}] = true;
  cluster_.view.alive[NodeId{1}] = false;
  const Plan plan = cluster_.MakeIt();
  const PlannedMove* repair = MoveOf(plan, first.start.shard);
  ASSERT_TRUE(repair) << "its repair is planned all the same";
  EXPECT_EQ(repair->start.cause, MoveCause::kRepair);
}

// ---- what has to wait for a voter that is away ----

TEST(NotWholeTest, ADrainNamesTheVoterItWaitsFor) {
  PlannedCluster cluster(4);
  for (const std::uint64_t node : {2, 3}) cluster.Join(node);
  cluster.Settle();
  cluster.Join(4);
  ASSERT_EQ(cluster.Do(SetNodeState{NodeId{2}, NodeState::kDraining, ""}).code, Errc::kOk);
  cluster.Look().alive[NodeId{3}] = false;
  const Plan plan = cluster.MakeIt();
  EXPECT_TRUE(plan.moves.empty());
  for (std::uint32_t i = 0; i < 4; ++i) {
    const RejectedMove* no = Rejected(plan, "not_whole", ShardId{i});
    ASSERT_TRUE(no);
    EXPECT_EQ(no->from, NodeId{2});
    EXPECT_EQ(no->reason, "node 2 is being drained; its voter on node 3 does not answer");
  }
  EXPECT_TRUE(Rejected(plan, "not_whole", kPlacementShard));
  cluster.view.alive[NodeId{1}] = false;
  const Plan lost = cluster.MakeIt();
  EXPECT_TRUE(std::any_of(lost.rejected.begin(), lost.rejected.end(), [](const RejectedMove& no) {
    return no.rule == "no_quorum" && no.from == NodeId{2};
  })) << "and without a quorum nothing could be chosen at all";
}

class ZoneRejectsTest : public ::testing::Test {
 protected:
  // Two of three copies share zone a, and node 4 in zone c is new.
  ZoneRejectsTest() {
    cluster_.Do(RegisterNode{MakeNode(1, 1, "a")});
    cluster_.Join(2, 1, "a");
    cluster_.Join(3, 1, "b");
    cluster_.Settle();
  }
  PlannedCluster cluster_{2};
};

TEST_F(ZoneRejectsTest, WhereNoOtherZoneIsNothingIsToBeExplained) {
  EXPECT_TRUE(cluster_.MakeIt().rejected.empty());
}

TEST_F(ZoneRejectsTest, CopiesThatShareAZoneNameTheVoterTheyWaitFor) {
  cluster_.Join(4, 1, "c");
  cluster_.Look().alive[NodeId{3}] = false;
  const Plan plan = cluster_.MakeIt();
  EXPECT_TRUE(plan.moves.empty());
  const RejectedMove* no = Rejected(plan, "not_whole", ShardId{0});
  ASSERT_TRUE(no);
  EXPECT_EQ(no->to, NodeId{4});
  EXPECT_EQ(no->reason, "two copies in zone a; its voter on node 3 does not answer");
}

TEST_F(ZoneRejectsTest, CopiesThatShareAZoneSayWhatIsInTheWay) {
  cluster_.Do(ChangeLevel5Settings{90});
  cluster_.Join(4, 1, "c");
  cluster_.Look().disk_used_bytes[Incarnation{400}] = (std::uint64_t{1} << 40) * 9 / 10;
  const Plan plan = cluster_.MakeIt();
  const RejectedMove* no = Rejected(plan, "disk_full", ShardId{0});
  ASSERT_TRUE(no);
  EXPECT_EQ(no->reason,
            "two copies in zone a; disk 0 of node 4 would be 90 % full, the limit is 85 %");
}

TEST_F(ZoneRejectsTest, AfterARollbackTheyRest) {
  cluster_.Join(4, 1, "c");
  cluster_.Fail(*MoveOf(cluster_.MakeIt(), ShardId{0}), "no room");
  cluster_.view.time_ms = 1;
  const Plan plan = cluster_.MakeIt();
  EXPECT_FALSE(MoveOf(plan, ShardId{0}));
  const RejectedMove* no = Rejected(plan, "failed_before", ShardId{0});
  ASSERT_TRUE(no);
  EXPECT_THAT(no->reason,
              HasSubstr("two copies in zone a; its last move was rolled back (no room)"));
}

// ---- figures ----

TEST(WhyNotTest, NoTargetSaysWhatTheNearestDiskLacks) {
  PlannedCluster cluster(1);
  cluster.Join(2);
  const auto why = [&] {
    const Plan plan = cluster.MakeIt();
    const RejectedMove* no = Rejected(plan, "no_target", ShardId{0});
    return no ? no->reason : std::string();
  };
  cluster.Look().disk_used_bytes[Incarnation{200}] = (std::uint64_t{1} << 40) * 995 / 1000;
  EXPECT_THAT(why(), HasSubstr("disk 0 of node 2 would be 99.50 % full, the limit is 99.32 %"));
  cluster.view.disk_used_bytes.clear();
  cluster.view.alive[NodeId{2}] = false;
  EXPECT_THAT(why(), HasSubstr("node 2 does not report"));
  cluster.view.dead_for_good[NodeId{2}] = true;
  EXPECT_THAT(why(), HasSubstr("node 2 is dead"));
  cluster.view.dead_for_good.clear();
  cluster.view.alive[NodeId{2}] = true;
  cluster.view.maintained = {NodeId{2}};
  EXPECT_THAT(why(), HasSubstr("node 2 is under maintenance"));
  cluster.view.maintained.clear();
  cluster.Do(SetNodeState{NodeId{2}, NodeState::kDraining, ""});
  EXPECT_THAT(why(), HasSubstr("node 2 is being drained"));
}

TEST(WhyNotTest, ABalanceThatIsInTheWayOfAZoneSaysSo) {
  PlannedCluster cluster(8, 2);
  cluster.Do(RegisterNode{MakeNode(1, 1, "a")});
  cluster.Join(2, 1, "b");
  cluster.Settle();
  cluster.Join(3, 1, "b");
  cluster.Settle();
  cluster.Join(4, 1, "b");
  cluster.Settle();
  cluster.Join(5, 1, "b");
  cluster.Settle();
  const Plan plan = cluster.MakeIt();
  const auto no = std::find_if(plan.rejected.begin(), plan.rejected.end(),
                               [](const RejectedMove& move) { return move.rule == "zone"; });
  ASSERT_NE(no, plan.rejected.end());
  EXPECT_THAT(no->reason, HasSubstr("copies, node"));
  EXPECT_THAT(no->reason, HasSubstr("; zone b has a copy already"));
}

}  // namespace
}  // namespace decree::rebalance
