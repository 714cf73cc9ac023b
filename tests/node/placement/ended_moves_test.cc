#include "server/node/placement/ended_moves.h"

#include <gtest/gtest.h>

#include "tests/rebalance/placement_fixture.h"

namespace decree::node {
namespace {

using rebalance::Stage;

class EndedMovesTest : public ::testing::Test {
 protected:
  MoveId Start(std::uint32_t shard) {
    const auto start = cluster_.Intent(ShardId{shard}, ReplicaId{1}, to_);
    return MoveId{cluster_.Do(start).version};
  }
  void Look() { moves_.Look(cluster_.state); }

  rebalance::TestCluster cluster_;
  const NodeId to_ = cluster_.Join(2);
  EndedMoves moves_;
};

TEST_F(EndedMovesTest, CountsEachOnceByWhatItCameTo) {
  Look();
  const MoveId good = Start(0);
  const MoveId bad = Start(1);
  Look();
  cluster_.PassTime(7000);
  cluster_.Finish(good);
  cluster_.To(bad, Stage::kRolledBack, "no room");
  Look();
  Look();
  EXPECT_EQ(moves_.counts().done, 1u);
  EXPECT_EQ(moves_.counts().rolled_back, 1u);
  EXPECT_EQ(moves_.counts().durations.count(), 2u);
  EXPECT_EQ(moves_.counts().durations.CountUpTo(Duration(6s).count()), 0u);
  EXPECT_EQ(moves_.counts().pauses.count(), 0u) << "nobody said how long it was";
}

TEST_F(EndedMovesTest, CountsAMoveThatBeganAndEndedBetweenTwoLooks) {
  Look();
  const MoveId move = Start(0);
  cluster_.To(move, Stage::kAddLearner);
  rebalance::AdvanceMove advance;
  advance.move = move;
  advance.stage = Stage::kRolledBack;
  advance.switch_pause_ms = 12;
  cluster_.Do(advance);
  Look();
  EXPECT_EQ(moves_.counts().rolled_back, 1u);
  EXPECT_EQ(moves_.counts().pauses.count(), 1u);
}

TEST_F(EndedMovesTest, WhatEndedUnderAnotherLeaderIsForThatOneToCount) {
  cluster_.Finish(Start(0));
  Look();
  EXPECT_EQ(moves_.counts().done, 0u);
  const MoveId open = Start(1);
  moves_.Stop();
  cluster_.Finish(Start(2));
  Look();
  cluster_.Finish(open);
  Look();
  EXPECT_EQ(moves_.counts().done, 1u) << "it ended now";
}

}  // namespace
}  // namespace decree::node
