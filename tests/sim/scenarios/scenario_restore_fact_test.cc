// The fact of a restore, beside crashes, splits and joiners. The test acts as the restorer.
#include <gtest/gtest.h>

#include <boost/json.hpp>
#include <optional>
#include <string>

#include "kv/api/restore.h"
#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

class RestoreFactScenarioTest : public ScenarioTest {
 protected:
  static constexpr std::uint32_t kShards = 2;

  MachineId Any() { return cluster_->AnyUp().value(); }
  bool Admits(MachineId id) { return cluster_->node(id).core().WhyRefusesClients().empty(); }
  void ExpectAllAdmit(bool admit) {
    for (const MachineId id : cluster_->Up()) EXPECT_EQ(Admits(id), admit) << "node " << id;
  }

  std::uint64_t Attempt() {
    const auto answer = cluster_->Admin(Any(), "GET", "/v1/admin/store");
    return boost::json::parse(answer.value().body)
        .at("restore")
        .at("attempt")
        .to_number<uint64_t>();
  }
  std::uint32_t Post(const std::string& action, const boost::json::object& body) {
    const std::string text = boost::json::serialize(body);
    return cluster_->Admin(Any(), "POST", "/v1/admin/store:" + action, text).value().status;
  }
  std::uint32_t Begin(std::uint64_t after) {
    return Post("begin-restore", {{"after", after}, {"backup", "monday"}});
  }
  std::uint32_t End(std::uint64_t attempt) {
    return Post("end-restore", {{"attempt", attempt}, {"complete", true}, {"generation", 1}});
  }
  void Fence(std::uint64_t below) {
    for (const ShardAtDepth shard : cluster_->ranges().All()) {
      const Operation skip{.kind = OperationKind::kSkip,
                           .value = Encode(below),
                           .shard = shard.id,
                           .timeout = 20s,
                           .depth = shard.depth};
      EXPECT_EQ(cluster_->Do(Any(), skip).code, Errc::kOk);
    }
  }
  Errc Write(std::uint64_t attempt, const std::string& key) {
    return cluster_
        ->Do(Any(), {.kind = OperationKind::kPut,
                     .key = key,
                     .condition = RestoreCondition(attempt),
                     .timeout = 20s})
        .code;
  }

  void Disturb() {
    std::string problem;
    const std::int64_t choice = world_.Between(0, 3);
    if (choice == 0 && cluster_->size() < 5) {
      cluster_->Add();
    } else if (choice == 1 && cluster_->ranges().All().size() < 4) {
      cluster_->Admin(Any(), "POST", "/v1/admin/shards/0:split", R"({"force":true})");
    } else if (choice == 2) {
      for (const MachineId id : cluster_->Up()) cluster_->node(id).Crash();
    } else {
      cluster_->node(Any()).Crash();
    }
    cluster_->BootAll();
    ASSERT_TRUE(cluster_->WaitReady(20 * kSeconds));
    world_.RunFor(2 * kSeconds);
    ASSERT_TRUE(cluster_->WaitSettled(120 * kSeconds, &problem)) << problem;
  }
};

TEST_F(RestoreFactScenarioTest, NoAttemptWritesAfterItsSuccessorOrTheEnd) {
  Form(3, {.shards = kShards, .splits = true});
  for (int round = 0; round < 4; ++round) {
    const std::uint64_t before = Attempt();
    ASSERT_EQ(Begin(before), 200U);
    ExpectAllAdmit(false);
    const std::uint64_t paused = Attempt();
    Fence(paused);
    EXPECT_EQ(Write(paused, "first"), Errc::kOk);
    Disturb();
    ExpectAllAdmit(false);

    ASSERT_EQ(Begin(paused), 200U);
    const std::uint64_t resumed = Attempt();
    Fence(resumed);
    EXPECT_EQ(Write(paused, "late"), Errc::kImpossible);
    EXPECT_EQ(End(paused), 409U);
    Fence(resumed + 1);
    Disturb();
    ASSERT_EQ(End(resumed), 200U);
    ExpectAllAdmit(true);

    Disturb();
    ExpectAllAdmit(true);
    EXPECT_EQ(Begin(before), 409U);
    for (int key = 0; key < 16; ++key) {
      const std::string name = "late" + std::to_string(key);
      EXPECT_EQ(Write(key % 2 == 0 ? paused : resumed, name), Errc::kImpossible);
      EXPECT_EQ(cluster_->Get(Any(), name, 20s).code, Errc::kNotFound);
    }
  }
  for (const std::string& failure : world_.failures()) ADD_FAILURE() << failure;
}

TEST_F(RestoreFactScenarioTest, TheOptionOfAJoinerOrOfALaterStartChangesNothing) {
  Form(3, {.shards = kShards});
  cluster_->Add().Crash();
  for (MachineId id = 1; id <= 4; ++id) {
    if (cluster_->node(id).up()) cluster_->node(id).Crash();
    cluster_->node(id).config().backup = {"file:///backups", 10s, /*restore_if_new=*/true};
  }
  cluster_->BootAll();
  ASSERT_TRUE(cluster_->WaitReady(20 * kSeconds));
  world_.RunFor(2 * kSeconds);
  ExpectAllAdmit(true);
}

TEST_F(RestoreFactScenarioTest, ANewStoreWaitsUntilItsOnlyNodeStartsWithoutTheOption) {
  cluster_ = std::make_unique<Cluster>(world_, ClusterOptions{.shards = kShards, .replicas = 1});
  Machine& node = cluster_->Add();
  for (const bool restores : {true, true, false}) {
    node.Crash();
    node.config().backup = {"file:///backups", 10s, restores};
    node.Boot();
    ASSERT_TRUE(cluster_->WaitReady(20 * kSeconds));
    EXPECT_EQ(Admits(1), !restores);
  }
}

}  // namespace
}  // namespace decree::sim
