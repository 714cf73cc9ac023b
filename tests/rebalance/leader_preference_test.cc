// Leaders go to `leader_zones`, or else away from nodes that are far from a quorum.
#include "rebalance/planner/leader_preference.h"

#include <gmock/gmock.h>

#include "planner_fixture.h"

namespace decree::rebalance {
namespace {

class LeaderPreferenceTest : public testing::Test {
 protected:
  LeaderPreferenceTest() {
    cluster_.Join(2, 1, "b");
    cluster_.Join(3, 1, "c");
    cluster_.Settle();
    SetDistance(1ms);
    HandOverAll();
  }
  // Of node 3 from the others, which are close to each other.
  void SetDistance(Duration round_trip) {
    for (const auto& [a, first] : cluster_.state.nodes()) {
      for (const auto& [b, second] : cluster_.state.nodes()) {
        cluster_.view.round_trips[{a, b}] = a == NodeId{3} || b == NodeId{3} ? round_trip : 1ms;
      }
    }
  }
  std::size_t HandOverAll() {
    const Plan plan = cluster_.MakeIt();
    for (const PlannedTransfer& transfer : plan.transfers) cluster_.HandOver(transfer);
    return plan.transfers.size();
  }
  std::vector<int> Led() const {
    std::vector<int> led(cluster_.state.nodes().size());
    for (const auto& [shard, load] : cluster_.view.loads) ++led.at(load.leader.value - 1);
    return led;
  }

  PlannedCluster cluster_{16};
};

TEST_F(LeaderPreferenceTest, ADistantNodeLeadsNothingUntilItIsNearAgain) {
  ASSERT_GT(Led()[2], 0);
  SetDistance(120ms);
  EXPECT_EQ(cluster_.MakeIt().transfers.at(0).reason,
            "node 3 is 120 ms from a quorum, another voter 1 ms");
  HandOverAll();
  EXPECT_THAT(Led(), testing::ElementsAre(8, 8, 0));
  EXPECT_EQ(HandOverAll(), 0U);
  SetDistance(1ms);
  HandOverAll();
  EXPECT_GT(Led()[2], 0);
}

TEST_F(LeaderPreferenceTest, ARoundTripThatVariesAroundTheLimitMovesLeadersOnce) {
  SetDistance(20ms);
  EXPECT_EQ(HandOverAll(), 0U);
  SetDistance(25ms);
  EXPECT_GT(HandOverAll(), 0U);
  for (const Duration round_trip : {20ms, 25ms, 13ms, 30ms}) {
    SetDistance(round_trip);
    EXPECT_EQ(HandOverAll(), 0U);
  }
}

TEST_F(LeaderPreferenceTest, ADistantNodeGetsNoLeadersWhileANearOneRestarts) {
  SetDistance(120ms);
  HandOverAll();
  cluster_.view.alive[NodeId{2}] = false;
  for (auto& [shard, load] : cluster_.view.loads) load.leader = NodeId{1};
  EXPECT_EQ(HandOverAll(), 0U);
}

TEST_F(LeaderPreferenceTest, NoReplicaFollowsTheLoadToADistantNode) {
  for (std::uint64_t node = 4; node <= 5; ++node) cluster_.Join(node);
  cluster_.Settle();
  cluster_.Elect();
  SetDistance(120ms);
  for (auto& [shard, load] : cluster_.view.loads) load.ops_per_s = 1'000;
  for (int round = 0; round < 3; ++round) HandOverAll();
  EXPECT_EQ(Led()[2], 0);
  for (const PlannedMove& move : cluster_.MakeIt().moves) {
    const bool for_load = move.start.reason.find("operations/s") != std::string::npos;
    EXPECT_FALSE(for_load && move.start.to == NodeId{3}) << move.start.reason;
  }
}

TEST_F(LeaderPreferenceTest, LeaderZonesOverrideDistanceButNotAnOperator) {
  SetDistance(120ms);
  cluster_.view.loads[ShardId{0}].leader = NodeId{1};
  cluster_.view.placed_leaders.insert(ShardId{0});
  cluster_.Do(ChangeLevel3Settings{.others = {}, .leader_zones = {{"c"}}});
  HandOverAll();
  EXPECT_THAT(Led(), testing::ElementsAre(1, 0, 15));
  EXPECT_EQ(HandOverAll(), 0U);
}

TEST_F(LeaderPreferenceTest, OthersShareTheLeadersWhileTheLeaderZoneIsDown) {
  cluster_.Do(ChangeLevel3Settings{.others = {}, .leader_zones = {{"c"}}});
  cluster_.view.alive[NodeId{3}] = false;
  for (auto& [shard, load] : cluster_.view.loads) load.leader = NodeId{1};
  HandOverAll();
  EXPECT_GE(Led()[1], 7);
}

}  // namespace
}  // namespace decree::rebalance
