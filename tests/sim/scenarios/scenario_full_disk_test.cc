// Disks on which only the reserve is left, with whole nodes.
#include "kv/api/implicit_session.h"
#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

using store::SpacePressure;

class FullDiskScenarioTest : public ScenarioTest {
 protected:
  void SetUp() override {
    ClusterOptions options;
    options.shards = 1;
    Form(3, options);
    Patch(R"({"rebalance":"off"})");
    leader_ = AwaitLeader(0);
    ASSERT_EQ(Put("old"), Errc::kOk);
  }

  void Set(const std::vector<MachineId>& machines, SpacePressure pressure) {
    for (const MachineId id : machines) cluster_->node(id).disk(0).SetPressure(pressure);
    world_.RunFor(200 * kMillis);
  }
  Errc Put(const std::string& key) { return cluster_->Put(leader_, key, "v").code; }
  Errc Delete(MachineId at, const std::string& key) {
    return cluster_->Do(at, {.kind = OperationKind::kDelete, .key = key}).code;
  }
  std::size_t CountAlarms() {
    const auto answer = cluster_->Admin(leader_, "GET", "/v1/admin/cluster");
    return boost::json::parse(answer.value().body).at("alarms").as_array().size();
  }
  Slot AppliedOn(MachineId at) { return cluster_->Status(at, ShardId{0}).value().applied; }

  MachineId leader_ = 0;
};

TEST_F(FullDiskScenarioTest, WhenAllAreFullOnlyGrowthIsRefusedUntilThereIsSpace) {
  Set({1, 2, 3}, SpacePressure::kCritical);
  EXPECT_EQ(Put("new"), Errc::kNoSpace);
  EXPECT_EQ(AwaitLeader(0), leader_);
  EXPECT_EQ(CountAlarms(), 4U) << "each disk, and the shards that cannot write";
  EXPECT_EQ(cluster_->Get(leader_, "new").code, Errc::kNotFound);
  EXPECT_EQ(cluster_->Get(leader_, "old").code, Errc::kOk);
  EXPECT_EQ(Delete(OthersThan(leader_).front(), "old"), Errc::kOk) << "in a new session";
  Set({1, 2, 3}, SpacePressure::kNone);
  world_.RunFor(1 * kSeconds);
  EXPECT_EQ(Put("new"), Errc::kOk);
  EXPECT_EQ(CountAlarms(), 0U);
  ExpectAllIsWell();
}

TEST_F(FullDiskScenarioTest, OneFullDiskStopsNoWriteAndItsReplicaCatchesUpLater) {
  Set({leader_}, SpacePressure::kCritical);
  EXPECT_EQ(Put("new"), Errc::kOk);
  const MachineId successor = AwaitLeader(0);
  EXPECT_NE(successor, leader_);
  world_.RunFor(1 * kSeconds);
  EXPECT_LT(AppliedOn(leader_), AppliedOn(successor));
  Set({leader_}, SpacePressure::kNone);
  world_.RunFor(2 * kSeconds);
  EXPECT_EQ(AppliedOn(leader_), AppliedOn(successor));
  ExpectAllIsWell();
}

TEST_F(FullDiskScenarioTest, ALeaderWithSpaceProtectsTheReserveOfItsMajority) {
  Set(OthersThan(leader_), SpacePressure::kCritical);
  const Errc unaware = Put("first");
  EXPECT_TRUE(unaware == Errc::kOk || unaware == Errc::kOutcomeUnknown) << ErrcName(unaware);
  EXPECT_EQ(Put("second"), Errc::kNoSpace);
  EXPECT_EQ(Delete(leader_, "old"), Errc::kOk);
}

// The shard's leader has space, the others have none, and its reports no longer get an answer.
class OutdatedFullDisksTest : public FullDiskScenarioTest {
 protected:
  void SetUp() override {
    FullDiskScenarioTest::SetUp();
    const MachineId placement = AwaitLeader(kPlacementShard.value);
    Set({placement}, SpacePressure::kFull);  // so that another node leads the shard
    ASSERT_EQ(Put("first"), Errc::kOk);
    leader_ = AwaitLeader(0);
    ASSERT_NE(leader_, placement);
    Set(OthersThan(leader_), SpacePressure::kFull);
    world_.RunFor(2 * kSeconds);
    ASSERT_EQ(Put("second"), Errc::kNoSpace);
    third_ = 1 + 2 + 3 - leader_ - placement;
    ASSERT_EQ(Delete(third_, "old"), Errc::kOk);
    // A cut link would not stop its reports, because another node relays them.
    cluster_->network().on_send = [this](MachineId to, Frame& frame) {
      const bool calls =
          frame.from == leader_ && to != leader_ && frame.kind == FrameKind::kRequest;
      if (calls) frame.to_node = NodeId{99};
    };
  }

  // An idle shard would sleep, and elect another leader anyway.
  void KeepBusyWithOthersAt(SpacePressure pressure) {
    for (int i = 0; i < 25; ++i) {
      Set(OthersThan(leader_), pressure);
      ASSERT_EQ(Delete(third_, "old"), Errc::kOk);
    }
    ASSERT_EQ(AwaitLeader(0), leader_);
  }

  MachineId third_ = 0;  // leads neither the shard nor the placement group
};

TEST_F(OutdatedFullDisksTest, ALeaderThatCannotHearOfFreedSpaceStepsDown) {
  KeepBusyWithOthersAt(SpacePressure::kNone);
  EXPECT_EQ(cluster_->Put(third_, "second", "v").code, Errc::kOk);
}

TEST_F(OutdatedFullDisksTest, ElectedAgainItRefusesInsteadOfSteppingDown) {
  KeepBusyWithOthersAt(SpacePressure::kFull);
  EXPECT_EQ(cluster_->Put(third_, "second", "v").code, Errc::kNoSpace);
  // It has stepped down once, and any voter can win an election.
  for (int i = 0; i < 20 && AwaitLeader(0) != leader_; ++i) {
    const MachineId winner = AwaitLeader(0);
    cluster_->network().CutBothWays({winner}, OthersThan(winner));
    Delete(1 + 2 + 3 - leader_ - winner, "old");
    cluster_->network().HealAll();
    world_.RunFor(200 * kMillis);
  }
  ASSERT_EQ(AwaitLeader(0), leader_);
  EXPECT_EQ(cluster_->Put(third_, "second", "v").code, Errc::kNoSpace);
  EXPECT_EQ(AwaitLeader(0), leader_);
}

TEST_F(FullDiskScenarioTest, ARepeatInAnHttpSessionStillGetsItsFirstAnswer) {
  Operation put{.kind = OperationKind::kPut, .key = "k", .session = {7, 1, 1, ImplicitlyOpened(1)}};
  const std::uint64_t version = cluster_->Do(leader_, put).command.version;
  ASSERT_NE(version, 0U);
  Set({1, 2, 3}, SpacePressure::kFull);
  EXPECT_EQ(cluster_->Do(leader_, put).command.version, version);
  ++put.session.sequence;
  EXPECT_EQ(cluster_->Do(leader_, put).code, Errc::kNoSpace);
}

TEST_F(FullDiskScenarioTest, ARepeatedIdempotencyKeyStillGetsItsFirstAnswer) {
  Operation put{.kind = OperationKind::kPut, .key = "k", .value = "v", .idempotency_key = "1"};
  const OperationResult first = cluster_->Do(leader_, put);
  Set({1, 2, 3}, SpacePressure::kFull);
  const OperationResult again = cluster_->Do(leader_, put);
  EXPECT_EQ(again.code, Errc::kOk) << again.detail;
  EXPECT_EQ(again.command.version, first.command.version);
  put.idempotency_key = "2";
  EXPECT_EQ(cluster_->Do(leader_, put).code, Errc::kNoSpace);
}

}  // namespace
}  // namespace decree::sim
