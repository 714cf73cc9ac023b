// Shards that split under load: by themselves, and with a node that dies in each stage.
#include <gtest/gtest.h>

#include <string>

#include "server/node/common/node_rpc.h"
#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

class SplitScenarioTest : public ScenarioTest {
 protected:
  void FormAndLoad(MachineId machines) {
    Form(machines, {.shards = 1, .splits = true});
    history_ = std::make_unique<History>(world_, cluster_->cells());
    StartLoad({.keys = 32, .value_bytes = 200, .max_think = 400 * kMillis, .scans = 0.1});
    world_.RunFor(5 * kSeconds);
  }

  rebalance::Stage StageOfSplit() {
    const auto& active = cluster_->network().core_checker().placement().active();
    return active.empty() ? rebalance::Stage::kDone : active.begin()->second.stage;
  }
};

TEST_F(SplitScenarioTest, ALargeShardSplitsOnlyOnceTheSettingIsOn) {
  FormAndLoad(3);
  Patch(R"({"split_bytes":3000})");
  world_.RunFor(70 * kSeconds);
  EXPECT_EQ(cluster_->ranges().splits(), 0U);
  Patch(R"({"split":"on"})");
  EXPECT_TRUE(WaitUntil([&] { return cluster_->ranges().splits() == 1; }, 70 * kSeconds));
  StopLoad();
  ExpectAllIsWell();
  EXPECT_EQ(history_->counts().unknown, 0U);
}

TEST_F(SplitScenarioTest, TheStatusStaysHealthyBeforeTheChildHasReported) {
  FormAndLoad(3);
  cluster_->Admin(1, "POST", "/v1/admin/shards/0:split");
  boost::json::value facts;
  for (int i = 0; i < 300; ++i) {
    const auto answer = cluster_->Admin(1, "GET", "/v1/admin/cluster").value_or(AdminResponse{});
    facts = boost::json::parse(answer.body);
    ASSERT_EQ(facts.at("shards_healthy"), facts.at("shards")) << answer.body;
    world_.RunFor(30 * kMillis);
  }
  EXPECT_EQ(facts.at("shards"), 2);
}

TEST_F(SplitScenarioTest, AParentGivesNoLaterSnapshotToATwin) {
  FormAndLoad(3);
  const auto open_for_twin = [this] {
    const MachineId at = AwaitLeader(0);
    node::SnapshotOpen open{{ShardId{0}, ReplicaOn(at, 0)}, ReplicaId{99}, true};
    *open.child = ShardId{1};
    const auto answer = cluster_->Ask(at, {Method::kSnapshotOpen, ShardId{0}, 2000, Encode(open)});
    return answer.value_or(RpcResponse{.code = Errc::kUnavailable}).code;
  };
  EXPECT_EQ(open_for_twin(), Errc::kOk);
  cluster_->Admin(1, "POST", "/v1/admin/shards/0:split");
  ASSERT_TRUE(WaitUntil([&] { return cluster_->LeaderOf({1}).has_value(); }, 20 * kSeconds));
  EXPECT_EQ(open_for_twin(), Errc::kConflict);
}

// X3: it would return the keys of both halves.
TEST_F(SplitScenarioTest, AReplicaThatLacksTheSplitServesNoHalf) {
  FormAndLoad(3);
  const auto scan = [this](Depth depth) {
    const ScanRequest request{.limit = 10, .consistency = Consistency::kStale};
    const auto answer =
        cluster_->Ask(2, {Method::kScan, ShardId{0}, 2000, Encode(request), {depth}});
    return answer.value_or(RpcResponse{.code = Errc::kIo}).code;
  };
  EXPECT_EQ(scan(0), Errc::kOk);
  EXPECT_EQ(scan(1), Errc::kUnavailable);
}

class SplitRestoreTest : public SplitScenarioTest, public testing::WithParamInterface<bool> {};

TEST_P(SplitRestoreTest, ADiskFromDuringASplitLeavesNoTwin) {
  const bool rolls_back = GetParam();
  FormAndLoad(3);
  std::string move;
  cluster_->StartAdmin(1, {"POST", "/v1/admin/shards/0:split", ""},
                       [&](const AdminResponse& answer) { move = answer.location; });
  ASSERT_TRUE(
      world_.RunUntil([&] { return StageOfSplit() == rebalance::Stage::kCatchUp; }, 20 * kSeconds));
  const MachineId victim = OthersThan(cluster_->LeaderOf(kPlacementShard).value_or(1)).front();
  const auto snapshot = cluster_->node(victim).disk(0).BackUp();
  if (rolls_back) cluster_->Admin(1, "DELETE", move);
  ASSERT_TRUE(WaitUntil([&] { return StageOf(move) == (rolls_back ? "rolled_back" : "done"); },
                        30 * kSeconds));
  world_.RunFor(5 * kSeconds);
  cluster_->node(victim).Crash();
  cluster_->node(victim).RestoreDisk(0, *snapshot);
  cluster_->BootAll();
  world_.RunFor(30 * kSeconds);
  StopLoad();
  ExpectAllIsWell();
  const auto facts = cluster_->Admin(1, "GET", "/v1/admin/cluster").value_or(AdminResponse{});
  EXPECT_EQ(boost::json::parse(facts.body).at("replicas_stale"), 0) << facts.body;
}

INSTANTIATE_TEST_SUITE_P(DoneOrRolledBack, SplitRestoreTest, testing::Bool());

// X18 and X19: the batch ran in one shard, then in two, and is repeated among four.
TEST_F(SplitScenarioTest, ABatchThatIsRepeatedAfterSplitsGetsItsFirstAnswer) {
  Form(3, {.shards = 1, .splits = true});
  const auto add = [this](const char* name) {
    Operation batch{.kind = OperationKind::kBatch, .timeout = 5s};
    for (int i = 0; i < 16; ++i) {
      batch.ops.push_back(
          {.kind = BatchOpKind::kAdd, .key = "n" + std::to_string(i), .value = "1"});
    }
    batch.idempotency_key = name;
    const OperationResult result = cluster_->Do(2, batch);
    EXPECT_EQ(result.code, Errc::kOk) << name << ": " << result.detail;
    return Encode(result.command.ops) + Encode(result.command.values);
  };
  const auto split = [this](int shard) {
    const std::uint32_t before = cluster_->ranges().splits();
    return WaitUntil(
        [&] {
          if (cluster_->ranges().splits() > before) return true;
          cluster_->Admin(1, "POST", "/v1/admin/shards/" + std::to_string(shard) + ":split");
          return false;
        },
        30 * kSeconds);
  };
  const std::string in_one = add("first");
  ASSERT_TRUE(split(0));
  const std::string in_two = add("second");
  ASSERT_TRUE(split(0) && split(1));
  EXPECT_EQ(add("first"), in_one);
  EXPECT_EQ(add("second"), in_two);
  EXPECT_EQ(cluster_->Get(1, "n7").read.value, "2");
}

class SplitCrashTest : public SplitScenarioTest, public testing::WithParamInterface<int> {};

TEST_P(SplitCrashTest, LosesNothingAndLeavesNoTwin) {
  const auto stage = static_cast<rebalance::Stage>(GetParam() / 3);
  const auto victim = static_cast<MachineId>(1 + GetParam() % 3);
  FormAndLoad(3);
  cluster_->StartAdmin(1, {"POST", "/v1/admin/shards/0:split", ""}, [](const AdminResponse&) {});
  ASSERT_TRUE(world_.RunUntil([&] { return StageOfSplit() == stage; }, 20 * kSeconds));
  cluster_->node(victim).Crash();
  world_.RunFor(2 * kSeconds);
  cluster_->BootAll();
  world_.RunFor(5 * kSeconds);
  StopLoad();
  ExpectAllIsWell();
  if (stage >= rebalance::Stage::kActivate) {
    EXPECT_EQ(cluster_->ranges().splits(), 1U);
  }
}

INSTANTIATE_TEST_SUITE_P(EachNodeInEachStage, SplitCrashTest,
                         testing::Range(0, 3 * static_cast<int>(rebalance::Stage::kCleanUp)));

}  // namespace
}  // namespace decree::sim
