// A store that began with one shard: when it splits, what it says about that, and its limits.
#include <gtest/gtest.h>

#include <string>

#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

class GrowthScenarioTest : public ScenarioTest {
 protected:
  boost::json::value Get(const std::string& page, const char* field) {
    const auto answer = cluster_->Admin(cluster_->AnyUp().value_or(1), "GET", "/v1/admin/" + page);
    return answer && answer->status == 200 ? boost::json::parse(answer->body).at(field) : nullptr;
  }
  bool StatusHas(const char* field, const std::string& text) {
    return boost::json::serialize(Get("cluster", field)).find(text) != std::string::npos;
  }
  AdminResponse Split() {
    return cluster_->Admin(1, "POST", "/v1/admin/shards/0:split").value_or(AdminResponse{});
  }
  // An open loop at machine 1.
  void Send(Nanos every, Nanos duration, const std::function<Operation(const std::string&)>& make) {
    for (Nanos sent = 0; sent < duration; sent += every) {
      cluster_->Start(1, make(std::to_string(++sent_)), [this](const OperationResult& result) {
        failed_ += result.code != Errc::kOk && result.code != Errc::kNotFound ? 1 : 0;
      });
      world_.RunFor(every);
    }
  }
  static Operation PutOf(const std::string& key) { return {OperationKind::kPut, key, "value"}; }

  void TearDown() override {
    EXPECT_EQ(failed_, 0);
    for (const std::string& failure : world_.failures()) ADD_FAILURE() << failure;
    cluster_.reset();  // it answers what is still open
  }

  int sent_ = 0;
  int failed_ = 0;
};

TEST_F(GrowthScenarioTest, SixNodesShareABusyStoreWithinAMinute) {
  Form(6, {.shards = 1, .splits = true});
  EXPECT_TRUE(StatusHas("splits_pending", "split_off"));
  Patch(R"({"split":"on"})");
  EXPECT_TRUE(StatusHas("splits_pending", "small_and_idle"));
  const auto mixed = [this](const std::string& number) {
    return sent_ % 16 == 0 ? PutOf(number) : Operation{OperationKind::kGet, number};
  };
  Send(8 * kMillis, 3 * kSeconds, mixed);
  EXPECT_TRUE(StatusHas("splits_pending", "shard 0 splits in "));
  Send(8 * kMillis, 57 * kSeconds, mixed);
  EXPECT_EQ(Get("cluster", "shards"), 8);
  EXPECT_EQ(Get("cluster", "shards_compacting"), 0);
  const boost::json::value nodes = Get("nodes", "nodes");
  for (const boost::json::value& node : nodes.as_array()) {
    // The planner leaves a disk alone that is within one replica of the mean.
    EXPECT_NEAR(node.at("replicas").to_number<double>(), 4, 1) << node;
    EXPECT_TRUE(node.at("leaders") == 1 || node.at("leaders") == 2) << node;
  }
}

TEST_F(GrowthScenarioTest, ElectionsDoNotRestartTheWait) {
  Form(3, {.shards = 1, .splits = true});
  Send(kMillis, 500 * kMillis, PutOf);
  Patch(R"({"split":"on","split_bytes":3000})");
  for (int i = 0; i < 3; ++i) {
    world_.RunFor(15 * kSeconds);
    cluster_->node(cluster_->LeaderOf(kPlacementShard).value_or(1)).Crash();
    world_.RunFor(2 * kSeconds);
    cluster_->BootAll();
  }
  EXPECT_EQ(cluster_->ranges().splits(), 0U);
  EXPECT_TRUE(WaitUntil([&] { return cluster_->ranges().splits() == 1; }, 15 * kSeconds));
}

TEST_F(GrowthScenarioTest, ASplitSucceedsBesideTransactionsOnSlowLinks) {
  Form(3, {.network = {.min_delay = 30 * kMillis}, .shards = 2, .splits = true});
  const auto transaction = [](const std::string& number) {
    Operation batch{.kind = OperationKind::kBatch};
    for (const char key : std::string("abcdef")) batch.ops.push_back({.key = key + number});
    return batch;
  };
  Send(25 * kMillis, 2 * kSeconds, transaction);
  cluster_->StartAdmin(1, {"POST", "/v1/admin/shards/0:split", ""}, [](const AdminResponse&) {});
  Send(25 * kMillis, 10 * kSeconds, transaction);
  EXPECT_EQ(cluster_->ranges().splits(), 1U);
}

TEST_F(GrowthScenarioTest, AHotKeyIsSeenInEveryKindOfRequest) {
  Form(1, {.shards = 1, .splits = true});
  Patch(R"({"split":"on","split_ops_per_s":100})");
  const std::string hot(200, 'h');
  const std::vector<Operation> requests = {
      {OperationKind::kGet, hot},
      {.kind = OperationKind::kGetMany, .keys = {hot}},
      {.kind = OperationKind::kScan, .scan = {.prefix = "{tag}"}},
      {.kind = OperationKind::kBatch, .ops = {{BatchOpKind::kGet, hot}}},
      {.kind = OperationKind::kBatch, .ops = {{BatchOpKind::kAdd, hot, "1"}}}};
  const auto spread = [](const std::string& key) { return Operation{.key = key}; };
  Send(kMillis, 5 * kSeconds, spread);  // the planner averages the load
  for (const Operation& request : requests) {
    Send(kMillis, 3 * kSeconds, spread);
    EXPECT_TRUE(StatusHas("splits_pending", "split_pending"));
    Send(kMillis, 2 * kSeconds, [&](const std::string&) { return request; });
    EXPECT_TRUE(StatusHas("splits_pending", "hot_tag")) << &request - requests.data();
  }
}

TEST_F(GrowthScenarioTest, AnAlarmPrecedesTheLimitAndEndsWithItsCause) {
  Form(3, {.shards = 1, .sessions = {.idempotency = {.bytes = 200, .kept_ms = 20'000}}});
  const auto keyed = [](const std::string& key) {
    Operation put = PutOf(key);
    put.idempotency_key = key;
    return put;
  };
  Send(10 * kMillis, 700 * kMillis, keyed);
  world_.RunFor(2 * kSeconds);
  EXPECT_FALSE(StatusHas("alarms", "shard_limit"));
  Send(10 * kMillis, 300 * kMillis, keyed);
  world_.RunFor(2 * kSeconds);
  EXPECT_TRUE(StatusHas("alarms", "of its limit on idempotency_keys"));
  world_.RunFor(20 * kSeconds);
  EXPECT_FALSE(StatusHas("alarms", "shard_limit"));
}

}  // namespace
}  // namespace decree::sim
