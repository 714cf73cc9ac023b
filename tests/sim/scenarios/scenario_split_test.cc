// Shards that split under load: by themselves, and with a node that dies in each stage.
#include <gtest/gtest.h>

#include <string>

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
