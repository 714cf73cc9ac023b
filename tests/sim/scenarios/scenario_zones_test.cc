// Zones and distance: shards survive the loss of a zone, and leaders stay near a quorum.
#include <gmock/gmock.h>

#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

class ZoneScenarioTest : public ScenarioTest {
 protected:
  void FormInZones(const std::string& zones, std::uint32_t replicas) {
    ClusterOptions options;
    options.shards = 8;
    options.replicas = replicas;
    options.zones = zones;
    Form(static_cast<MachineId>(zones.size()), options);
    world_.RunFor(30 * kSeconds);
  }
  std::string Ask(const std::string& target) {
    const auto answer = cluster_->Admin(1, "GET", "/v1/admin/" + target);
    return answer ? answer->body : "no answer";
  }
  std::size_t LedBy(MachineId node) {
    return static_cast<std::size_t>(
        std::ranges::count_if(Leaders(), [&](const auto& led) { return led.second == node; }));
  }
};

TEST_F(ZoneScenarioTest, EveryShardTakesWritesWithoutAnyOneZone) {
  const std::string zones = "aabbcc";
  FormInZones(zones, 4);
  EXPECT_THAT(Ask("cluster"), testing::HasSubstr(R"("shards_zone_majority":0)"));
  for (const char lost : std::string("abc")) {
    for (MachineId id = 1; id <= 6; ++id) {
      if (zones[id - 1] == lost) cluster_->node(id).Crash();
    }
    const MachineId door = lost == 'a' ? 3 : 1;
    for (std::uint32_t shard = 0; shard < 8; ++shard) {
      EXPECT_EQ(cluster_->Put(door, cluster_->KeyOf(ShardId{shard}), "v", 5s).code, Errc::kOk)
          << "shard " << shard << " without zone " << lost;
    }
    cluster_->BootAll();
    world_.RunFor(5 * kSeconds);
  }
  ExpectAllIsWell();
}

TEST_F(ZoneScenarioTest, StatusNamesAZoneThatHoldsAMajorityNeedlessly) {
  ClusterOptions options;
  options.zones = "aabc";
  Form(3, options);
  EXPECT_THAT(Ask("cluster"), testing::HasSubstr(R"("alarms":[])")) << "two zones allow no better";
  Patch(R"({"rebalance":"off"})");
  cluster_->Add();
  world_.RunFor(5 * kSeconds);
  EXPECT_THAT(Ask("cluster"),
              testing::AllOf(testing::HasSubstr(R"("shards_zone_majority":5)"),
                             testing::HasSubstr("zone a holds most voters of 4 shards and the")));
  Patch(R"({"rebalance":"on"})");
  world_.RunFor(30 * kSeconds);
  EXPECT_THAT(Ask("cluster"), testing::HasSubstr(R"("alarms":[])"));
}

TEST_F(ZoneScenarioTest, LeadersLeaveADistantNodeForGoodUnlessItsZoneIsAskedFor) {
  FormInZones("abc", 3);
  ASSERT_GT(LedBy(3), 0U);
  cluster_->network().Slow(LinksBetween({1, 2}, {3}), 60 * kMillis);
  StartLoad();
  world_.RunFor(20 * kSeconds);
  for (int second = 0; second < 30; ++second) {
    ASSERT_EQ(LedBy(3), 0U) << "second " << second;
    world_.RunFor(1 * kSeconds);
  }
  const auto refused =
      cluster_->Admin(1, "PATCH", "/v1/admin/settings", R"({"leader_zones":["x"]})");
  EXPECT_EQ(refused.value_or(AdminResponse{}).status, 422U);
  Patch(R"({"leader_zones":["c"],"rebalance":"off"})");
  EXPECT_TRUE(WaitUntil([&] { return LedBy(3) == 8; }, 20 * kSeconds));
  StopLoad();
  for (MachineId id = 1; id <= 3; ++id) cluster_->node(id).Crash();
  cluster_->BootAll();
  world_.RunFor(10 * kSeconds);
  EXPECT_THAT(Ask("settings"), testing::HasSubstr(R"("leader_zones":["c"])"));
  ExpectAllIsWell();
}

}  // namespace
}  // namespace decree::sim
