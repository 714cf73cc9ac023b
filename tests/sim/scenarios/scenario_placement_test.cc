// The placement manager's view of health and space, with whole nodes.
#include <gmock/gmock.h>

#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

class PlacementScenarioTest : public ScenarioTest {
 protected:
  AdminResponse Post(const std::string& target, const std::string& body = "") {
    return cluster_->Admin(via_, "POST", "/v1/admin/" + target, body).value_or(AdminResponse{504});
  }
  // Null if there is no answer, or no such field.
  boost::json::value Get(const std::string& target, const std::string& pointer) {
    const auto answer = cluster_->Admin(via_, "GET", "/v1/admin/" + target);
    if (!answer || answer->status != 200) return nullptr;
    boost::system::error_code missing;
    const boost::json::value body = boost::json::parse(answer->body);
    const boost::json::value* found = body.find_pointer(pointer, missing);
    return found != nullptr ? *found : nullptr;
  }
  bool Becomes(const std::string& target, const std::string& pointer,
               const boost::json::value& value, int seconds = 60) {
    return WaitUntil([&] { return Get(target, pointer) == value; }, seconds * kSeconds);
  }
  bool MayStop(const std::string& nodes) {
    return Get("nodes:check-stop?nodes=" + nodes, "/safe").as_bool();
  }
  bool ThirdNodeLeads() { return Get("nodes", "/nodes/2/leaders") != 0; }

  MachineId via_ = 1;
};

TEST_F(PlacementScenarioTest, FiveReplicasSurviveAnyTwoLosses) {
  Form(5, {.shards = 1, .replicas = 5});
  ASSERT_TRUE(Becomes("cluster", "/failures_tolerated", 2));
  EXPECT_TRUE(MayStop("1,2"));
  world_.RunFor(2 * kSeconds);
  via_ = 5;
  for (const MachineId id : {1U, 2U}) cluster_->node(id).Crash();
  EXPECT_TRUE(Becomes("cluster", "/failures_tolerated", 0));
}

TEST_F(PlacementScenarioTest, TheStopCheckSeesANodeThatHasJustDied) {
  Form(3);
  EXPECT_TRUE(MayStop("2"));
  EXPECT_FALSE(MayStop("2,3"));
  cluster_->node(3).Crash();
  EXPECT_FALSE(MayStop("2"));
  EXPECT_TRUE(MayStop("3"));
  EXPECT_EQ(Post("nodes/2:drain", R"({"for_s":60})").status, 409U);
  EXPECT_EQ(Post("nodes/2:drain", R"({"for_s":60,"dry_run":true})").status, 200U);
  EXPECT_EQ(StateOf(2), "up");
  EXPECT_THAT(Post("nodes/2:drain", R"({"for_s":60,"safe":false})").body,
              testing::HasSubstr(
                  "the placement group and shards 0, 1, 2, 3 could not write without node 2"));
  EXPECT_EQ(StateOf(2), "draining");
}

TEST_F(PlacementScenarioTest, OfTwoSafeMaintenancesAtOnceOneIsRefused) {
  Form(3);
  std::multiset<std::uint32_t> statuses;
  for (const std::string node : {"2", "3"}) {
    cluster_->StartAdmin(
        1, {"POST", "/v1/admin/nodes/" + node + ":drain", R"({"for_s":60,"safe":true})"},
        [&](const AdminResponse& answer) { statuses.insert(answer.status); });
  }
  world_.RunFor(3 * kSeconds);
  EXPECT_THAT(statuses, testing::ElementsAre(202, 409));
}

TEST_F(PlacementScenarioTest, MaintenanceDoesNotCancelADrain) {
  Form(4);
  Patch(R"({"drain":"off"})");
  for (const char* body : {"", R"({"for_s":1})"})
    ASSERT_EQ(Post("nodes/2:drain", body).status, 202U);
  EXPECT_EQ(Get("nodes", "/nodes/1/draining"), true);
  world_.RunFor(2 * kSeconds);
  Post("nodes/2:undrain");
  EXPECT_EQ(StateOf(2), "draining");
  Post("nodes/2:undrain");
  EXPECT_EQ(StateOf(2), "up");
  for (const char* body : {R"({"for_s":60})", ""}) Post("nodes/2:drain", body);
  Post("nodes/2:undrain");
  EXPECT_EQ(StateOf(2), "up") << "in this order, one undrain has always ended both";
}

TEST_F(PlacementScenarioTest, ADiskIsDrainedAcrossARestartAndRemoved) {
  Form(3, {.disks = 2});
  Patch(R"({"drain":"off"})");
  StartLoad();
  via_ = 2;
  const std::string first = R"({"disk":0})";
  ASSERT_EQ(Post("nodes/1:drain-disk", first).status, 202U);
  EXPECT_EQ(Post("nodes/1:remove-disk", first).status, 422U);
  EXPECT_EQ(Post("nodes/1:drain-disk", R"({"disk":1})").status, 422U) << "no place is left";
  cluster_->node(1).Crash();
  ASSERT_TRUE(Becomes("nodes", "/nodes/0/state", "dead"));
  cluster_->BootAll();
  ASSERT_TRUE(Becomes("nodes", "/nodes/0/state", "up"));
  Patch(R"({"drain":"on"})");
  ASSERT_TRUE(Becomes("nodes", "/nodes/0/disks/0/state", "drained"));
  EXPECT_EQ(Post("nodes/1:remove-disk", first).status, 202U);
  EXPECT_EQ(Post("nodes/1:undrain-disk", first).status, 422U);
  EXPECT_EQ(Post("moves", R"({"shard":0,"from":1,"to":1,"to_disk":0})").status, 422U);
  StopLoad();
  ExpectAllIsWell();
}

TEST_F(PlacementScenarioTest, ReplicasLeaveAFullDiskAndReturnAfterItsProbation) {
  Form(4, {.shards = 8});
  world_.RunFor(5 * kSeconds);
  Patch(R"({"rebalance":"off"})");
  cluster_->node(3).disk(0).SetPressure(store::SpacePressure::kFull);
  EXPECT_TRUE(Becomes("cluster", "/failures_tolerated", 0));
  EXPECT_EQ(Get("cluster", "/shards_under_replicated"), Get("nodes", "/nodes/2/replicas"));
  EXPECT_FALSE(MayStop("2"));
  Patch(R"({"rebalance":"on"})");
  ASSERT_TRUE(Becomes("nodes", "/nodes/2/replicas", 0));
  EXPECT_TRUE(MayStop("2"));
  cluster_->node(3).disk(0).SetPressure(store::SpacePressure::kNone);
  world_.RunFor(20 * kSeconds);
  EXPECT_EQ(Get("nodes", "/nodes/2/replicas"), 0);
  world_.RunFor(20 * kSeconds);
  EXPECT_GE(Get("nodes", "/nodes/2/replicas").as_int64(), 5);
  ExpectAllIsWell();
}

TEST_F(PlacementScenarioTest, AFlappingNodeLeadsAgainOnlyAfterItsProbation) {
  Form(3, {.shards = 16});
  for (int freezes = 1; freezes <= 4; ++freezes) {
    cluster_->node(3).Pause(4 * kSeconds);
    world_.RunFor(10 * kSeconds);
    EXPECT_EQ(ThirdNodeLeads(), freezes == 1) << freezes;
  }
  EXPECT_EQ(Get("cluster", "/alarms/0/kind"), "node_unsteady");
  EXPECT_TRUE(WaitUntil([&] { return ThirdNodeLeads(); }, 40 * kSeconds));
  EXPECT_EQ(Get("cluster", "/alarms/0"), nullptr);
}

TEST_F(PlacementScenarioTest, AProbationSurvivesTheLossOfThePlacementLeader) {
  Form(5, {.shards = 4});
  for (int freezes = 0; freezes < 2; ++freezes) {
    cluster_->node(5).Pause(4 * kSeconds);
    world_.RunFor(6 * kSeconds);
  }
  ASSERT_EQ(Get("nodes", "/nodes/4/health"), "unsteady");
  const MachineId leader = AwaitLeader(kPlacementShard.value);
  via_ = leader == 1 ? 2 : 1;
  cluster_->node(leader).Crash();
  world_.RunFor(5 * kSeconds);
  EXPECT_EQ(Get("nodes", "/nodes/4/health"), "unsteady");
  EXPECT_TRUE(Becomes("nodes", "/nodes/4/health", "healthy", 30));
}

TEST_F(PlacementScenarioTest, ANodeWithAllShardsGetsEveryVoteOrAnAlarm) {
  Form(4, {.replicas = 2, .all_shards = 4});
  const auto votes_everywhere = [&] {
    return std::ranges::all_of(std::array{0U, 1U, 2U, 3U},
                               [&](std::uint32_t shard) { return !!ReplicaOn(4, shard); });
  };
  StartLoad();
  ASSERT_TRUE(WaitUntil(votes_everywhere, 60 * kSeconds));
  EXPECT_EQ(Get("nodes", "/nodes/3/all_shards"), true);
  // Of two replicas only one votes.
  EXPECT_TRUE(Becomes("cluster", "/alarms/0/kind", "all_shards_majority"));
  EXPECT_EQ(Get("cluster", "/alarms/1"), nullptr);
  StopLoad();
  cluster_->node(4).disk(0).SetPressure(store::SpacePressure::kFull);
  ASSERT_TRUE(Becomes("nodes", "/nodes/3/replicas", 0));
  EXPECT_TRUE(Becomes("cluster", "/alarms/1/kind", "all_shards_unmet"));
  cluster_->node(4).disk(0).SetPressure(store::SpacePressure::kNone);
  EXPECT_TRUE(WaitUntil(votes_everywhere, 120 * kSeconds));
  ExpectAllIsWell();
}

TEST_F(PlacementScenarioTest, NodesThatDrainTogetherMoveEachReplicaOnce) {
  Form(6, {.shards = 16});
  world_.RunFor(10 * kSeconds);
  for (const char* body : {"{}", R"({"nodes":[]})", R"({"nodes":["4"]})"})
    EXPECT_EQ(Post("nodes:drain", body).status, 400U) << body;
  EXPECT_EQ(Post("nodes:drain", R"({"nodes":[4,9]})").status, 404U);
  EXPECT_EQ(Post("nodes:drain", R"({"nodes":[3,4,5,6]})").status, 422U);
  EXPECT_EQ(StateOf(4), "up");
  std::size_t held = 0;
  for (const std::string node : {"3", "4", "5"})
    held += Get("nodes", "/nodes/" + node + "/replicas").to_number<std::size_t>();
  const auto moves = [&] { return Get("moves?ended=1000", "/moves").as_array().size(); };
  const std::size_t before = moves();
  ASSERT_EQ(Post("nodes:drain", R"({"nodes":[4,5,6]})").status, 202U);
  for (const std::string node : {"3", "4", "5"})
    ASSERT_TRUE(Becomes("nodes", "/nodes/" + node + "/state", "drained"));
  EXPECT_EQ(moves() - before, held);
}

TEST_F(PlacementScenarioTest, ANodeThatRarelyRunsLosesItsLeaders) {
  Form(3, {.shards = 16});
  ASSERT_TRUE(WaitUntil([&] { return ThirdNodeLeads(); }, 20 * kSeconds));
  for (int i = 0; i < 150; ++i) {
    cluster_->node(3).Pause(111 * kMillis);
    world_.RunFor(131 * kMillis);
  }
  EXPECT_FALSE(ThirdNodeLeads());
  EXPECT_EQ(Get("cluster", "/alarms/0/kind"), "node_slow");
}

}  // namespace
}  // namespace decree::sim
