// Damaged rows are rebuilt in place, however the damage is found.
#include <gmock/gmock.h>

#include "kv/state/kv_rows.h"
#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

using testing::HasSubstr;

class RepairScenarioTest : public ScenarioTest {
 protected:
  // Every key is then in the tables only, and the logs are trimmed.
  void FormWithKeys(MachineId machines, Storage storage = Storage::kMemory) {
    ClusterOptions options{
        .shards = 1, .storage = storage, .flush_bytes = 500, .kept_log_bytes = 0};
    options.memory.row_cache_bytes = options.memory.log_tail_bytes = 0;
    options.memory.head_cache_bytes = 0;
    options.snapshots_from_followers = false;
    options.inline_snapshot_bytes = 0;
    Form(machines, options);
    Patch(R"({"rebalance":"off"})");
    PutAll(1, "old");
    leader_ = AwaitLeader(0);
    followers_ = OthersThan(leader_);
  }
  void PutAll(MachineId at, const std::string& value) {
    for (char key = 'a'; key <= 'p'; ++key)
      ASSERT_EQ(cluster_->Put(at, {key}, value).code, Errc::kOk);
    world_.RunFor(kSeconds);
  }
  void Damage(MachineId at, const std::string& key = "a") {
    ASSERT_TRUE(cluster_->node(at).disk(0).DamageRow(ShardId{0}, store::DataKey(key)));
  }
  std::string Admin(const char* method, const std::string& target) {
    return cluster_->Admin(cluster_->Up().front(), method, "/v1/admin/" + target).value().body;
  }
  std::string Alarms() {
    return serialize(boost::json::parse(Admin("GET", "cluster")).at("alarms"));
  }
  bool IsOpen(MachineId at) { return cluster_->Status(at, ShardId{0}).value().has_snapshot; }
  void ExpectRepaired() {
    world_.RunFor(15 * kSeconds);
    EXPECT_EQ(Alarms(), "[]");
    EXPECT_THAT(Admin("POST", "shards/0:check"), HasSubstr(R"("equal":true)"));
    EXPECT_THAT(world_.failures(), testing::IsEmpty());
  }

  MachineId leader_ = 0;
  std::vector<MachineId> followers_;
};

TEST_F(RepairScenarioTest, AReadFindsTheDamageAndIsAnsweredElsewhere) {
  FormWithKeys(3);
  const auto voters = VotersOf(0);
  Damage(leader_);
  EXPECT_EQ(cluster_->Get(leader_, "a").read.value, "old");
  world_.RunFor(600 * kMillis);
  EXPECT_THAT(Alarms(), HasSubstr(R"("replica_damaged","node":)" + std::to_string(leader_)));
  ExpectRepaired();
  EXPECT_EQ(VotersOf(0), voters);
}

TEST_F(RepairScenarioTest, AWriteFindsTheDamageOfTwoReplicas) {
  FormWithKeys(3);
  Damage(leader_);
  Damage(followers_[0]);
  PutAll(leader_, "new");
  ExpectRepaired();
}

TEST_F(RepairScenarioTest, AComparisonFindsTheDamage) {
  FormWithKeys(3);
  for (const MachineId at : followers_) Damage(at);
  EXPECT_THAT(Admin("POST", "shards/0:check"), HasSubstr("unreadable"));
  ExpectRepaired();
}

TEST_F(RepairScenarioTest, AMoveFindsTheDamageOfItsSender) {
  FormWithKeys(4);
  Damage(leader_);
  const std::string move = StartMove(0, followers_[0], MachineWithout(0));
  EXPECT_TRUE(WaitUntil([&] { return StageOf(move) == "done"; }, 20 * kSeconds));
  ExpectRepaired();
}

TEST_F(RepairScenarioTest, TheLastCopyServesWhatItCanRead) {
  FormWithKeys(1);
  Damage(1);
  EXPECT_EQ(cluster_->Get(1, "a").code, Errc::kCorruption);
  EXPECT_THAT(cluster_->Put(1, "a", "new").detail, HasSubstr("damaged"));
  world_.RunFor(60 * kSeconds);
  EXPECT_EQ(cluster_->Get(1, "b").read.value, "old");
  EXPECT_EQ(cluster_->Put(1, "b", "new").code, Errc::kOk);
  EXPECT_THAT(Alarms(), HasSubstr("replica_damaged"));
}

TEST_F(RepairScenarioTest, AReadThatFailsOnceIsForgotten) {
  FormWithKeys(1);
  cluster_->node(1).disk(0).DamageRow(ShardId{0}, "");
  world_.RunFor(kSeconds);
  EXPECT_THAT(Alarms(), HasSubstr("replica_damaged"));
  ExpectRepaired();
}

TEST_F(RepairScenarioTest, AVoterThatIsNeededWaitsForItsRepair) {
  FormWithKeys(3);
  cluster_->node(followers_[0]).Crash();
  Damage(leader_);
  EXPECT_EQ(cluster_->Get(leader_, "a").read.value, "old");
  for (int ms = 0; ms < 5'000; ++ms, world_.RunFor(kMillis)) ASSERT_TRUE(IsOpen(leader_));
  cluster_->BootAll();
  ExpectRepaired();
}

TEST_F(RepairScenarioTest, ADamagedVoterDoesNotBlockTheReplacementOfADeadOne) {
  FormWithKeys(4);
  Patch(R"({"dead_node_delay_s":1})");
  const MachineId spare = MachineWithout(0);
  std::erase(followers_, spare);
  cluster_->node(followers_[0]).Crash();
  Damage(leader_);
  EXPECT_EQ(cluster_->Get(leader_, "a").read.value, "old");
  EXPECT_TRUE(WaitUntil([&] { return ReplicaOn(spare, 0) != ReplicaId(); }, 40 * kSeconds));
  ExpectRepaired();
}

TEST_F(RepairScenarioTest, AVoterThatIsFarBehindCannotStandIn) {
  FormWithKeys(3);
  const MachineId behind = followers_[0];
  cluster_->node(behind).Crash();
  PutAll(leader_, "new");
  Damage(leader_);
  EXPECT_EQ(cluster_->Get(leader_, "a").read.value, "new");
  cluster_->network().on_send = [behind](MachineId to, Frame& frame) {
    if (frame.bulk && frame.from == behind && to != behind) frame.to_node = NodeId{999};
  };
  cluster_->BootAll();
  for (int ms = 0; ms < 8'000; ++ms, world_.RunFor(kMillis)) ASSERT_TRUE(IsOpen(leader_));
  cluster_->network().on_send = nullptr;
  ExpectRepaired();
}

TEST_F(RepairScenarioTest, AReplicaWhoseRepairKeepsFailingIsRebuiltElsewhere) {
  FormWithKeys(4);
  const MachineId spare = MachineWithout(0);
  cluster_->network().on_send = [this](MachineId, Frame& frame) {
    if (frame.bulk && frame.from == leader_) frame.to_node = NodeId{999};
  };
  Damage(leader_);
  EXPECT_EQ(cluster_->Get(leader_, "a").read.value, "old");
  EXPECT_TRUE(WaitUntil([&] { return ReplicaOn(spare, 0) != ReplicaId(); }, 120 * kSeconds));
  cluster_->network().on_send = nullptr;
  ExpectRepaired();
}

TEST_F(RepairScenarioTest, ASoleVoterStaysOpenUntilItsLearnerHasEveryWrite) {
  FormWithKeys(2);
  cluster_->network().Slow(LinksBetween({1}, {2}), 30 * kMillis);
  Damage(leader_);
  EXPECT_NE(cluster_->Get(leader_, "a", 100ms).code, Errc::kOk);
  for (const Nanos end = world_.now() + 4 * kSeconds; world_.now() < end;) {
    ASSERT_EQ(cluster_->Put(leader_, "b", "new", 100ms).code, Errc::kOk);
    world_.RunFor(10 * kMillis);
  }
  ExpectRepaired();
}

TEST_F(RepairScenarioTest, TheOldRowsStayWhileTheOnlySourceIsBehind) {
  FormWithKeys(3, Storage::kFiles);
  cluster_->node(followers_[0]).Crash();
  PutAll(leader_, "new");
  cluster_->node(followers_[1]).Crash();
  Machine& damaged = cluster_->node(leader_);
  damaged.Crash();
  ASSERT_TRUE(damaged.disk(0).DamageFiles(ShardId{0}, ".sst", FileDamage::kMissing));
  damaged.Boot();
  cluster_->node(followers_[0]).Boot();
  world_.RunFor(10 * kSeconds);
  EXPECT_NE(cluster_->Get(leader_, "a").code, Errc::kOk);
  EXPECT_FALSE(damaged.disk(0).DamageFiles(ShardId{0}, ".sst", FileDamage::kMissing))
      << "it has new rows";
  cluster_->BootAll();
  ExpectRepaired();
  EXPECT_EQ(cluster_->Get(leader_, "a").read.value, "new");
}

TEST_F(RepairScenarioTest, APowerLossAtAnyStepLosesNothing) {
  FormWithKeys(3, Storage::kFiles);
  Machine& damaged = cluster_->node(followers_[0]);
  int interrupted = 0;
  for (std::uint64_t call = 1; call <= 45; ++call) {
    damaged.Crash();
    ASSERT_TRUE(damaged.disk(0).DamageFiles(ShardId{0}, ".sst", FileDamage::kShort));
    bool fetches = false;
    cluster_->network().on_send = [&](MachineId, Frame& frame) { fetches = fetches || frame.bulk; };
    damaged.Boot();
    ASSERT_TRUE(world_.RunUntil([&] { return fetches; }, 5 * kSeconds));
    damaged.CrashInDiskCall(call);
    world_.RunFor(200 * kMillis);
    fetches = false;
    damaged.Boot();
    world_.RunFor(300 * kMillis);
    cluster_->network().on_send = nullptr;
    interrupted += fetches ? 1 : 0;
    ASSERT_TRUE(IsOpen(damaged.id())) << call;
  }
  EXPECT_THAT(interrupted, testing::AllOf(testing::Gt(5), testing::Lt(40))) << "steps are left out";
  ExpectRepaired();
}

TEST_F(RepairScenarioTest, DamageThatKeepsReturningRetiresTheDisk) {
  FormWithKeys(3);
  for (int i = 0; i < 4; ++i) {
    ASSERT_THAT(world_.failures(), testing::IsEmpty());
    cluster_->node(3).disk(0).DamageRow(ShardId{0}, "");
    world_.RunFor(3 * kSeconds);
  }
  EXPECT_THAT(world_.failures(),
              testing::ElementsAre(HasSubstr("damaged again after each repair")));
}

}  // namespace
}  // namespace decree::sim
