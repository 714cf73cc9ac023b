#include "rebalance/move/catch_up_controller.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>

namespace decree::rebalance {
namespace {

// A model of one move in steps of a second. Sizes are in MiB, and a slot holds one.
class CatchUpControllerTest : public testing::Test {
 protected:
  CatchUpControllerTest() {
    move_.stage = Stage::kSnapshot;
    move_.cause = MoveCause::kRepair;
  }

  void Step() {
    const std::uint64_t limit = controller_.write_limit() >> 20;
    const std::uint64_t writes = limit == 0 ? write_rate_ : std::min(write_rate_, limit);
    slowest_writes_ = std::min(slowest_writes_, writes);
    written_ += writes;
    if (copied_ == kShard) replayed_ = std::min(written_, replayed_ + replay_rate_);
    copied_ = std::min(kShard, copied_ + copy_rate_);
    most_retained_ = std::max(most_retained_, written_ - replayed_);

    ReplicaStatus leader;
    leader.chosen = leader.applied = Slot{written_};
    leader.log = {written_ << 20, (written_ - replayed_) << 20, kBudget << 20};
    leader.config.voters = {{ReplicaId{1}, NodeId{1}}, {ReplicaId{2}, NodeId{2}}};
    ReplicaStatus target;
    target.exists = true;
    target.has_snapshot = copied_ == kShard;
    target.durable_chosen = Slot{replayed_};
    target.snapshot_bytes_total = kShard << 20;
    target.snapshot_bytes_done = copied_ << 20;
    target.log = LogStatus{.applied_bytes = replayed_ << 20};
    MoveView view;
    view.source = view.leader = leader;
    view.leader_member = consensus::Member{ReplicaId{1}, NodeId{1}};
    view.target = target;
    view.zones = zones_;
    view.catch_up_gap = controller_.max_gap();
    now_ = now_ + 1s;
    controller_.Observe(move_, view, now_);
  }
  void Run(int seconds) {
    for (int i = 0; i < seconds; ++i) Step();
  }
  bool CatchesUp() {
    for (int i = 0; i < 1'000 && controller_.failure().empty(); ++i) {
      Step();
      if (replayed_ == written_) return most_retained_ <= kBudget;
    }
    return false;
  }

  static constexpr std::uint64_t kShard = 2'000;
  static constexpr std::uint64_t kBudget = 4'000;
  std::uint64_t copy_rate_ = 20;
  std::uint64_t replay_rate_ = 200;
  std::uint64_t write_rate_ = 100;

  std::uint64_t copied_ = 0;
  std::uint64_t written_ = 0;
  std::uint64_t replayed_ = 0;
  std::uint64_t most_retained_ = 0;
  std::uint64_t slowest_writes_ = UINT64_MAX;
  Instant now_;
  MoveRecord move_;
  NodeZones zones_;
  CatchUpController controller_{1 << 20};
};

TEST_F(CatchUpControllerTest, WritersAtHalfOfTheCopyRateAreLeftAlone) {
  write_rate_ = 10;
  EXPECT_TRUE(CatchesUp());
  EXPECT_EQ(slowest_writes_, 10u);
  EXPECT_FALSE(controller_.boosted());
  EXPECT_EQ(controller_.Warning(), "");
  EXPECT_EQ(controller_.max_gap(), 16u) << "the slots are large";
}

TEST_F(CatchUpControllerTest, ALosingCopyIsBoostedBeforeWritersAreSlowed) {
  Run(3);
  EXPECT_TRUE(controller_.boosted());
  EXPECT_EQ(controller_.write_limit(), 0u);
  Run(20);
  EXPECT_NE(controller_.Warning().find("because the copy runs at 20.0 MiB/s"), std::string::npos);
  EXPECT_TRUE(CatchesUp());
  EXPECT_GE(slowest_writes_, copy_rate_);
}

TEST_F(CatchUpControllerTest, WritersThatPauseLateInTheCopyKeepTheirLimit) {
  Run(80);
  write_rate_ = 0;
  Run(6);
  write_rate_ = 1'000;
  EXPECT_TRUE(CatchesUp());
}

TEST_F(CatchUpControllerTest, WritersAreSlowedBelowTheSpeedOfASlowTarget) {
  copy_rate_ = 500;
  replay_rate_ = 40;
  Run(6);
  EXPECT_FALSE(controller_.gaining());
  Run(10);
  EXPECT_TRUE(controller_.gaining());
  EXPECT_TRUE(CatchesUp());
  EXPECT_EQ(slowest_writes_, 30u);
}

TEST_F(CatchUpControllerTest, ATargetCanGainWithoutALimit) {
  copy_rate_ = 100;
  write_rate_ = 20;
  replay_rate_ = 40;
  Run(24);
  EXPECT_EQ(controller_.write_limit(), 0u);
  EXPECT_TRUE(controller_.gaining());
}

TEST_F(CatchUpControllerTest, ATargetThatLosesMoreThanItWinsIsNotGaining) {
  copy_rate_ = 500;
  replay_rate_ = 40;
  Run(16);
  replay_rate_ = 0;
  Run(4);
  replay_rate_ = 40;
  for (int i = 0; i < 3; ++i) {
    Step();
    EXPECT_FALSE(controller_.gaining());
  }
  EXPECT_TRUE(CatchesUp());
}

TEST_F(CatchUpControllerTest, ARepeatedCopyNeedNotWinBackWhatTheFirstOneLost) {
  copy_rate_ = 500;
  replay_rate_ = 40;
  Run(16);
  replay_rate_ = 0;
  Run(30);
  replay_rate_ = 40;
  Step();
  copied_ = 0;
  write_rate_ = 20;
  Run(6);
  ASSERT_EQ(controller_.copies(), 2u);
  EXPECT_TRUE(controller_.gaining());
}

TEST_F(CatchUpControllerTest, ABalancingMoveGivesUpInstead) {
  move_.cause = MoveCause::kBalance;
  EXPECT_FALSE(CatchesUp());
  EXPECT_TRUE(controller_.failure().starts_with("the shard is written at 100.0 MiB/s, but"));
  EXPECT_EQ(slowest_writes_, 100u);
}

TEST_F(CatchUpControllerTest, AMoveOutOfASharedZoneDoesNotGiveUp) {
  move_.cause = MoveCause::kBalance;
  move_.source.replica = ReplicaId{1};
  move_.source.node = NodeId{1};
  move_.target.node = NodeId{3};
  zones_ = {{NodeId{1}, "a"}, {NodeId{2}, "a"}, {NodeId{3}, "b"}};
  EXPECT_TRUE(CatchesUp());
}

TEST_F(CatchUpControllerTest, ACopyThatFollowsALostLogStartsWithALimit) {
  write_rate_ = 1;
  ASSERT_TRUE(CatchesUp());
  copied_ = 0;
  Step();
  EXPECT_EQ(controller_.write_limit() >> 20, 29u) << "3,000 MiB in 99 + 4 s";
  Run(4);
  EXPECT_EQ(controller_.write_limit(), 0u) << "these writers need none";
}

TEST_F(CatchUpControllerTest, APauseOrAStuckTargetLiftsTheLimit) {
  Run(20);
  ASSERT_NE(controller_.write_limit(), 0u);
  move_.paused = true;
  Step();
  EXPECT_EQ(controller_.write_limit(), 0u);
  move_.paused = false;
  Run(6);
  ASSERT_NE(controller_.write_limit(), 0u);
  copy_rate_ = 0;
  Run(10);
  EXPECT_EQ(controller_.write_limit(), 0u);
}

TEST_F(CatchUpControllerTest, ARepeatedCopyIsNamedWithItsCause) {
  move_.cause = MoveCause::kBalance;
  write_rate_ = 1;
  Run(10);
  copied_ = 0;
  Run(100);
  EXPECT_EQ(controller_.Warning(), "copy 2 was needed because the previous copy was interrupted");
  EXPECT_EQ(controller_.failure(), "");
  copied_ = 0;
  Step();
  EXPECT_TRUE(controller_.failure().starts_with("copy 3 was needed because no replica"));
}

}  // namespace
}  // namespace decree::rebalance
