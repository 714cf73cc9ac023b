#include "server/node/control/reporting/strict_readiness.h"

#include <gmock/gmock.h>

#include "tests/node/node_world.h"

namespace decree::node {
namespace {

class StrictReadinessTest : public ::testing::Test {
 protected:
  void StartCluster(std::size_t size, std::uint32_t replicas = 3) {
    while (nodes_.size() < size) {
      WorldNode& node = world_.Add("n:" + std::to_string(nodes_.size() + 1));
      if (!nodes_.empty()) node.config.join = {"n:1"};
      node.config.replicas = replicas;
      node.Start();
      ASSERT_TRUE(world_.RunUntilReady());
      nodes_.push_back(&node);
    }
    world_.clock().RunFor(20s);  // idle shards fall asleep
  }
  // "ready", or why not.
  std::string Verdict(std::size_t index, ReadinessScope scope = ReadinessScope::kAllVoters) {
    std::optional<Status> status;
    nodes_[index]->core().CheckStrictReadiness(scope,
                                               [&](const Status& answer) { status = answer; });
    if (!world_.clock().RunUntil([&] { return status.has_value(); })) return "no answer";
    return *status ? "ready" : status->error().detail();
  }
  void Set(const std::string& json) {
    ASSERT_EQ(world_.Admin(*nodes_[0], "PATCH", "settings", json).status, 200U);
  }

  NodeWorld world_;
  std::vector<WorldNode*> nodes_;
};

TEST_F(StrictReadinessTest, AHealthyClusterOfAnySizeIsReady) {
  for (const std::size_t size : {1U, 2U, 3U, 5U}) {
    StartCluster(size, 5);
    for (std::size_t i = 0; i < size; ++i) EXPECT_EQ(Verdict(i), "ready") << i << " of " << size;
  }
}

TEST_F(StrictReadinessTest, AVoterThatIsDownIsNoticedAtOnce) {
  StartCluster(3);
  nodes_[2]->Kill();
  EXPECT_THAT(Verdict(0), ::testing::HasSubstr("on node 3 is unavailable"));
  nodes_[2]->Start();
  EXPECT_EQ(Verdict(2), "this node is starting or stopping");
  world_.clock().RunFor(5s);
  EXPECT_EQ(Verdict(0), "ready");
  EXPECT_EQ(Verdict(2), "ready");
}

TEST_F(StrictReadinessTest, SurvivorsThatRestartAreCaughtUpWhileTheyHaveAQuorum) {
  StartCluster(3);
  nodes_[0]->Kill();
  for (const std::size_t i : {1U, 2U}) nodes_[i]->Restart();
  world_.clock().RunFor(10s);
  for (const std::size_t i : {1U, 2U}) {
    EXPECT_EQ(Verdict(i, ReadinessScope::kThisNode), "ready");
    EXPECT_NE(Verdict(i), "ready");
  }
  nodes_[1]->Kill();
  EXPECT_NE(Verdict(2, ReadinessScope::kThisNode), "ready");
}

TEST_F(StrictReadinessTest, ANodeWithoutAQuorumIsNotReady) {
  StartCluster(3);
  nodes_[1]->Kill();
  nodes_[2]->Kill();
  nodes_[0]->Restart();
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(Verdict(0), "no response from the placement group leader");
}

TEST_F(StrictReadinessTest, ANodeThatMissedWritesIsNotReady) {
  StartCluster(3);
  nodes_[2]->silent = true;  // it still makes calls, but receives no log entries
  world_.clock().RunFor(5s);
  ASSERT_EQ(world_.Put(*nodes_[0], "k", "v").code, Errc::kOk);
  EXPECT_THAT(Verdict(2), ::testing::HasSubstr("node 3 has not caught up"));
  EXPECT_THAT(Verdict(2, ReadinessScope::kThisNode), ::testing::HasSubstr("has not caught up"));
  nodes_[2]->silent = false;
  world_.clock().RunFor(5s);
  EXPECT_EQ(Verdict(2), "ready");
}

TEST_F(StrictReadinessTest, ANodeThatLostItsDataWaitsForTheRepair) {
  StartCluster(3);
  Set(R"({"rebalance":"off","repair":"off","dead_node_delay_s":5})");
  nodes_[2]->Kill();
  nodes_[2]->ReplaceDisk(0, world_.NextIncarnation());
  nodes_[2]->Start();
  world_.clock().RunFor(3s);
  EXPECT_THAT(Verdict(2), ::testing::HasSubstr("on node 3 is unavailable"));
  Set(R"({"repair":"on"})");
  world_.clock().RunFor(60s);
  EXPECT_EQ(Verdict(2), "ready");
}

TEST_F(StrictReadinessTest, TooFewVotersAreNotEnough) {
  StartCluster(3, 1);
  Set(R"({"rebalance":"off","repair":"off","replicas":3})");
  EXPECT_THAT(Verdict(2), ::testing::HasSubstr("has 1 of 3 voters"));
}

}  // namespace
}  // namespace decree::node
