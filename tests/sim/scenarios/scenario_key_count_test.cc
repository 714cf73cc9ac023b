// A check finds no mismatch of rows and key count, whatever the shard is doing.
#include <gtest/gtest.h>

#include <string>

#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

class KeyCountScenarioTest : public ScenarioTest {
 protected:
  // Half of the new keys expire soon, so that some are always overdue.
  void WriteAndCheck(int rounds) {
    for (int round = 0; round < rounds && !HasFailure(); ++round) {
      for (const std::uint64_t ttl_ms : {0, 0, 30, 700}) {
        Operation put{OperationKind::kPut, "counted" + std::to_string(keys_++), "value"};
        put.ttl_ms = ttl_ms;
        cluster_->Start(1, put, [](const OperationResult&) {});
      }
      world_.RunFor(40 * kMillis);
      for (const ShardAtDepth shard : cluster_->ranges().All()) Check(shard.id);
    }
  }
  void Check(ShardId shard) {
    const auto answer =
        cluster_->Admin(1, "POST", "/v1/admin/shards/" + ToString(shard) + ":check");
    if (!answer || answer->status != 200) return;
    const boost::json::value check = boost::json::parse(answer->body);
    EXPECT_TRUE(check.at("key_count_mismatch").is_null()) << answer->body;
    for (const boost::json::value& replica : check.at("replicas").as_array()) {
      if (replica.at("digest").is_null()) continue;
      ++(replica.at("rows").is_null() ? uncounted_ : counted_);
    }
  }

  int keys_ = 0;
  int counted_ = 0;
  int uncounted_ = 0;
};

TEST_F(KeyCountScenarioTest, MatchesDuringExpiriesTransactionsAndASplit) {
  ClusterOptions options{.shards = 2, .splits = true};
  options.disk_times.max_read = 200 * kMillis;  // also the step of a compaction or sweep
  Form(3, options);
  LoadOptions load{.ttl_clients = 1};
  load.transactions.max_pause = 200 * kMillis;
  StartLoad(load);
  WriteAndCheck(30);
  EXPECT_GT(counted_, 100);
  cluster_->Admin(1, "POST", "/v1/admin/shards/0:split");
  ASSERT_TRUE(world_.RunUntil([&] { return cluster_->ranges().splits() == 1; }, 30 * kSeconds));
  WriteAndCheck(30);
  EXPECT_GT(uncounted_, 0) << "only a pending recount prevents a count";
  StopLoad();
  ExpectAllIsWell();
}

}  // namespace
}  // namespace decree::sim
