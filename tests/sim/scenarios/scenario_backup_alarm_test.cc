// The alarms of scheduled backups. The test acts as the scheduler.
#include <gmock/gmock.h>

#include <boost/json.hpp>
#include <optional>
#include <string>

#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

class BackupAlarmScenarioTest : public ScenarioTest {
 protected:
  static node::BackupConfig Schedule() { return {"file:///backups", 10s}; }

  void Restart(MachineId id, const node::BackupConfig& backup) {
    cluster_->node(id).Crash();
    cluster_->node(id).config().backup = backup;
    cluster_->node(id).Boot();
    ASSERT_TRUE(cluster_->WaitReady(10 * kSeconds));
  }

  node::NodeCore& Core(MachineId id) { return cluster_->node(id).core(); }
  WallMs WallTime(MachineId id) { return cluster_->node(id).worker(0).WallNow(); }

  MachineId AwaitPlacementLeader() {
    MachineId leader = 0;
    const auto is_found = [&] {
      for (const MachineId id : cluster_->Up()) {
        if (Core(id).LeadsPlacement()) leader = id;
      }
      return leader != 0;
    };
    EXPECT_TRUE(world_.RunUntil(is_found, 10 * kSeconds));
    return leader;
  }

  boost::json::value ClusterPage() {
    const auto answer = cluster_->Admin(AwaitPlacementLeader(), "GET", "/v1/admin/cluster");
    return boost::json::parse(answer.value().body);
  }

  // Empty if there is no such alarm.
  std::string ReasonOf(const char* kind) {
    const boost::json::value page = ClusterPage();
    for (const boost::json::value& alarm : page.at("alarms").as_array()) {
      const boost::json::value* own = alarm.as_object().if_contains("kind");
      if (own != nullptr && *own == kind) return alarm.at("reason").as_string().c_str();
    }
    return {};
  }

  void RecordSchedule(const std::string& body) {
    const auto answer = cluster_->Admin(1, "POST", "/v1/admin/store:schedule", body);
    ASSERT_EQ(answer.value().status, 200U);
  }
};

TEST_F(BackupAlarmScenarioTest, ABackupIsStaleAfterThreeIntervals) {
  Form(1, {.shards = 1, .replicas = 1});
  EXPECT_TRUE(ClusterPage().at("backup").is_null());
  Restart(1, Schedule());
  world_.RunFor(25 * kSeconds);
  EXPECT_EQ(ReasonOf("backup_stale"), "");
  EXPECT_TRUE(ClusterPage().at("backup").at("time").is_null());
  world_.RunFor(6 * kSeconds);
  EXPECT_THAT(ReasonOf("backup_stale"), testing::HasSubstr("no backup of this cluster"));

  const WallMs time_ms = WallTime(1) - 20'000;
  Core(1).SetBackupState({.time_ms = time_ms, .error = "the bucket is \xFF full"});
  EXPECT_EQ(ReasonOf("backup_stale"), "");
  EXPECT_EQ(ClusterPage().at("backup").at("time").to_number<WallMs>(), time_ms);
  world_.RunFor(11 * kSeconds);
  EXPECT_THAT(ReasonOf("backup_stale"), testing::HasSubstr("last error: the bucket is"));

  Core(1).SetBackupState({.time_ms = WallTime(1), .prune_error = "a pack is missing"});
  EXPECT_EQ(ReasonOf("backup_stale"), "");
  EXPECT_TRUE(ClusterPage().at("backup").at("error").is_null());
  EXPECT_THAT(ReasonOf("backup_prune_failed"), testing::HasSubstr("a pack is missing"));
  Core(1).SetBackupState({.time_ms = WallTime(1)});
  EXPECT_EQ(ReasonOf("backup_prune_failed"), "");
}

TEST_F(BackupAlarmScenarioTest, ABackupFromTheFutureAgesToo) {
  Form(1, {.shards = 1, .replicas = 1});
  Restart(1, Schedule());
  Core(1).SetBackupState({.time_ms = WallTime(1) + 86'400'000});
  world_.RunFor(31 * kSeconds);
  EXPECT_NE(ReasonOf("backup_stale"), "");
}

TEST_F(BackupAlarmScenarioTest, ANewLeaderGetsTimeToListTheLocation) {
  Form(3, {.shards = 1});
  for (MachineId id = 1; id <= 3; ++id) Restart(id, Schedule());
  world_.RunFor(40 * kSeconds);
  const MachineId first = AwaitPlacementLeader();
  cluster_->node(first).StopCleanly(kSeconds);
  ASSERT_TRUE(world_.RunUntil([&] { return !cluster_->node(first).up(); }, 20 * kSeconds));
  EXPECT_NE(AwaitPlacementLeader(), first);
  cluster_->node(first).Boot();  // or the status would wait for its report
  EXPECT_EQ(ReasonOf("backup_stale"), "");
  world_.RunFor(6 * kSeconds);  // the store hangs
  EXPECT_NE(ReasonOf("backup_stale"), "");
}

TEST_F(BackupAlarmScenarioTest, ALeaderWithoutALocationNamesTheNodesThatHaveOne) {
  Form(3, {.shards = 1});
  const MachineId leader = AwaitPlacementLeader();
  const MachineId other = OthersThan(leader).front();
  Restart(other, Schedule());
  world_.RunFor(2 * kSeconds);
  ASSERT_EQ(AwaitPlacementLeader(), leader);
  EXPECT_THAT(ReasonOf("backup_stale"),
              testing::HasSubstr("is set on node " + std::to_string(other) + ", but not"));
  Restart(other, {});
  world_.RunFor(2 * kSeconds);
  EXPECT_EQ(ReasonOf("backup_stale"), "");
}

TEST_F(BackupAlarmScenarioTest, TheScheduleOutlastsTheNodesThatHadIt) {
  Form(1, {.shards = 1, .replicas = 1});
  RecordSchedule(R"({"location":"file:///backups","every_ms":10000,"time":77})");
  Restart(1, {});
  EXPECT_THAT(ReasonOf("backup_stale"), testing::HasSubstr("decree backups off"));
  EXPECT_EQ(ClusterPage().at("backup").at("time"), 77);
  RecordSchedule("{}");
  EXPECT_EQ(ReasonOf("backup_stale"), "");
  EXPECT_TRUE(ClusterPage().at("backup").is_null());
}

TEST_F(BackupAlarmScenarioTest, ANodeThatKeepsRestartingRaisesTheAlarm) {
  Form(1, {.shards = 1, .replicas = 1});
  RecordSchedule(R"({"location":"file:///backups","every_ms":10000})");
  for (int start = 0; start < 4; ++start) {
    Restart(1, Schedule());
    world_.RunFor(9 * kSeconds);
    if (start == 0) {
      EXPECT_EQ(ReasonOf("backup_stale"), "");
    }
  }
  EXPECT_NE(ReasonOf("backup_stale"), "");
}

}  // namespace
}  // namespace decree::sim
