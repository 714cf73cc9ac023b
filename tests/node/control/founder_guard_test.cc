#include "server/node/control/startup/founder_guard.h"

#include <gtest/gtest.h>

#include "tests/node/node_world.h"

namespace decree::node {
namespace {

class FounderGuardTest : public ::testing::Test {
 protected:
  bool Starts() {
    first_.Restart();
    return world_.RunUntilReady(5s);
  }
  bool SurvivesClaim() {
    first_.core().OnClaimed(ClusterId{2});  // a founder's id is odd
    world_.clock().RunFor(1s);
    return first_.core().ready();
  }
  NodeWorld world_;
  WorldNode& first_ = world_.Add("n:1");
};

TEST_F(FounderGuardTest, AClaimStopsANewFounderUntilItsClusterIsConfirmed) {
  ASSERT_TRUE(Starts());
  ASSERT_EQ(world_.Put(first_, "k", "v").code, Errc::kOk);
  EXPECT_FALSE(SurvivesClaim());
  ASSERT_FALSE(Starts());
  EXPECT_EQ(first_.started.value_or(Errc::kIo).error(), Errc::kWrongCluster);
  first_.config.bootstrap_expect = 3;
  first_.config.join = {"n:2"};
  EXPECT_FALSE(Starts());
  first_.config.bootstrap_expect = 1;
  first_.config.join = {};
  EXPECT_TRUE(Starts());
  first_.config.bootstrap_expect = 0;
  ASSERT_TRUE(Starts());
  EXPECT_TRUE(SurvivesClaim());
  EXPECT_EQ(world_.Get(first_, "k").read.value, "v");
}

TEST_F(FounderGuardTest, ADeliberateClusterIgnoresClaims) {
  first_.config.bootstrap_expect = 1;
  ASSERT_TRUE(Starts());
  EXPECT_TRUE(SurvivesClaim());
}

TEST_F(FounderGuardTest, AnOlderClusterIgnoresClaims) {
  ASSERT_TRUE(Starts());
  world_.clock().RunFor(601s);
  EXPECT_TRUE(SurvivesClaim());
}

TEST_F(FounderGuardTest, AClusterOfTwoIgnoresClaims) {
  ASSERT_TRUE(Starts());
  WorldNode& second = world_.Add("n:2");
  second.config.join = {"n:1"};
  second.Start();
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_TRUE(SurvivesClaim());
}

class LostFirstNodeTest : public ::testing::Test {
 protected:
  // Node 2 takes over all replicas.
  LostFirstNodeTest() {
    Apply(rebalance::Bootstrap{ClusterId{7}, 1, 1, {.rpc = "n:1", .disks = {{Incarnation{1}}}}});
    Apply(rebalance::RegisterNode{{.rpc = "n:2", .disks = {{Incarnation{2}}}}});
    for (const ShardId shard : {ShardId{0}, kPlacementShard}) {
      Apply(rebalance::FollowLog{shard, {Epoch{9}, {{ReplicaId{9}, NodeId{2}, Incarnation{2}}}}});
    }
  }
  void Apply(const rebalance::PlacementChange& change) {
    slot_ = slot_.Next();
    EXPECT_EQ(state_.Apply(slot_, 1, {NodeId{2}, change}).code, Errc::kOk);
  }
  void Set(rebalance::NodeState next) { Apply(rebalance::SetNodeState{NodeId{1}, next, {}}); }
  bool ClaimedOnDay(WallMs day) { return FindLostFirstNode(state_, day * 86'400'000) != nullptr; }

  Slot slot_;
  rebalance::PlacementState state_;
};

TEST_F(LostFirstNodeTest, ItsAddressIsClaimedForThirtyDaysOrUntilAMemberHasIt) {
  Set(rebalance::NodeState::kDead);
  EXPECT_FALSE(ClaimedOnDay(1)) << "the links to a member claim it";
  Set(rebalance::NodeState::kRemoved);
  EXPECT_TRUE(ClaimedOnDay(29));
  EXPECT_FALSE(ClaimedOnDay(31));
  Apply(rebalance::RegisterNode{{.rpc = "n:1", .disks = {{Incarnation{3}}}}});
  EXPECT_FALSE(ClaimedOnDay(1));
}

TEST_F(LostFirstNodeTest, TheAddressOfANodeThatWasRemovedAliveIsFree) {
  Set(rebalance::NodeState::kRemoved);
  EXPECT_FALSE(ClaimedOnDay(1));
}

}  // namespace
}  // namespace decree::node
