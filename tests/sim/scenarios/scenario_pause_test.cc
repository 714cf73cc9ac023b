// What clients notice of a node being filled and drained, in virtual time.
#include <algorithm>

#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

class PauseScenarioTest : public ScenarioTest {
 protected:
  static constexpr std::uint32_t kShards = 16;

  struct Noticed {
    Nanos longest = 0;
    std::size_t redirected = 0;
    std::size_t retried = 0;  // sent more than twice: the first refusal did not name the leader
    std::size_t failed = 0;
  };

  void SetUp() override {
    ClusterOptions options;
    options.shards = kShards;
    options.network.ordered = true;
    options.network.mean_delay = 50 * kMicros;
    options.disk_times.max_sync = 500 * kMicros;
    Form(3, options);
    world_.RunFor(5 * kSeconds);  // leaders spread
    for (std::uint32_t shard = 0; shard < kShards; ++shard) {
      keys_.push_back(cluster_->KeyOf(ShardId{shard}));
      ASSERT_EQ(cluster_->Put(1, keys_.back(), "v").code, Errc::kOk);
    }
  }

  // An open loop at one node: each shard in turn, half of the requests writes.
  void Offer() {
    if (!offering_) return;
    Operation operation;
    operation.kind = world_.random().Chance(0.5) ? OperationKind::kPut : OperationKind::kGet;
    operation.key = keys_[offered_++ % kShards];
    cluster_->Start(1, operation, [this, began = world_.now()](OperationResult&& result) {
      noticed_.longest = std::max(noticed_.longest, world_.now() - began);
      noticed_.redirected += result.attempts == 2;
      noticed_.retried += result.attempts > 2;
      noticed_.failed += result.code != Errc::kOk;
    });
    world_.After(200 * kMicros, [this] { Offer(); });
  }

  // Runs the load until `count` more moves are done.
  Noticed AwaitMoves(std::uint64_t count) {
    const std::uint64_t goal = cluster_->MoveStages()["done"] + count;
    const Nanos began = world_.now();
    noticed_ = {};
    offering_ = true;
    Offer();
    while (cluster_->MoveStages()["done"] < goal && world_.now() < began + 10 * kSeconds) {
      world_.RunFor(50 * kMillis);
    }
    offering_ = false;
    world_.RunFor(200 * kMillis);
    EXPECT_EQ(cluster_->MoveStages()["done"], goal);
    return noticed_;
  }

  // Of the moves off that node.
  std::vector<std::int64_t> ReportedPauses(MachineId from) {
    const boost::json::value all =
        boost::json::parse(cluster_->Admin(1, "GET", "/v1/admin/moves").value().body);
    std::vector<std::int64_t> pauses;
    for (const boost::json::value& move : all.at("moves").as_array()) {
      if (move.at("from") != from || move.at("switch_pause_ms").is_null()) continue;
      pauses.push_back(move.at("switch_pause_ms").to_number<std::int64_t>());
    }
    std::ranges::sort(pauses);
    return pauses;
  }

  std::vector<std::string> keys_;
  bool offering_ = false;
  std::size_t offered_ = 0;
  Noticed noticed_;
};

TEST_F(PauseScenarioTest, NoRequestBacksOffDuringAFillOrADrain) {
  Patch(R"({"rebalance":"off"})");
  cluster_->Add();
  ASSERT_TRUE(cluster_->WaitReady(10 * kSeconds));
  world_.RunFor(1 * kSeconds);
  Patch(R"({"rebalance":"on"})");
  const Noticed fill = AwaitMoves(11);
  const auto drain = cluster_->Admin(1, "POST", "/v1/admin/nodes/2:drain");
  ASSERT_TRUE(drain && drain->status / 100 == 2);
  const Noticed drained = AwaitMoves(13);
  EXPECT_GT(drained.redirected, 0u) << "some requests met a hand-over";
  for (const Noticed& noticed : {fill, drained}) {
    EXPECT_EQ(noticed.retried, 0u);
    EXPECT_EQ(noticed.failed, 0u);
    EXPECT_LT(noticed.longest, 6 * kMillis);
  }
  const std::vector<std::int64_t> pauses = ReportedPauses(2);
  ASSERT_FALSE(pauses.empty());
  EXPECT_LE(pauses[pauses.size() / 2], 5);
}

}  // namespace
}  // namespace decree::sim
