// The fact of a shutdown, under load and beside crashes. The test acts as a node's last backup.
#include <gtest/gtest.h>

#include <boost/json.hpp>
#include <functional>
#include <ranges>
#include <string>
#include <vector>

#include "kv/api/restore.h"
#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

class ShutdownScenarioTest : public ScenarioTest {
 protected:
  static constexpr std::uint32_t kShards = 8;

  MachineId Any() { return cluster_->AnyUp().value(); }
  ShutdownPhase PhaseAt(MachineId id) { return cluster_->node(id).core().store().shutdown; }
  void ExpectPhase(ShutdownPhase phase) {
    for (const MachineId id : cluster_->Up()) EXPECT_EQ(PhaseAt(id), phase) << "node " << id;
  }
  std::uint64_t Post(const boost::json::object& body) {
    const AdminResponse answer =
        cluster_->Admin(Any(), "POST", "/v1/admin/store:shutdown", serialize(body)).value();
    EXPECT_EQ(answer.status, 200U) << answer.body;
    return boost::json::parse(answer.body).at("number").to_number<std::uint64_t>();
  }
  // Enough voters of the shard that it would lose its quorum.
  std::vector<MachineId> BeginToStopVotersOf(std::uint32_t shard) {
    std::vector<MachineId> stopping;
    for (const consensus::Member& voter : VotersOf(shard) | std::views::take(2)) {
      stopping.push_back(voter.node.value);
      cluster_->node(voter.node.value).core().RefuseClients(0s, [] {});
    }
    world_.RunFor(2 * kSeconds);
    return stopping;
  }
  std::string KeyIn(std::uint32_t shard) { return cluster_->KeyOf(ShardId{shard}, "apart"); }
  Operation PutTo(std::uint32_t shard) {
    return {.kind = OperationKind::kPut, .key = KeyIn(shard), .timeout = 2s};
  }
  Operation BatchTo(std::uint32_t shard, std::uint32_t other) {
    return {.kind = OperationKind::kBatch,
            .ops = {{.kind = BatchOpKind::kPut, .key = KeyIn(shard)},
                    {.kind = BatchOpKind::kPut, .key = KeyIn(other)}},
            .timeout = 2s};
  }
  void ExpectAllWrites(bool succeed) {
    for (std::uint32_t shard = 0; shard < kShards; ++shard) {
      EXPECT_EQ(cluster_->Do(Any(), PutTo(shard)).code == Errc::kOk, succeed) << shard;
      EXPECT_EQ(cluster_->Do(Any(), BatchTo(shard, (shard + 1) % kShards)).code == Errc::kOk,
                succeed);
    }
  }
};

TEST_F(ShutdownScenarioTest, NoShardTakesWritesUntilEveryQuorumIsBack) {
  Form(5, {.shards = kShards});
  StartLoad();
  for (std::uint32_t round = 0; round < 3; ++round) {
    const std::vector<MachineId> stopping = BeginToStopVotersOf(round);
    const std::uint64_t number = Post({});
    ExpectPhase(ShutdownPhase::kReadOnly);
    ExpectAllWrites(false);
    EXPECT_NE(cluster_->Get(Any(), "absent").code, Errc::kUnavailable);
    Post({{"saved", number}});
    ExpectPhase(ShutdownPhase::kSaved);

    for (const MachineId id : stopping) cluster_->node(id).Crash();
    Machine& survivor = cluster_->node(Any());
    survivor.Crash();
    survivor.Boot();
    world_.RunFor(10 * kSeconds);
    ExpectPhase(ShutdownPhase::kSaved);
    ExpectAllWrites(false);

    cluster_->BootAll();
    ASSERT_TRUE(cluster_->WaitReady(20 * kSeconds));
    world_.RunFor(5 * kSeconds);
    ExpectPhase(ShutdownPhase::kNone);
    ExpectAllWrites(true);
  }
  StopLoad();
  ExpectAllIsWell();
}

TEST_F(ShutdownScenarioTest, AWriteThatEndsAfterItsBeginningIsNotAcknowledged) {
  Form(3, {.shards = kShards});
  const MachineId entry = AwaitLeader(1);
  BeginToStopVotersOf(0);
  std::vector<Errc> codes;
  std::size_t acknowledged_late = 0;
  const std::function<void(const Operation&)> repeat = [&](const Operation& operation) {
    cluster_->Start(entry, operation, [&, operation](const OperationResult& result) {
      const bool known = std::ranges::all_of(
          cluster_->Up(), [&](MachineId id) { return PhaseAt(id) != ShutdownPhase::kNone; });
      acknowledged_late += known && result.code == Errc::kOk ? 1 : 0;
      result.code == Errc::kOk ? repeat(operation) : codes.push_back(result.code);
    });
  };
  for (const MachineId id : cluster_->Up()) {  // so that a write is always under way
    DiskTimes& times = cluster_->node(id).disk_times();
    times.min_sync = times.max_sync = 100 * kMillis;
  }
  repeat(PutTo(1));
  repeat(BatchTo(2, 3));
  Post({});
  world_.RunFor(5 * kSeconds);
  EXPECT_EQ(codes, std::vector(2, Errc::kOutcomeUnknown));
  EXPECT_EQ(acknowledged_late, 0U);
}

}  // namespace
}  // namespace decree::sim
