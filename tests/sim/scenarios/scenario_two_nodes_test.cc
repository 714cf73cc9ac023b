// With two nodes, each shard has one voter and one learner.
#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

class TwoNodesScenarioTest : public ScenarioTest {
 protected:
  void SetUp() override {
    Form(2);
    world_.RunFor(10 * kSeconds);  // a cluster counts as settled without its learners
    Patch(R"({"repair":"off"})");
    StartLoad();
  }
  void Post(MachineId node, const std::string& action, const std::string& body = "") {
    const std::string target = "/v1/admin/nodes/" + std::to_string(node) + action;
    EXPECT_EQ(cluster_->Admin(node, "POST", target, body).value_or(AdminResponse{}).status, 202U);
  }
  void ExpectServiceWithout(MachineId node) {
    cluster_->node(node).Crash();
    for (std::uint32_t shard = 0; shard < cluster_->options().shards; ++shard) {
      const std::string key = "{" + cluster_->KeyOf(ShardId{shard}) + "} outside the load";
      ASSERT_EQ(cluster_->Put(3 - node, key, "v", 5s).code, Errc::kOk);
    }
    EXPECT_EQ(cluster_->LeaderOf(kPlacementShard), 3 - node);
    cluster_->BootAll();
    world_.RunFor(3 * kSeconds);
    Post(node, ":undrain");
  }
};

TEST_F(TwoNodesScenarioTest, MaintenanceMovesTheVotesEachWay) {
  for (const MachineId node : {1U, 2U}) {
    Post(node, ":drain", R"({"for_s":600,"safe":false})");
    world_.RunFor(5 * kSeconds);
    ASSERT_NO_FATAL_FAILURE(ExpectServiceWithout(node));
  }
  StopLoad();
  ExpectAllIsWell();
}

TEST_F(TwoNodesScenarioTest, AHandoverThatIsRolledBackKeepsTheSecondCopy) {
  cluster_->node(2).Crash();
  Post(1, ":drain", R"({"for_s":600,"safe":false})");
  ASSERT_TRUE(WaitUntil([&] { return cluster_->MoveStages()["rolled_back"] > 0; }, 30 * kSeconds));
  cluster_->BootAll();
  world_.RunFor(30 * kSeconds);
  ASSERT_NO_FATAL_FAILURE(ExpectServiceWithout(1));
  StopLoad();
  ExpectAllIsWell();
}

// Each round crashes the old or the new voter a little later after the first vote has moved.
TEST_F(TwoNodesScenarioTest, AHandoverSurvivesACrashOfEitherNode) {
  for (std::uint32_t round = 0; round < 8; ++round) {
    const MachineId node = 1 + round % 2;
    Post(node, ":drain", R"({"for_s":600,"safe":false})");
    for (int step = 0; step < 5000 && cluster_->LeaderOf(kPlacementShard) == node; ++step) {
      world_.RunFor(1 * kMillis);
    }
    world_.RunFor(10 * kMillis * (round / 2));
    cluster_->node(1).Crash();
    cluster_->BootAll();
    world_.RunFor(8 * kSeconds);
    ASSERT_NO_FATAL_FAILURE(ExpectServiceWithout(node)) << "round " << round;
  }
  StopLoad();
  ExpectAllIsWell();
}

}  // namespace
}  // namespace decree::sim
