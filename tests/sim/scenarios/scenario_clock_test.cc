// Wrong wall clocks, corrections and restarts: keys live for their TTL, and no longer.
#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

constexpr std::int64_t kTwoHoursMs = 7'200'000;

class ClockScenarioTest : public ScenarioTest {
 protected:
  OperationResult PutWithTtl(std::uint32_t shard, const std::string& idempotency_key = {}) {
    Operation put;
    put.kind = OperationKind::kPut;
    put.key = cluster_->KeyOf(ShardId{shard});
    put.ttl_ms = 60'000;
    put.idempotency_key = idempotency_key;
    put.timeout = 10s;
    return cluster_->Do(1, put);
  }
  OperationResult Read(std::uint32_t shard) {
    return cluster_->Get(1, cluster_->KeyOf(ShardId{shard}), 10s);
  }
  void PutEverywhere() {
    written_ = world_.now();
    for (std::uint32_t shard = 0; shard < cluster_->options().shards; ++shard) {
      ASSERT_EQ(PutWithTtl(shard).code, Errc::kOk);
    }
  }
  // `true_clock` is a machine whose clock is right now.
  void ExpectTheyLiveOneMinute(MachineId true_clock) {
    world_.RunFor(written_ + 57 * kSeconds - world_.now());
    const auto expiry = static_cast<double>(cluster_->node(true_clock).worker(0).WallNow() + 3000);
    for (std::uint32_t shard = 0; shard < cluster_->options().shards; ++shard) {
      const OperationResult got = Read(shard);
      EXPECT_EQ(got.code, Errc::kOk) << "shard " << shard;
      EXPECT_NEAR(static_cast<double>(got.read.expires_at_ms), expiry, 1500) << "shard " << shard;
    }
    world_.RunFor(6 * kSeconds);
    for (std::uint32_t shard = 0; shard < cluster_->options().shards; ++shard) {
      EXPECT_EQ(Read(shard).code, Errc::kNotFound) << "shard " << shard;
    }
    for (const std::string& failure : world_.failures()) ADD_FAILURE() << failure;
  }
  void StepAllClocks(std::int64_t by_ms) {
    for (MachineId id = 1; id <= cluster_->size(); ++id) cluster_->node(id).JumpWall(by_ms);
    world_.RunFor(5 * kSeconds);
  }
  void RestartAll() {
    for (MachineId id = 1; id <= cluster_->size(); ++id) cluster_->node(id).Crash();
    world_.RunFor(10 * kSeconds);
    cluster_->BootAll();
    world_.RunFor(5 * kSeconds);
  }
  std::string Alarms() {
    const auto answer = cluster_->Admin(1, "GET", "/v1/admin/cluster");
    return answer ? boost::json::serialize(boost::json::parse(answer->body).at("alarms")) : "none";
  }

  Nanos written_ = 0;
};

TEST_F(ClockScenarioTest, KeysWrittenAfterACorrectionSurviveARestart) {
  Form(1);
  StepAllClocks(kTwoHoursMs);
  PutEverywhere();
  RestartAll();
  ExpectTheyLiveOneMinute(1);
}

TEST_F(ClockScenarioTest, IdleShardsStoreAStepOfAllClocks) {
  Form(3);
  for (const std::int64_t step : {kTwoHoursMs, -2 * kTwoHoursMs}) {
    PutEverywhere();
    StepAllClocks(step);
    RestartAll();
    ExpectTheyLiveOneMinute(1);
  }
}

TEST_F(ClockScenarioTest, OneWrongClockExpiresNothingInARestartAndRaisesAnAlarm) {
  Form(3);
  for (const std::int64_t error : {kTwoHoursMs, -kTwoHoursMs}) {
    PutEverywhere();
    cluster_->node(2).JumpWall(error);
    RestartAll();
    EXPECT_NE(Alarms().find("the clock of node 2 is 7200 s"), std::string::npos) << Alarms();
    ExpectTheyLiveOneMinute(1);
    cluster_->node(2).JumpWall(-error);
    world_.RunFor(5 * kSeconds);
    EXPECT_EQ(Alarms(), "[]");
  }
}

TEST_F(ClockScenarioTest, AFastClockExpiresNothingWhileTheThirdNodeIsDown) {
  Form(3);
  PutEverywhere();
  cluster_->node(2).JumpWall(kTwoHoursMs);
  cluster_->node(3).KeepOff(true);
  RestartAll();
  EXPECT_NE(Alarms().find("no majority agrees"), std::string::npos) << Alarms();
  cluster_->node(3).KeepOff(false);
  cluster_->BootAll();
  ExpectTheyLiveOneMinute(1);
}

TEST_F(ClockScenarioTest, ACorrectionKeepsIdempotencyAnswers) {
  Form(1);
  const OperationResult first = PutWithTtl(0, "once");
  ASSERT_EQ(first.code, Errc::kOk);
  StepAllClocks(kTwoHoursMs);
  RestartAll();
  EXPECT_EQ(PutWithTtl(0, "once").command.version, first.command.version);
}

TEST_F(ClockScenarioTest, TheOffsetMovesWithTheShard) {
  Form(1);
  StepAllClocks(kTwoHoursMs);
  PutEverywhere();
  for (int i = 0; i < 2; ++i) cluster_->Add().JumpWall(kTwoHoursMs);
  std::string problem;
  ASSERT_TRUE(cluster_->WaitReady(10 * kSeconds));
  ASSERT_TRUE(cluster_->WaitSettled(20 * kSeconds, &problem)) << problem;
  world_.RunFor(5 * kSeconds);
  RestartAll();
  ExpectTheyLiveOneMinute(3);
}

}  // namespace
}  // namespace decree::sim
