// Reads on the threads of an embedding program, in a whole cluster.
#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

class LocalReadScenarioTest : public ScenarioTest {
 protected:
  // Suspends a stale scan at its first row. Returns whether its result was usable afterwards.
  bool WhileScanning(MachineId at, const std::function<void()>& meanwhile) {
    int rows = 0;
    const auto complete = cluster_->node(at).core().reader().Scan(
        {.limit = 1, .consistency = Consistency::kStale}, [&](const ScanRowView&) {
          ++rows;
          meanwhile();
        });
    EXPECT_EQ(rows, 1);
    return complete.has_value();
  }
  MachineId FollowerWithARow() {
    Patch(R"({"rebalance":"off"})");
    EXPECT_EQ(cluster_->Put(1, "a", "1").code, Errc::kOk);
    world_.RunFor(kSeconds);
    const auto voters = VotersOf(0);
    return voters.at(voters.at(0).node.value == AwaitLeader(0) ? 1 : 0).node.value;
  }
  void AwaitDone(const std::string& move) {
    EXPECT_TRUE(WaitUntil([&] { return StageOf(move) == "done"; }, 30 * kSeconds)) << StageOf(move);
  }
};

TEST_F(LocalReadScenarioTest, ASuspendedScanHoldsUpNoSplitOrMove) {
  Form(4, {.shards = 1, .splits = true, .storage = Storage::kFiles});
  const MachineId reader = FollowerWithARow();
  EXPECT_FALSE(WhileScanning(reader, [&] {
    AwaitDone(cluster_->Admin(1, "POST", "/v1/admin/shards/0:split").value().location);
    AwaitDone(StartMove(0, reader, MachineWithout(0)));
  }));
  world_.RunFor(5 * kSeconds);
  ExpectAllIsWell();
}

TEST_F(LocalReadScenarioTest, ASnapshotIsKeptUntilTheReaderOfTheOldRowsHasLeft) {
  Form(3, {.shards = 1,
           .storage = Storage::kFiles,
           .flush_bytes = 2'000,
           .kept_log_bytes = 0,
           .log_archive_bytes = 0});
  const MachineId reader = FollowerWithARow();
  const MachineId leader = AwaitLeader(0);
  cluster_->network().Isolate(reader, true, true, 3);
  for (int i = 0; i < 1500; ++i) {
    cluster_->Put(leader, "b", std::to_string(i) + std::string(1'000, 'v'));
    world_.RunFor(5 * kMillis);
  }
  EXPECT_FALSE(WhileScanning(reader, [&] {
    cluster_->network().HealAll();
    world_.RunFor(10 * kSeconds);
    cluster_->network().Isolate(reader, true, true, 3);  // so it cannot fetch another
  }));
  world_.RunFor(5 * kSeconds);
  EXPECT_EQ(cluster_->Do(reader, {.key = "b", .consistency = Consistency::kStale}).code, Errc::kOk);
}

TEST_F(LocalReadScenarioTest, ReadersAtAllNodesBesideTransactionsAndExpiry) {
  Form(3, {.shards = 2});
  StartLoad({.ttl_clients = 3,
             .max_think = 200 * kMillis,
             .batches = 0.4,
             .crossing = 0.7,
             .local_readers = true});
  world_.RunFor(40 * kSeconds);
  StopLoad();
  ExpectAllIsWell();
  std::uint64_t follower_reads = 0;
  for (const MachineId id : cluster_->Up()) {
    cluster_->node(id).core().Figures(
        [&](const node::NodeFigures& figures) { follower_reads += figures.times.follower_reads; });
  }
  world_.RunFor(kSeconds);
  EXPECT_GT(follower_reads, 1'000U);
}

TEST_F(LocalReadScenarioTest, DirectReadsOfASleepingShardAreReportedAtOnce) {
  Form(1, {.shards = 128});
  world_.RunFor(15 * kSeconds);
  for (const char* key : {"a", "b", "c"}) {
    for (int i = 0; i < 150; ++i) {
      ASSERT_TRUE(cluster_->node(1).core().reader().Get(key, Consistency::kStale));
      world_.RunFor(10 * kMillis);
    }
    const auto answer = cluster_->Admin(1, "GET", "/v1/admin/nodes").value_or(AdminResponse{});
    const boost::json::value node = boost::json::parse(answer.body).at("nodes").at(0);
    EXPECT_NEAR(node.at("ops_per_s").to_number<double>(), 100, 5) << key;
  }
}

}  // namespace
}  // namespace decree::sim
