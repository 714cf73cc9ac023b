#include "rebalance/planner/failed_moves.h"

#include <gtest/gtest.h>

#include "placement_fixture.h"

namespace decree::rebalance {
namespace {

class FailedMovesTest : public ::testing::Test {
 protected:
  FailedMovesTest() {
    for (const std::uint64_t node : {2, 3}) cluster_.Join(node);
  }
  MoveId Fail(NodeId to, const std::string& why) {
    const MoveId move{cluster_.Do(cluster_.Intent(ShardId{0}, ReplicaId{}, to)).version};
    EXPECT_EQ(cluster_.Do(CancelMove{move, why}).code, Errc::kOk);
    EXPECT_EQ(cluster_.To(move, Stage::kRolledBack, why).code, Errc::kOk);
    return move;
  }
  FailedMoves Failed() { return FailedMovesOf(cluster_.state)[ShardId{0}]; }

  TestCluster cluster_;
};

TEST_F(FailedMovesTest, ThoseSinceTheLastSuccessCount) {
  EXPECT_TRUE(FailedMovesOf(cluster_.state).empty());
  Fail(NodeId{2}, "its disk is full");
  const MoveId last = Fail(NodeId{3}, "no progress");
  EXPECT_EQ(Failed().count, 2u);
  EXPECT_EQ(Failed().targets, (std::set<Incarnation>{Incarnation{200}, Incarnation{300}}));
  EXPECT_EQ(Failed().error, "no progress");
  EXPECT_EQ(Failed().last_ms, cluster_.state.Move(last)->finished_ms);
  EXPECT_EQ(Failed().longest_ms, 2u) << "a decree a millisecond: cancel, rolled back";
  // One to another node is still in flight, and says nothing yet.
  const MoveId next{cluster_.Do(cluster_.Intent(ShardId{0}, ReplicaId{}, NodeId{2})).version};
  EXPECT_EQ(Failed().count, 2u);
  consensus::Config config = cluster_.ConfigOf(ShardId{0});
  config.learners.push_back({cluster_.state.Move(next)->target.replica, NodeId{2}});
  for (const Stage stage :
       {Stage::kAddLearner, Stage::kSnapshot, Stage::kCatchUp, Stage::kVerify}) {
    cluster_.To(next, stage);
  }
  cluster_.To(next, Stage::kPublish, "", config);
  cluster_.To(next, Stage::kDone);
  EXPECT_TRUE(FailedMovesOf(cluster_.state).empty());
}

TEST_F(FailedMovesTest, TheRestDoublesUpTo64Seconds) {
  FailedMoves failed{1, {}, 5'000, 0, ""};
  const auto rest = [&](MoveCause next) { return RestsUntil(failed, next) - 5'000; };
  EXPECT_EQ(rest(MoveCause::kRepair), 1'000u);
  failed.count = 3;
  EXPECT_EQ(rest(MoveCause::kDrain), 4'000u);
  failed.count = 100;
  EXPECT_EQ(rest(MoveCause::kBalance), 64'000u);
  EXPECT_EQ(RestsUntil({}, MoveCause::kBalance), 0u);
}

// A shard that is written faster than it can be caught up would be tried again every 64 s, each
// time for nothing and at the cost of all its rows.
TEST_F(FailedMovesTest, BalanceRestsTenTimesAsLongAsItTried) {
  FailedMoves failed{1, {}, 5'000, 20'000, ""};
  EXPECT_EQ(RestsUntil(failed, MoveCause::kBalance), 205'000u);
  failed.longest_ms = 90'000;
  EXPECT_EQ(RestsUntil(failed, MoveCause::kBalance), 605'000u) << "ten minutes at most";
  EXPECT_EQ(RestsUntil(failed, MoveCause::kRepair), 6'000u) << "repair cannot wait";
}

TEST_F(FailedMovesTest, TheLongestRestGrowsWithTheShard) {
  const FailedMoves failed{1, {}, 0, 1'800'000, ""};
  EXPECT_EQ(RestsUntil(failed, MoveCause::kBalance, std::uint64_t{50} << 30), 18'000'000U);
  EXPECT_EQ(RestsUntil(failed, MoveCause::kBalance, std::uint64_t{2} << 30), 1'200'000U);
  EXPECT_EQ(RestsUntil(failed, MoveCause::kRepair, std::uint64_t{50} << 30), 1'000U);
}

}  // namespace
}  // namespace decree::rebalance
