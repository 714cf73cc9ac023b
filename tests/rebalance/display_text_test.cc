// Each test pins the stored text, which must never change, next to its translation.
#include "rebalance/placement/display_text.h"

#include <gmock/gmock.h>

#include "move_fixture.h"
#include "planner_fixture.h"
#include "rebalance/placement/display_templates.h"
#include "rebalance/planner/failed_moves.h"

namespace decree::rebalance {
namespace {

void ExpectDisplayed(const std::string& produced, const std::string& stored,
                     const std::string& display) {
  EXPECT_EQ(produced, stored);
  EXPECT_EQ(DisplayText(produced), display);
}

TEST(DisplayTextTest, UnknownTextPassesThrough) {
  for (const char* text : {"", "ok", ", ", " (", ")", "\xff: $1, #; *", "no node x", "no node ",
                           "# of # copies", "say nothing new", "nothing newer", "zone a"}) {
    EXPECT_EQ(DisplayText(text), text);
  }
}

TEST(DisplayTextTest, EveryTemplateIsReachableAndKeepsAllItsValues) {
  for (const DisplayTemplate& entry : DisplayTemplates()) {
    std::string stored(entry.stored);
    std::string display(entry.display);
    char number = '1';
    for (char& letter : stored) {
      if (letter != '#' && letter != '*') continue;
      letter = number++;
      EXPECT_THAT(display, ::testing::HasSubstr(std::string{'$', letter}));
    }
    std::erase(display, '$');
    EXPECT_EQ(DisplayText(stored), display);
  }
}

TEST(DisplayTextTest, TranslatesRefusalsAndOutcomes) {
  TestCluster cluster;
  ExpectDisplayed(cluster.Do(SetNodeState{NodeId{1}, NodeState::kDraining, ""}).detail,
                  "no other node is up: its copies have nowhere to go",
                  "no other node is up: add a node before draining this one");
  cluster.Do(CancelMove{MoveId{12}, ""});
  ExpectDisplayed(cluster.LastDecree().outcome, "not_found: no move 12",
                  "not_found: move 12 does not exist");
  cluster.Do(SetNodeState{NodeId{1}, NodeState::kUp, ""});
  ExpectDisplayed(cluster.LastDecree().outcome, "ok: it was so already", "ok: no change");
}

TEST(DisplayTextTest, TellsAStoppedPlanFromAnApprovedOne) {
  TestCluster cluster;
  cluster.Do(ApprovePlan{});
  ExpectDisplayed(cluster.LastDecree().reason, "plan 0 of 0 moves",
                  "any running plan starts no more moves");
  cluster.Do(ApprovePlan{7, {}, 2});
  ExpectDisplayed(cluster.LastDecree().reason, "plan 7 of 0 moves and 2 transfers of leaders",
                  "plan 7 with 0 moves and 2 leader transfers");
}

TEST(DisplayTextTest, KeepsAKeyPrefixThatLooksLikeAClause) {
  TestCluster cluster;
  cluster.Do(SetToken{{"app", {Role::kRead, "$1, nothing new, "}, {}}});
  ExpectDisplayed(cluster.LastDecree().reason,
                  "app has the role read, for keys that begin with '$1, nothing new, '",
                  "app has the role read, limited to the key prefix '$1, nothing new, '");
}

TEST(DisplayTextTest, TranslatesBalanceReasons) {
  PlannedCluster cluster;
  cluster.Settle();
  NodeRecord node = *cluster.state.Node(NodeId{1});
  node.disks.push_back({Incarnation{101}, "/second", node.disks[0].capacity_bytes});
  cluster.Do(RegisterNode{node});
  const Plan plan = cluster.MakeIt();
  ASSERT_FALSE(plan.moves.empty());
  ExpectDisplayed(
      plan.moves.front().start.reason,
      "disk 0 of node 1 has 16.0 of a fair 8.0 copies, disk 1 of node 1 has 0.0 of a fair 8.0",
      "disk 0 of node 1 has 16 replicas (target 8), disk 1 of node 1 has 0 (target 8)");
}

TEST(DisplayTextTest, TranslatesLeaderTransferReasons) {
  PlannedCluster cluster;
  cluster.Join(2);
  cluster.Join(3);
  ASSERT_GE(cluster.Settle(), 0);
  const Plan plan = cluster.MakeIt();
  ASSERT_FALSE(plan.transfers.empty());
  const std::string to = ToString(plan.transfers.front().to);
  ExpectDisplayed(plan.transfers.front().reason,
                  "node 1 leads 16.0 of a fair 5.3 shards, node " + to + " 0.0 of 5.3",
                  "node 1 leads 16 shards (target 5.3), node " + to + " leads 0 (target 5.3)");
}

TEST(DisplayTextTest, TranslatesRejections) {
  const Plan plan = PlannedCluster().MakeIt();
  const auto rejected =
      std::find_if(plan.rejected.begin(), plan.rejected.end(),
                   [](const RejectedMove& move) { return move.shard == ShardId{0}; });
  ASSERT_TRUE(rejected != plan.rejected.end());
  ExpectDisplayed(
      rejected->reason, "1 of 3 copies, and no other node can take one: every node has its copy",
      "1 of 3 replicas, and no other node can host one: every node already holds a replica");
}

TEST_F(MoveStagesTest, DisplayTextTranslatesAMoveErrorNestedInARejection) {
  FailedMoves failed;
  failed.count = 1;
  failed.error = At(Stage::kIntent).why;
  ExpectDisplayed(
      Describe(failed, 3000, 0),
      "its last move was rolled back (the shell is missing), and it rests for another 3 s",
      "its last move was rolled back (creating the target replica), next attempt in 3 s");
}

}  // namespace
}  // namespace decree::rebalance
