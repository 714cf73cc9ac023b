// Splits in the placement state, the driver's decisions and the planner.
#include "rebalance/planner/split_planner.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "rebalance/move/move.h"
#include "rebalance/placement/display_text.h"
#include "tests/rebalance/planner_fixture.h"

namespace decree::rebalance {
namespace {

// One node with two shards, at format level 3.
class SplitTest : public testing::Test, protected PlannedCluster {
 protected:
  SplitTest() : PlannedCluster(2, 1) {
    Do(RaiseFormatLevel{.level = kOldestLevel, .members = {NodeId{1}}});
    view.workers = 1;
  }

  CommandResult Start(std::uint32_t shard) {
    return Do(StartSplit{{shard}, state.Shard({shard})->entry.epoch});
  }

  void Split(std::uint32_t shard) {
    const MoveRecord move = *state.Move({Start(shard).version});
    for (const Stage stage : {Stage::kAddLearner, Stage::kSnapshot, Stage::kCatchUp, Stage::kVerify,
                              Stage::kSeal, Stage::kActivate}) {
      Do(AdvanceMove{.move = move.id, .stage = stage, .bytes_total = view.loads[{shard}].bytes});
    }
    consensus::Config parent = ConfigOf({shard});
    parent.epoch = parent.epoch.Next();
    consensus::Config child = parent;
    child.voters = {{move.split->twins.front().replica, NodeId{1}}};
    Do(AdvanceMove{.move = move.id, .stage = Stage::kPublish, .members = parent, .child = {child}});
    EXPECT_EQ(To(move.id, Stage::kDone).code, Errc::kOk);
  }

  void TurnOn() { Do(ChangeLevel3Settings{.split = {{.automatic = true, .bytes = 2 << 20}}}); }

  // What the planner says once the present view has lasted that long.
  std::string AdviceAfter(Duration time) {
    SplitPlanner planner;
    planner.Observe(Look());
    ClusterView later = Look();
    later.time_ms += static_cast<WallMs>(time / 1ms);
    const SplitAdvice advice = planner.Advise(later);
    if (!advice.start.empty()) return "split " + ToString(advice.start.front().shard);
    if (advice.pending.empty()) return "";
    const PendingSplit& next = advice.pending.front();
    return next.starts_in_s ? "in " + std::to_string(*next.starts_in_s) + " s" : next.rule;
  }
};

TEST_F(SplitTest, PublishesBothHalvesAndKeepsThemInItsRows) {
  Split(1);
  Split(3);
  EXPECT_EQ(state.Map().Ids(), (std::vector<ShardId>{{0}, {1}, {3}, {7}}));
  EXPECT_EQ(state.Map().shards.size(), 2U);
  EXPECT_EQ(state.Shard({2}), nullptr);
  const auto loaded = PlacementState::FromRows({rows.begin(), rows.end()});
  ASSERT_TRUE(loaded);
  EXPECT_EQ(loaded->ranges(), state.ranges());
  EXPECT_EQ(Encode(loaded->Map()), Encode(state.Map()));
}

TEST_F(SplitTest, TakesTheShardsOneMove) {
  EXPECT_EQ(Do(StartSplit{{0}, Epoch{9}}).code, Errc::kConflict);
  EXPECT_EQ(Do(StartSplit{kPlacementShard, Epoch{1}}).code, Errc::kImpossible);
  EXPECT_EQ(Start(0).code, Errc::kOk);
  EXPECT_EQ(Start(0).code, Errc::kConflict);
}

TEST_F(SplitTest, IsRefusedBelowLevel3AndAtTheSmallestRange) {
  EXPECT_EQ(TestCluster(2, 1).Do(StartSplit{{0}, Epoch{1}}).code, Errc::kImpossible);
  while (state.ranges().DepthOf({0}) < kMaxDepth && !HasFailure()) Split(0);
  EXPECT_EQ(Start(0).code, Errc::kImpossible);
}

TEST_F(SplitTest, NoReplicaIdIsUsedTwiceUnderOneRoot) {
  const auto twin_of = [this](const CommandResult& started) {
    return state.Move({started.version})->split->twins.front().replica.value;
  };
  const CommandResult first = Start(0);
  To({first.version}, Stage::kRolledBack);
  Split(0);
  EXPECT_EQ(twin_of(first), 2U);
  EXPECT_EQ(state.Shard({2})->entry.replicas.front().replica, ReplicaId{3});
  EXPECT_EQ(twin_of(Start(0)), 4U);
  EXPECT_EQ(twin_of(Start(2)), 5U);
}

TEST_F(SplitTest, ARollbackDestroysTwinsOnlyOnceTheyAreRemoved) {
  MoveRecord move = *state.Move({Start(0).version});
  move.stage = Stage::kSeal;
  move.cancelled = true;
  MoveView seen;
  seen.leader = seen.others[{1}] = {.exists = true, .leader = true, .config = ConfigOf({0})};
  seen.twins[{2}].exists = true;
  EXPECT_EQ(NextAction(move, seen).kind, ActionKind::kRemoveLearner);
  seen.others[{1}].config.ended_move = move.id;
  seen.others[{1}].chosen = Slot{5};
  EXPECT_EQ(NextAction(move, seen).kind, ActionKind::kDestroyTarget);
  *seen.others[{1}].range = move.split->range.Lower();
  seen.others[{1}].config.epoch = move.epoch.Next();
  EXPECT_EQ(NextAction(move, seen).advance.stage, Stage::kActivate) << "the Split won the race";
}

TEST_F(SplitTest, ASplitThatTheMapHasForgottenIsNotRepeated) {
  const MoveRecord move = *state.Move({Start(0).version});
  MoveView seen;
  seen.others[{1}] = {.exists = true, .config = ConfigOf({0})};
  *seen.others[{1}].range = move.split->range.Lower();
  EXPECT_EQ(NextAction(move, seen).kind, ActionKind::kCancel);
}

TEST_F(SplitTest, ASplitThatARecoveryEndsSaysThatItMayHaveHappened) {
  const MoveId split{Start(0).version};
  ShardEntry recovered = state.Shard({0})->entry;
  recovered.epoch = Epoch{5};
  ASSERT_EQ(Do(FollowLog{{0}, recovered}).code, Errc::kOk);
  EXPECT_EQ(state.Move(split)->stage, Stage::kRolledBack);
  EXPECT_EQ(DisplayText(state.Move(split)->error),
            "interrupted by unsafe recovery of the shard; it has split if any survivor knew of the "
            "Split");
}

TEST_F(SplitTest, NothingSplitsUnlessAskedFor) {
  view.loads[{1}].bytes = std::uint64_t{1} << 36;
  EXPECT_EQ(AdviceAfter(60min), "");
  TurnOn();
  EXPECT_EQ(AdviceAfter(59s), "in 1 s");
  EXPECT_EQ(AdviceAfter(1min), "split 1");
}

TEST_F(SplitTest, SplitsForLoadUnlessOneTagHasIt) {
  TurnOn();
  view.loads[{0}].ops_per_s = 20'000;
  EXPECT_EQ(AdviceAfter(4min), "in 60 s");
  EXPECT_EQ(AdviceAfter(5min), "split 0");
  view.loads[{0}].hot_tag = true;
  EXPECT_EQ(AdviceAfter(5min), "hot_tag");
}

TEST_F(SplitTest, SplitsForIdleDisks) {
  TurnOn();
  EXPECT_EQ(AdviceAfter(60min), "");
  Do(JoinAtLevel{{MakeNode(2)}, kOldestLevel});
  EXPECT_EQ(AdviceAfter(60min), "small_and_idle");
  view.loads[{1}].ops_per_s = 100;
  EXPECT_EQ(AdviceAfter(10s), "split 0");
  view.loads[{1}] = {.bytes = 15 << 20};
  EXPECT_EQ(AdviceAfter(3s), "in 7 s");
  EXPECT_EQ(SplitPlanner().Advise(Look()).shrinking.size(), 2U);
  EXPECT_EQ(AdviceAfter(10s), "split 0");
}

TEST_F(SplitTest, GoesOnToAPowerOfTwoButDoesNotBeginForThat) {
  TurnOn();
  for (const std::uint32_t node : {2U, 3U}) Do(JoinAtLevel{{MakeNode(node)}, kOldestLevel});
  view.loads[{0}].ops_per_s = 100;
  SplitPlanner planner;
  planner.Observe(Look());
  view.time_ms += 3'600'000;
  for (std::size_t shards = 2; shards < 16; ++shards) {
    EXPECT_EQ(AdviceAfter(1min).empty(), shards >= 12);
    Split(planner.Advise(Look()).start.at(0).shard.value);
  }
  EXPECT_TRUE(planner.Advise(Look()).pending.empty());
}

TEST_F(SplitTest, NeedsSpaceForCopiesOfTheStoredAnswers) {
  view.disk_used_bytes[Incarnation{100}] = 0;
  view.loads[{0}].answer_bytes = state.Node({1})->disks.front().capacity_bytes / 4;
  EXPECT_FALSE(FindSplitObstacle(Look(), {0}));
  view.loads[{0}].uncompacted_splits = 2;
  EXPECT_TRUE(FindSplitObstacle(Look(), {0}));
}

TEST_F(SplitTest, SaysThatDisksStayEmptyWhileSplittingIsOff) {
  Do(JoinAtLevel{{MakeNode(2)}, kOldestLevel});
  EXPECT_EQ(AdviceAfter(0s), "");
  Do(JoinAtLevel{{MakeNode(3)}, kOldestLevel});
  EXPECT_EQ(AdviceAfter(0s), "split_off");
}

TEST_F(SplitTest, AFurtherSplitWaitsOnlyForALongBacklog) {
  TurnOn();
  Do(JoinAtLevel{{MakeNode(2)}, kOldestLevel});
  view.loads[{0}] = view.loads[{1}] = {.ops_per_s = 100, .sweeping = true, .uncompacted_splits = 2};
  EXPECT_EQ(AdviceAfter(10s), "split 0");
  view.loads[{0}].uncompacted_splits = view.loads[{1}].uncompacted_splits = 3;
  EXPECT_EQ(AdviceAfter(10s), "compacting");
  EXPECT_TRUE(SplitPlanner().Advise(Look()).shrinking.empty());
}

TEST_F(SplitTest, ANewLeaderContinuesTheWaitOnceItSeesTheLoad) {
  TurnOn();
  Do(SetSplitWaits{{{{{0}, SplitCause::kLoad}, 1000}, {{{1}, SplitCause::kLoad}, 1000}}});
  state = PlacementState::FromRows({rows.begin(), rows.end()}).value();
  SplitPlanner planner;
  view.time_ms = 301'000;
  planner.Observe(Look());
  EXPECT_TRUE(planner.Advise(Look()).start.empty());
  view.loads[{0}].ops_per_s = 20'000;
  planner.Observe(Look());
  EXPECT_EQ(planner.Advise(Look()).start.size(), 1U);
  view.time_ms += 60'000;
  planner.Observe(Look());
  EXPECT_EQ(planner.waits().size(), 1U) << "the load of shard 1 has passed";
}

TEST_F(SplitTest, SaysWhyItDoesNotSplit) {
  TurnOn();
  view.loads[{0}].bytes = 4 << 20;
  view.disk_used_bytes[Incarnation{100}] = std::uint64_t{1} << 40;
  EXPECT_EQ(AdviceAfter(1min), "disk_full");
  view.alive[{1}] = false;
  EXPECT_EQ(AdviceAfter(1min), "unhealthy");
}

TEST_F(SplitTest, AShardThatStayedWholeMustDoubleFirst) {
  TurnOn();
  view.loads[{0}].bytes = 4 << 20;
  Split(0);
  EXPECT_EQ(AdviceAfter(1min), "resting");
  view.time_ms = 3'600'000;
  EXPECT_EQ(AdviceAfter(1min), "lopsided");
  view.loads[{0}].bytes = 8 << 20;
  EXPECT_EQ(AdviceAfter(1min), "split 0");
}

}  // namespace
}  // namespace decree::rebalance
