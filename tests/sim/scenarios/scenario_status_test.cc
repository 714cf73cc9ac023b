// What the cluster says about its health, and the guards of the commands that lower it.
#include <gmock/gmock.h>

#include "kv/json/admin_moves.h"
#include "tests/sim/checkers/availability.h"
#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

class StatusScenarioTest : public ScenarioTest {
 protected:
  AdminResponse Post(const std::string& target, const std::string& body = "") {
    return cluster_->Admin(1, "POST", "/v1/admin/" + target, body).value();
  }
  AdminResponse TryPatch(const std::string& settings) {
    return cluster_->Admin(1, "PATCH", "/v1/admin/settings", settings).value();
  }
  template <class Resource>
  Resource Get(const std::string& target) {
    return ParseJson<Resource>(cluster_->Admin(1, "GET", "/v1/admin/" + target).value().body)
        .value();
  }
};

TEST(ReportedAvailabilityTest, IsTheTrueOne) {
  bool lost_shards_only = false;
  bool lost_placement = false;
  for (std::uint64_t seed = 8; seed < 20; ++seed) {
    const AvailabilityRun run = CheckReportedAvailability(seed);
    EXPECT_EQ(run.problem, "") << "seed " << seed;
    lost_shards_only |= run.unavailable_shards > 0 && !run.lost_placement;
    lost_placement |= run.lost_placement;
  }
  EXPECT_TRUE(lost_shards_only && lost_placement);
}

TEST_F(StatusScenarioTest, NoRepairIsPromisedForAShardWithoutAQuorum) {
  Form(5, {.shards = 1});
  Patch(R"({"rebalance":"off"})");
  for (const MachineId from : {2U, 3U}) {
    const std::string move = StartMove(0, from, from + 2);
    ASSERT_TRUE(WaitUntil([&] { return StageOf(move) == "done"; }, 30 * kSeconds));
  }
  world_.RunFor(20 * kSeconds);
  for (const MachineId id : {4U, 5U}) cluster_->node(id).Crash();
  world_.RunFor(20 * kSeconds);
  const auto cluster = Get<admin::Cluster>("cluster");
  EXPECT_EQ(cluster.shards_unavailable, 1U);
  EXPECT_EQ(cluster.shards_healthy, 0U);
  ASSERT_EQ(cluster.repairs_pending.size(), 2U);
  for (const admin::PendingRepair& repair : cluster.repairs_pending) {
    EXPECT_EQ(repair.starts_in_s, std::nullopt) << repair.reason;
  }
}

TEST_F(StatusScenarioTest, ADrainThatEndsTheToleranceOfAZoneNeedsForce) {
  Form(4, {.zones = "abca"});
  world_.RunFor(10 * kSeconds);
  EXPECT_THAT(Post("nodes/4:drain", R"({"dry_run":true})").body,
              testing::HasSubstr("survives the loss of 1 more node, or of any one zone"));
  const AdminResponse refused = Post("nodes/3:drain");
  EXPECT_EQ(refused.status, 409U);
  EXPECT_THAT(refused.body, testing::HasSubstr("one zone would hold most voters"));
  EXPECT_EQ(Post("nodes:drain", R"({"nodes":[3]})").status, 409U);
  EXPECT_EQ(Post("nodes/3:drain", R"({"safe":"no"})").status, 400U);
  EXPECT_EQ(StateOf(3) + StateOf(4), "upup");
  EXPECT_EQ(Post("nodes/3:drain", R"({"safe":false})").status, 202U);
  EXPECT_EQ(Post("nodes/3:drain").status, 202U) << "a repeat gives nothing more up";
}

TEST_F(StatusScenarioTest, FewerReplicasThanTheZonesNeedTakeForce) {
  Form(4, {.zones = "abca"});
  world_.RunFor(10 * kSeconds);
  ASSERT_EQ(Post("nodes/2:drain", R"({"for_s":60})").status, 202U);
  EXPECT_THAT(Post("nodes/4:drain", R"({"dry_run":true})").body,
              testing::HasSubstr("after the return of node 2"));
  EXPECT_EQ(TryPatch(R"({"replicas":2})").status, 409U);
  EXPECT_EQ(TryPatch(R"({"replicas":4,"dry_run":true})").status, 400U);
  EXPECT_EQ(Get<admin::Settings>("settings").replicas, 3U);
  Patch(R"({"replicas":2,"safe":false})");
  Patch(R"({"replicas":1})");
  EXPECT_EQ(Get<admin::Settings>("settings").replicas, 1U);
}

TEST_F(StatusScenarioTest, APauseOfAllMovesSurvivesARestartAndChangesNoSetting) {
  Form(3, {.shards = 8});
  ASSERT_EQ(Post("moves:pause").status, 200U);
  const std::size_t before = Get<admin::Moves>("moves").moves.size();
  cluster_->Add();
  world_.RunFor(10 * kSeconds);
  for (MachineId id = 1; id <= 4; ++id) cluster_->node(id).Crash();
  cluster_->BootAll();
  world_.RunFor(20 * kSeconds);
  EXPECT_EQ(Post("moves", R"({"shard":0,"from":1,"to":4})").status, 409U);
  EXPECT_EQ(Post("shards/0:split").status, 409U);
  EXPECT_EQ(Get<admin::Moves>("moves").moves.size(), before);
  const auto paused = Get<admin::Cluster>("cluster");
  EXPECT_TRUE(paused.moves_paused && paused.rebalance.on && paused.repair.on && paused.drain.on);
  EXPECT_THAT(paused.warnings, testing::ElementsAre(testing::HasSubstr("all moves are paused")));
  ASSERT_EQ(Post("moves:resume").status, 200U);
  EXPECT_TRUE(WaitUntil([&] { return Get<admin::Nodes>("nodes").nodes.at(3).replicas >= 5; },
                        60 * kSeconds));
  ExpectAllIsWell();
}

TEST_F(StatusScenarioTest, ARunningMoveWaitsWhileAllArePaused) {
  Form(4, {.shards = 1});
  Patch(R"({"rebalance":"off"})");
  const MachineId target = MachineWithout(0);
  cluster_->node(target).Pause(1 * kSeconds);
  const std::string move = StartMove(0, VotersOf(0).back().node.value, target);
  ASSERT_EQ(Post("moves:pause").status, 200U);
  world_.RunFor(20 * kSeconds);
  EXPECT_TRUE(Get<admin::Moves>("moves?ended=0").moves.at(0).paused);
  ASSERT_EQ(Post("moves:resume").status, 200U);
  EXPECT_TRUE(WaitUntil([&] { return StageOf(move) == "done"; }, 30 * kSeconds));
}

}  // namespace
}  // namespace decree::sim
