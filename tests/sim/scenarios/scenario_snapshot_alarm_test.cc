// Operators see the memory that read snapshots keep.
#include <gmock/gmock.h>

#include <boost/json.hpp>
#include <string>

#include "kv/routing/read_snapshots.h"
#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

class SnapshotAlarmScenarioTest : public ScenarioTest {
 protected:
  boost::json::array List(const std::string& collection, const char* field) {
    const std::string body = cluster_->Admin(1, "GET", "/v1/admin/" + collection).value().body;
    return boost::json::parse(body).at(field).as_array();
  }
};

TEST_F(SnapshotAlarmScenarioTest, MemoryIsListedAndRaisesAnAlarmUntilTheRelease) {
  Form(1, {.shards = 1, .replicas = 1, .memory = {.pinned_bytes = 100}});
  ASSERT_EQ(cluster_->Put(1, "k", std::string(200, 'v')).code, Errc::kOk);
  ASSERT_EQ(cluster_->Do(1, TakeSnapshotOperation({}, 5s)).code, Errc::kOk);
  EXPECT_GE(List("snapshots", "snapshots").at(0).at("memory_bytes").to_number<int>(), 100);
  world_.RunFor(2 * kSeconds);
  const boost::json::array alarms = List("cluster", "alarms");
  ASSERT_EQ(alarms.size(), 1U);
  EXPECT_EQ(alarms[0].at("kind"), "snapshot_limit");
  EXPECT_EQ(alarms[0].at("limit"), "memory");
  ASSERT_EQ(cluster_->Admin(1, "DELETE", "/v1/admin/snapshots").value().status, 200U);
  world_.RunFor(2 * kSeconds);
  EXPECT_TRUE(List("cluster", "alarms").empty());
}

}  // namespace
}  // namespace decree::sim
