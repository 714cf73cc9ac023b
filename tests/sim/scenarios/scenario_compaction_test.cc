// What may happen while replicas drop their foreign rows, each at its own time. The simulator's
// checkers compare their rows and counters.
#include <gtest/gtest.h>

#include <string>

#include "kv/api/transaction.h"
#include "kv/state/kv_rows.h"
#include "tests/sim/scenarios/scenario_fixture.h"
#include "tests/sim/workload/shard_copy.h"

namespace decree::sim {
namespace {

class CompactionScenarioTest : public ScenarioTest {
 protected:
  void FormSlow(ClusterOptions options = {}) {
    options.shards = 1;
    options.splits = true;
    options.disk_times.max_read = 2 * kSeconds;  // also the step of a compaction or sweep
    Form(3, options);
  }
  void PutNewKeys(int count, Nanos every, std::uint64_t ttl_ms = 0) {
    for (int i = 0; i < count; ++i) {
      Operation put{OperationKind::kPut, std::to_string(keys_++), "value"};
      put.ttl_ms = ttl_ms;
      cluster_->Start(1, put, [](const OperationResult& got) { EXPECT_EQ(got.code, Errc::kOk); });
      world_.RunFor(every);
    }
  }
  void Split() {
    cluster_->Admin(1, "POST", "/v1/admin/shards/0:split");
    ASSERT_TRUE(world_.RunUntil([&] { return cluster_->ranges().splits() == 1; }, 20 * kSeconds));
  }
  void ExpectKeysAtRest(int keys) {
    world_.RunFor(20 * kSeconds);
    const auto listed = cluster_->Admin(1, "GET", "/v1/admin/shards").value_or(AdminResponse{});
    const boost::json::value shards = boost::json::parse(listed.body).at("shards");
    EXPECT_EQ(shards.at(0).at("keys").as_int64() + shards.at(1).at("keys").as_int64(), keys);
    ExpectAllIsWell();  // which adds keys
  }

  int keys_ = 0;
};

TEST_F(CompactionScenarioTest, KeysExpireMeanwhile) {
  FormSlow();
  PutNewKeys(200, 30 * kMillis, 6000);
  Split();
  ExpectKeysAtRest(0);
}

TEST_F(CompactionScenarioTest, ARecountIsExactBesideWrites) {
  FormSlow({.disk_times = {.min_sync = 20 * kMillis, .max_sync = 60 * kMillis}});
  PutNewKeys(100, 10 * kMillis);
  Split();
  PutNewKeys(1000, 10 * kMillis);
  ExpectKeysAtRest(keys_);
}

TEST_F(CompactionScenarioTest, ABackupFromBeforeTheSplitHasBothHalves) {
  FormSlow();
  PutNewKeys(100, 30 * kMillis);
  TransactionClient client(*cluster_, *history_, nullptr, 5s);
  const auto copy = std::make_shared<ShardCopy>(client, ShardAtDepth{}, /*two_steps=*/true);
  cluster_->Do(1, ShardCall({}, Method::kWrite, Encode(txn::FenceCommand({1, 1000})), 2s));
  copy->Freeze([] {});
  world_.RunFor(kSeconds);
  cluster_->Do(1, ShardCall({}, Method::kWrite, Encode(txn::FenceCommand({1, 0})), 2s));
  Split();
  world_.RunFor(3 * kSeconds);
  copy->Read([] {});
  ExpectKeysAtRest(keys_);
  const auto rows = copy->Rows();
  ASSERT_TRUE(rows);
  EXPECT_EQ(store::ReadFacts(*rows)->value_or(store::MachineFacts()).split.range.depth, 0U);
  for (int i = 0; i < keys_; ++i) ASSERT_TRUE(*rows->Get(store::DataKey(std::to_string(i)))) << i;
}

}  // namespace
}  // namespace decree::sim
