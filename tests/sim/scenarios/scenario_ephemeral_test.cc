// Nodes that come and go with an application.
#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

class EphemeralScenarioTest : public ScenarioTest {
 protected:
  boost::json::value Fetch(const std::string& target, MachineId at = 1) {
    const auto answer = cluster_->Admin(at, "GET", "/v1/admin/" + target);
    return answer && answer->status == 200 ? boost::json::parse(answer->body) : nullptr;
  }
  bool Lists(std::size_t nodes) {
    const boost::json::value listed = Fetch("nodes");
    return !listed.is_null() && listed.at("nodes").as_array().size() == nodes;
  }
  // The most voters that one group has on the machines after the third.
  std::ptrdiff_t MostEphemeralVoters() {
    const auto is_ephemeral = [](const consensus::Member& voter) { return voter.node.value > 3; };
    std::ptrdiff_t most = std::ranges::count_if(VotersOf(kPlacementShard.value), is_ephemeral);
    for (std::uint32_t shard = 0; shard < cluster_->options().shards; ++shard) {
      most = std::max(most, std::ranges::count_if(VotersOf(shard), is_ephemeral));
    }
    return most;
  }
  Status ReadinessOf(MachineId id) {
    const auto verdict = std::make_shared<std::optional<Status>>();
    cluster_->node(id).core().CheckStrictReadiness(
        node::ReadinessScope::kThisNode, [verdict](const Status& status) { *verdict = status; });
    EXPECT_TRUE(world_.RunUntil([&] { return verdict->has_value(); }, 10 * kSeconds));
    return verdict->value_or(Errc::kDeadlineExceeded);
  }
};

TEST_F(EphemeralScenarioTest, AllOfThemMayCrashAtOnceAndAreReplacedAndForgotten) {
  Form(8, {.shards = 16, .first_ephemeral = 4});
  StartLoad();
  for (int i = 0; i < 20; ++i) {
    world_.RunFor(kSeconds);
    ASSERT_LE(MostEphemeralVoters(), 1);
  }
  ASSERT_EQ(MostEphemeralVoters(), 1);
  for (MachineId id = 4; id <= 8; ++id) {
    cluster_->node(id).Crash();
    cluster_->node(id).Retire();
  }
  // The repair delay of other nodes is much longer.
  EXPECT_TRUE(WaitUntil([&] { return Lists(3); }, 40 * kSeconds));
  StopLoad();
  EXPECT_EQ(MostEphemeralVoters(), 0);
  ExpectAllIsWell();
}

TEST_F(EphemeralScenarioTest, TheyGiveVotesUpWhenPermanentNodesArrive) {
  Form(3, {.shards = 4, .first_ephemeral = 2});
  cluster_->node(3).config().ephemeral = false;
  cluster_->node(3).Crash();
  cluster_->node(3).Boot();
  EXPECT_TRUE(WaitUntil([&] { return Fetch("nodes").at_pointer("/nodes/2/ephemeral") == false; },
                        20 * kSeconds));
  cluster_->Add();
  cluster_->Add();
  ASSERT_TRUE(cluster_->WaitReady(10 * kSeconds));
  world_.RunFor(30 * kSeconds);
  for (std::uint32_t shard = 0; shard < 4; ++shard) {
    EXPECT_TRUE(ReplicaOn(1, shard) && ReplicaOn(3, shard)) << shard;
  }
}

TEST_F(EphemeralScenarioTest, OneThatLeavesWhileAPermanentNodeIsDownEndsNoQuorum) {
  Form(4, {.shards = 8, .first_ephemeral = 4});
  world_.RunFor(10 * kSeconds);
  ASSERT_EQ(MostEphemeralVoters(), 1);
  cluster_->node(2).Crash();
  ASSERT_TRUE(WaitUntil([&] { return StateOf(2) == "dead"; }, 30 * kSeconds));
  ASSERT_EQ(cluster_->Admin(1, "POST", "/v1/admin/nodes/4:drain").value().status, 202U);
  world_.RunFor(15 * kSeconds);
  cluster_->node(4).Crash();
  for (std::uint32_t shard = 0; shard < cluster_->options().shards; ++shard) {
    EXPECT_EQ(cluster_->Put(1, cluster_->KeyOf(ShardId{shard}), "v", 10s).code, Errc::kOk) << shard;
  }
}

TEST_F(EphemeralScenarioTest, ANodeThatNobodyProbesDoesNotStayNew) {
  Form(4);
  world_.RunFor(70 * kSeconds);
  cluster_->node(2).Crash();
  EXPECT_TRUE(WaitUntil([&] { return ReadinessOf(4).has_value(); }, 10 * kSeconds));
}

TEST_F(EphemeralScenarioTest, ANewNodeIsNotReadyUntilTheLostOneIsReplaced) {
  Form(3);
  cluster_->node(3).Crash();
  cluster_->Add();
  ASSERT_TRUE(world_.RunUntil([&] { return cluster_->node(4).started(); }, 10 * kSeconds));
  for (int i = 0; i < 10; ++i) {
    if (i == 5) {
      cluster_->node(4).Crash();
      cluster_->node(4).Boot();
      ASSERT_TRUE(world_.RunUntil([&] { return cluster_->node(4).started(); }, 10 * kSeconds));
    }
    ASSERT_FALSE(ReadinessOf(4));
    world_.RunFor(kSeconds);
  }
  EXPECT_TRUE(ReadinessOf(1));
  ASSERT_EQ(cluster_->Admin(1, "POST", "/v1/admin/nodes/3:drain").value().status, 202U);
  ASSERT_TRUE(WaitUntil([&] { return ReadinessOf(4).has_value(); }, 60 * kSeconds));
  cluster_->node(2).Crash();
  for (std::uint32_t shard = 0; shard < cluster_->options().shards; ++shard) {
    EXPECT_EQ(cluster_->Put(4, cluster_->KeyOf(ShardId{shard}), "v", 10s).code, Errc::kOk);
  }
  EXPECT_TRUE(WaitUntil([&] { return ReadinessOf(4).has_value(); }, 10 * kSeconds));
}

}  // namespace
}  // namespace decree::sim
