#include "rebalance/placement/pending_repairs.h"

#include <gmock/gmock.h>

#include "planner_fixture.h"

namespace decree::rebalance {
namespace {

class PendingRepairsTest : public testing::Test {
 protected:
  PendingRepairsTest() {
    cluster_.Join(2, 2);
    cluster_.Join(3);
    cluster_.Settle();
  }
  PendingRepair Only(WallMs now) const {
    const std::vector<PendingRepair> repairs = FindPendingRepairs(cluster_.state, now);
    EXPECT_EQ(repairs.size(), 1U);
    return repairs.empty() ? PendingRepair{} : repairs.front();
  }

  PlannedCluster cluster_;
};

TEST_F(PendingRepairsTest, ADeadNodeSaysWhenItsReplicasAreReplacedOrWhyTheyAreNot) {
  EXPECT_THAT(FindPendingRepairs(cluster_.state, 0), testing::IsEmpty());
  cluster_.Do(SetNodeState{NodeId{3}, NodeState::kDead, ""});
  const WallMs died = cluster_.state.Node(NodeId{3})->dead_since_ms;
  EXPECT_EQ(Only(died).starts_in_s, std::nullopt);
  EXPECT_THAT(Only(died).reason, testing::HasSubstr("add a node"));
  cluster_.Join(4);
  EXPECT_EQ(Only(died + 100'000).reason, "node 3 is dead; repair starts in 200 s");
  EXPECT_EQ(Only(died + 300'000).starts_in_s, 0U);
  cluster_.Do(ChangeSettings{.repair = false});
  EXPECT_EQ(Only(died).reason, "node 3 is dead; repair is switched off");
  cluster_.view.alive[NodeId{3}] = false;
  cluster_.view.dead_for_good[NodeId{3}] = true;
  cluster_.Settle();
  EXPECT_THAT(FindPendingRepairs(cluster_.state, died), testing::IsEmpty());
}

TEST_F(PendingRepairsTest, SoDoesAMissingDisk) {
  NodeRecord node = *cluster_.state.Node(NodeId{2});
  node.disks.pop_back();
  cluster_.Do(RegisterNode{node});
  const PendingRepair repair = Only(cluster_.state.Node(NodeId{2})->disks.at(1).missing_since_ms);
  EXPECT_EQ(repair.disk, 1U);
  EXPECT_EQ(repair.reason, "disk /disk of node 2 is missing; repair starts in 300 s");
}

}  // namespace
}  // namespace decree::rebalance
