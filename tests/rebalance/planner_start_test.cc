#include <gmock/gmock.h>

#include "planner_fixture.h"

namespace decree::rebalance {
namespace {

using ::testing::HasSubstr;

std::vector<PlannedMove> StartNow(PlannedCluster& cluster) {
  return StartableNow(cluster.Look(), cluster.MakeIt()).start;
}

// The move of a plan that waits for that rule; none: a reason that no test looks for.
std::string WhyWaits(PlannedCluster& cluster, const std::string& rule) {
  for (const WaitingMove& waiting : StartableNow(cluster.Look(), cluster.MakeIt()).waiting) {
    if (waiting.rule == rule) return waiting.reason;
  }
  return "nothing waits for " + rule;
}

TEST(StartableTest, BigMovesAreLimitedADiskInAndOut) {
  PlannedCluster cluster(16);
  for (auto& [shard, load] : cluster.view.loads) load.bytes = 100 * kMiB;
  cluster.Join(2);
  cluster.Join(3);
  const auto start = StartNow(cluster);
  EXPECT_EQ(start.size(), 2u) << "the source disk of all rows is node 1's";
  for (const PlannedMove& move : start) cluster.Do(move.start);
  // The tiny placement group counts as a sixteenth; nothing bigger fits beside it.
  EXPECT_TRUE(StartNow(cluster).empty());
}

TEST(StartableTest, TinyShardsMoveManyAtATime) {
  PlannedCluster cluster(64);
  cluster.Join(2);
  cluster.Join(3);
  const auto start = StartNow(cluster);
  EXPECT_EQ(start.size(), 32u);
  std::set<ShardId> shards;
  for (const PlannedMove& move : start) EXPECT_TRUE(shards.insert(move.start.shard).second);
}

TEST(StartableTest, AMoveLargerThanTheLimitStartsOnAnIdleDisk) {
  PlannedCluster cluster(1);
  cluster.Do(ChangeSettings{.moves_per_disk = 1});
  cluster.view.loads[ShardId{0}].bytes = 5000 * kMiB;
  cluster.Join(2);
  Plan plan = cluster.MakeIt();
  std::reverse(plan.moves.begin(), plan.moves.end());
  EXPECT_EQ(StartableNow(cluster.Look(), plan).start.size(), 1u);
}

TEST(StartableTest, AnApprovedPlanRunsWhateverTheSettingsSayAndHoldsBackBalance) {
  PlannedCluster cluster(16);
  for (const std::uint64_t node : {2, 3}) cluster.Join(node);
  cluster.Settle();
  cluster.Join(4);
  const Plan plan = cluster.MakeIt();
  ASSERT_GT(plan.moves.size(), 3u);
  cluster.Do(ChangeSettings{.rebalance = false});
  cluster.Do(ApprovePlan{1, {plan.moves[1].start, plan.moves[0].start}});
  const auto start = StartableNow(cluster.Look(), plan).start;
  ASSERT_EQ(start.size(), 2u);
  EXPECT_EQ(start[0].start, plan.moves[1].start) << "in the order of the plan";
  EXPECT_EQ(start[0].from, plan.moves[1].from);
  cluster.Do(ChangeSettings{.rebalance = true});
  EXPECT_EQ(StartableNow(cluster.Look(), plan).start.size(), 2u);
  for (const PlannedMove& move : start) cluster.Do(move.start);
  EXPECT_GT(StartableNow(cluster.Look(), plan).start.size(), 0u);
}

TEST(StartableTest, RepairGoesBeforeAnApprovedPlan) {
  PlannedCluster cluster(4);
  for (const std::uint64_t node : {2, 3}) cluster.Join(node);
  cluster.Settle();
  cluster.Join(4);
  const Plan shown = cluster.MakeIt();
  ASSERT_FALSE(shown.moves.empty());
  const StartMove approved = shown.moves[0].start;
  cluster.Do(ApprovePlan{1, {approved}});
  cluster.view.alive[NodeId{2}] = false;
  cluster.view.dead_for_good[NodeId{2}] = true;
  const auto start = StartNow(cluster);
  ASSERT_FALSE(start.empty());
  for (const PlannedMove& move : start) EXPECT_NE(move.start, approved) << "its shard is repaired";
}

// `moves_per_disk` binds them, too; balance does not take their turn.
TEST(StartableTest, MovesOfAnOperatorHaveTheirTurnOneAfterTheOther) {
  PlannedCluster cluster(16);
  for (const std::uint64_t node : {2, 3}) cluster.Join(node);
  cluster.Settle();
  for (auto& [shard, load] : cluster.view.loads) load.bytes = 100 * kMiB;
  const NodeId four = cluster.Join(4);
  std::vector<MoveId> moves;
  for (std::uint32_t shard = 0; shard < 4; ++shard) {
    const ReplicaPlace& source = cluster.state.Shard(ShardId{shard})->entry.replicas[shard % 3];
    const auto started = cluster.Do(cluster.Intent(ShardId{shard}, source.replica, four));
    ASSERT_EQ(started.code, Errc::kOk) << started.detail;
    moves.push_back(MoveId{started.version});
  }
  const auto why = [&](int move) {
    const auto waits = WaitingTurns(cluster.Look())[moves[move]].waits;
    return waits ? Describe(*waits) : "";
  };
  EXPECT_EQ(why(0), "");
  EXPECT_EQ(why(1), "");
  EXPECT_EQ(why(2), "disk 0 of node 4 has 2 moves in of 2 at a time, this one counts as 1");
  EXPECT_NE(why(3), "");
  EXPECT_TRUE(StartNow(cluster).empty()) << "balance would go to node 4, too";
  cluster.To(moves[0], Stage::kAddLearner);
  EXPECT_NE(why(2), "") << "its rows are on their way";
  cluster.Do(CancelMove{moves[0], ""});
  cluster.To(moves[0], Stage::kRolledBack);
  EXPECT_EQ(why(2), "");
  EXPECT_NE(why(3), "");
}

TEST(StartableTest, SmallMovesDoNotKeepALargeOneOfAnOperatorWaiting) {
  PlannedCluster cluster(64);
  for (const std::uint64_t node : {2, 3}) cluster.Join(node);
  cluster.Settle();
  const NodeId four = cluster.Join(4);
  const std::vector<PlannedMove> small = StartNow(cluster);
  ASSERT_GT(small.size(), 20u);
  for (const PlannedMove& move : small) cluster.Do(move.start);
  ShardId large;
  while (cluster.state.Shard(large)->active_move) large = ShardId{large.value + 1};
  cluster.view.loads[large].bytes = 200 * kMiB;
  const ReplicaPlace& source = cluster.state.Shard(large)->entry.replicas.front();
  const auto asked = cluster.Do(cluster.Intent(large, source.replica, four));
  ASSERT_EQ(asked.code, Errc::kOk) << asked.detail;
  EXPECT_TRUE(WaitingTurns(cluster.Look())[MoveId{asked.version}].waits);
  const MoveRecord first = *cluster.state.ActiveMoves().front();
  cluster.Do(CancelMove{first.id, ""});
  cluster.To(first.id, Stage::kRolledBack);
  for (const PlannedMove& move : StartNow(cluster)) EXPECT_NE(move.start.to, four);
}

TEST(StartableTest, SettingsSwitchCausesOff) {
  PlannedCluster cluster(16);
  for (const std::uint64_t node : {2, 3}) cluster.Join(node);
  cluster.Settle();
  cluster.Join(4);
  cluster.Do(ChangeSettings{.rebalance = false});
  const Plan plan = cluster.MakeIt();
  EXPECT_FALSE(plan.moves.empty()) << "the plan shows what would be done";
  EXPECT_TRUE(StartableNow(cluster.Look(), plan).start.empty());
}

// ---- why a planned move does not start ----

TEST(WaitingTest, EveryMoveStartsOrWaits) {
  PlannedCluster cluster(16);
  for (auto& [shard, load] : cluster.view.loads) load.bytes = 100 * kMiB;
  cluster.Join(2);
  cluster.Join(3);
  const Plan plan = cluster.MakeIt();
  const Startable now = StartableNow(cluster.Look(), plan);
  EXPECT_EQ(now.start.size() + now.waiting.size(), plan.moves.size());
  EXPECT_THAT(WhyWaits(cluster, "in_flight_limit"),
              HasSubstr("has 1.06 moves in of 2 at a time, this one counts as 1"));
  EXPECT_THAT(WhyWaits(cluster, "behind_repair"), HasSubstr("comes first"));
  for (const PlannedMove& move : now.start) cluster.Do(move.start);
  EXPECT_THAT(WhyWaits(cluster, "in_flight_limit"), HasSubstr("node 1"));
}

TEST(WaitingTest, AShownPlanSaysWhatItsMovesWaitFor) {
  PlannedCluster cluster(16);
  cluster.Join(2);
  cluster.Do(ChangeSettings{.repair = false});
  const Plan plan = PlanToShow(cluster.Look(), 1000);
  ASSERT_EQ(plan.moves.size(), 17u);
  ASSERT_GE(plan.rejected.size(), 17u);
  for (std::size_t i = 0; i < 17; ++i) {
    const RejectedMove& no = plan.rejected[plan.rejected.size() - 17 + i];
    EXPECT_EQ(no.shard, plan.moves[i].start.shard);
    EXPECT_EQ(no.to, NodeId{2});
    EXPECT_EQ(no.rule, "switched_off");
    EXPECT_EQ(no.reason, "repair is switched off");
  }
}

TEST(WaitingTest, AShownPlanIsWholeOrSaysHowMuchFollows) {
  PlannedCluster cluster(16);
  cluster.Join(2);
  cluster.Look().loads[ShardId{15}].bytes = 7;
  const Plan whole = PlanToShow(cluster.Look(), 17);
  EXPECT_EQ(whole.moves.size(), 17u);
  EXPECT_EQ(whole.more, 0u);
  const Plan cut = PlanToShow(cluster.Look(), 15);
  EXPECT_EQ(cut.moves.size(), 15u);
  EXPECT_EQ(cut.more, 2u);
  EXPECT_EQ(cut.more_bytes, kMiB + 7);
  EXPECT_EQ(cut.spread_after, whole.spread_after);
}

// A shard that lacks a copy cannot be drained before it has it, and nobody brings it.
TEST(WaitingTest, ADrainBehindARepairThatIsSwitchedOffSaysSo) {
  PlannedCluster cluster(1);
  for (const std::uint64_t node : {2, 3}) cluster.Join(node);
  cluster.Settle();
  for (const std::uint64_t node : {4, 5}) cluster.Join(node);
  cluster.Do(ChangeSettings{.repair = false});
  cluster.view.alive[NodeId{3}] = false;
  cluster.view.dead_for_good[NodeId{3}] = true;
  ASSERT_EQ(cluster.Do(SetNodeState{NodeId{2}, NodeState::kDraining, ""}).code, Errc::kOk);
  EXPECT_TRUE(StartNow(cluster).empty());
  EXPECT_EQ(WhyWaits(cluster, "behind_repair"),
            "its shard's repair comes first, and that waits: repair is switched off");
}

class HeldBackTest : public ::testing::Test {
 protected:
  // Three of four shards lack a copy, and two nodes are empty.
  HeldBackTest() {
    for (const std::uint64_t node : {2, 3, 4}) cluster_.Join(node);
    cluster_.Settle();
    for (const std::uint64_t node : {5, 6}) cluster_.Join(node);
    cluster_.Look().dead_for_good[NodeId{4}] = true;
    cluster_.view.alive[NodeId{4}] = false;
  }
  bool Balances() {
    const auto start = StartNow(cluster_);
    return std::any_of(start.begin(), start.end(), [](const PlannedMove& move) {
      return move.start.cause == MoveCause::kBalance;
    });
  }
  void FailRepairs() {
    for (const PlannedMove& move : cluster_.MakeIt().moves) {
      if (move.start.cause == MoveCause::kRepair) cluster_.Fail(move, "no room");
    }
  }
  PlannedCluster cluster_{32};
};

TEST_F(HeldBackTest, BalanceWaitsForRepairsThatStartOrHaveNoRoomYet) {
  EXPECT_FALSE(Balances());
  EXPECT_THAT(WhyWaits(cluster_, "urgent_first"), HasSubstr("go before balance"));
  for (auto& [shard, load] : cluster_.view.loads) load.bytes = 100 * kMiB;
  for (const PlannedMove& move : StartNow(cluster_)) cluster_.Do(move.start);
  EXPECT_TRUE(StartNow(cluster_).empty()) << "the disks carry all they may";
  EXPECT_THAT(WhyWaits(cluster_, "urgent_first"), HasSubstr("go before balance"));
}

TEST_F(HeldBackTest, BalanceDoesNotWaitForARepairThatRests) {
  FailRepairs();
  cluster_.view.time_ms = 1;
  EXPECT_THAT(WhyWaits(cluster_, "resting"), HasSubstr("(no room), and it rests for another"));
  EXPECT_TRUE(Balances());
}

TEST_F(HeldBackTest, BalanceDoesNotWaitForWhatIsSwitchedOff) {
  cluster_.Do(ChangeSettings{.repair = false});
  EXPECT_TRUE(Balances());
}

TEST_F(HeldBackTest, WhatIsSwitchedOffOrApprovedIsNamed) {
  cluster_.Do(ChangeSettings{.rebalance = false});
  EXPECT_EQ(WhyWaits(cluster_, "switched_off"), "rebalance is switched off");
  cluster_.Do(ChangeSettings{.rebalance = true, .repair = false});
  const Plan plan = cluster_.MakeIt();
  cluster_.Do(ApprovePlan{1, {plan.moves.back().start}});
  EXPECT_THAT(WhyWaits(cluster_, "approved_first"), HasSubstr("approved plan"));
}

}  // namespace
}  // namespace decree::rebalance
