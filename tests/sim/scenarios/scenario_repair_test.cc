// Damaged rows are rebuilt in place, however the damage is found.
#include <gmock/gmock.h>

#include "kv/base/scope.h"
#include "kv/state/kv_rows.h"
#include "tests/sim/checkers/last_good_replica.h"
#include "tests/sim/scenarios/scenario_fixture.h"
#include "tests/sim/workload/damage_readers.h"

namespace decree::sim {
namespace {

using testing::HasSubstr;

class RepairScenarioTest : public ScenarioTest {
 protected:
  // Every key is then in the tables only, and the logs are trimmed.
  void FormWithKeys(MachineId machines, Storage storage = Storage::kMemory) {
    FormWithKeys(machines, {.storage = storage, .kept_log_bytes = 0});
  }
  void FormWithKeys(MachineId machines, ClusterOptions options) {
    options.shards = 1;
    options.flush_bytes = 500;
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
  // Call it when the damage is found.
  void ExpectRepairedInTime(MachineId at) {
    const Nanos found = world_.now();
    while (CountRepairs(*cluster_, at) == 0) {
      ASSERT_LT(world_.now() - found, kRepairTarget);
      world_.RunFor(50 * kMillis);
    }
    RecordProperty("repair_ms", static_cast<int>((world_.now() - found) / kMillis));
  }
  // Each put has a key of its own, and is sent whether or not earlier ones have ended.
  void KeepWriting(Nanos interval) {
    const std::string key = "w" + std::to_string(world_.now());
    const Operation put{.kind = OperationKind::kPut, .key = key, .value = key};
    cluster_->Start(leader_, put, [this, key](const OperationResult& result) {
      if (result.code != Errc::kOk) return;
      longest_pause_ = std::max(longest_pause_, written_.empty() ? 0 : world_.now() - written_at_);
      written_at_ = world_.now();
      written_.push_back(key);
    });
    world_.After(interval, writing_.Guard([this, interval] { KeepWriting(interval); }));
  }
  void StopWritingAndExpectAllKeys() {
    writing_.Cancel();
    cluster_->network().HealAll();
    ExpectRepaired();
    for (const std::string& key : written_) ASSERT_EQ(cluster_->Get(leader_, key).read.value, key);
    EXPECT_EQ(cluster_->Get(leader_, "a").read.value, "old");
  }
  // The learner is always many slots behind, and a copy takes many round trips.
  void DamageASoleVoterUnderWrites(Nanos delay) {
    world_.RunFor(10 * kSeconds);  // a cluster counts as settled without its learners
    cluster_->network().Slow(LinksBetween({1}, {2}), delay);
    KeepWriting(10 * kMillis);
    world_.RunFor(kSeconds);
    Damage(leader_);
    EXPECT_NE(cluster_->Get(leader_, "a", 100ms).code, Errc::kOk);
  }

  MachineId leader_ = 0;
  std::vector<MachineId> followers_;
  Scope writing_;
  std::vector<std::string> written_;
  Nanos written_at_ = 0;
  Nanos longest_pause_ = 0;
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

TEST_F(RepairScenarioTest, AVoterThatIsNeededVotesDuringItsTransfer) {
  FormWithKeys(3);
  cluster_->node(followers_[0]).Crash();
  cluster_->network().on_send = [](MachineId, Frame& frame) {
    if (frame.bulk) frame.to_node = NodeId{999};
  };
  Damage(leader_);
  EXPECT_EQ(cluster_->Get(leader_, "a").read.value, "old");
  for (int ms = 0; ms < 5'000; ++ms, world_.RunFor(kMillis)) ASSERT_TRUE(IsOpen(leader_));
  cluster_->network().on_send = nullptr;
  ExpectRepairedInTime(leader_);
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
  cluster_->network().on_send = [](MachineId, Frame& frame) {
    if (frame.bulk) frame.to_node = NodeId{999};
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

TEST_F(RepairScenarioTest, ASoleVoterTakesWritesDuringItsTransferOverASlowLink) {
  FormWithKeys(2, ClusterOptions());
  DamageASoleVoterUnderWrites(150 * kMillis);
  ExpectRepairedInTime(leader_);
  world_.RunFor(kSeconds);
  EXPECT_LT(longest_pause_, 500 * kMillis) << "less than the two round trips of a transfer";
  StopWritingAndExpectAllKeys();
}

TEST_F(RepairScenarioTest, ASoleVoterWithAFullLogStillFindsItsLearnerFarEnough) {
  FormWithKeys(2, {.log_goal_bytes = 1'000});
  DamageASoleVoterUnderWrites(300 * kMillis);
  ExpectRepairedInTime(leader_);
  StopWritingAndExpectAllKeys();
}

// The first copy takes so long that the disk's log has to drop the slots that follow it.
TEST_F(RepairScenarioTest, ACopyThatTheLogHasOutrunIsTakenAgain) {
  FormWithKeys(2, {.log_goal_bytes = 1'000});
  DamageASoleVoterUnderWrites(20 * kMillis);
  int frames = 0;
  const Nanos until = world_.now() + 8 * kSeconds;
  cluster_->network().on_send = [&](MachineId, Frame& frame) {
    if (frame.bulk && ++frames > 2 && world_.now() < until) frame.to_node = NodeId{999};
  };
  ExpectRepairedInTime(leader_);
  cluster_->network().on_send = nullptr;
  world_.RunFor(2 * kSeconds);
  // Had the first copy been installed, the replica would have stayed closed until the second.
  EXPECT_LT(longest_pause_, 600 * kMillis);
  StopWritingAndExpectAllKeys();
}

TEST_F(RepairScenarioTest, ACutLinkDoesNotDelayIt) {
  FormWithKeys(3);
  cluster_->network().CutBothWays({followers_[0]}, {followers_[1]});
  cluster_->node(followers_[0]).disk(0).DamageRow(ShardId{0}, "");
  Damage(followers_[0]);
  KeepWriting(50 * kMillis);
  ExpectRepairedInTime(followers_[0]);
  StopWritingAndExpectAllKeys();
}

TEST_F(RepairScenarioTest, ASourceThatOnlyARelayReachesWillDo) {
  FormWithKeys(4);
  Patch(R"({"repair":"off"})");
  std::erase(followers_, MachineWithout(0));
  cluster_->network().CutBothWays({followers_[0]}, {leader_, followers_[1]});
  cluster_->node(followers_[0]).disk(0).DamageRow(ShardId{0}, "");
  Damage(followers_[0]);
  ExpectRepairedInTime(followers_[0]);
  cluster_->network().HealAll();
  ExpectRepaired();
}

TEST_F(RepairScenarioTest, ReadinessAsksAroundACutLinkToo) {
  FormWithKeys(3);
  cluster_->network().CutBothWays({followers_[0]}, {followers_[1]});
  world_.RunFor(10 * kSeconds);
  const auto ready = std::make_shared<std::optional<Status>>();
  cluster_->node(followers_[0])
      .core()
      .CheckStrictReadiness(node::ReadinessScope::kAllVoters,
                            [ready](const Status& status) { *ready = status; });
  ASSERT_TRUE(world_.RunUntil([ready] { return ready->has_value(); }, 10 * kSeconds));
  EXPECT_TRUE(ready->value_or(Errc::kUnavailable));
}

TEST_F(RepairScenarioTest, ABackupFindsTheDamage) {
  FormWithKeys(3, Storage::kFiles);
  SimDisk& disk = cluster_->node(followers_[0]).disk(0);
  ASSERT_TRUE(ReadAsBackup(*cluster_, followers_[0], ShardId{0}));
  world_.RunFor(600 * kMillis);
  ASSERT_EQ(Alarms(), "[]");
  ASSERT_TRUE(disk.DamageFiles(ShardId{0}, ".sst", FileDamage::kFlippedBit));
  ASSERT_TRUE(ReadAsBackup(*cluster_, followers_[0], ShardId{0}));
  ExpectRepairedInTime(followers_[0]);
  ExpectRepaired();
}

TEST_F(RepairScenarioTest, AnIdleLeaderWithACutManifestServesItsRowsUntilItIsRepaired) {
  FormWithKeys(3, Storage::kFiles);
  PutAll(leader_, "new");
  ASSERT_TRUE(
      cluster_->node(leader_).disk(0).DamageFiles(ShardId{0}, "MANIFEST", FileDamage::kShort));
  for (int second = 0; second < 20; ++second) {
    world_.RunFor(kSeconds);
    ASSERT_EQ(cluster_->Get(leader_, "a").read.value, "new") << second;
  }
  PutAll(followers_[0], "newer");  // if the database was closed already, this finds the damage
  ExpectRepairedInTime(leader_);
  ExpectRepaired();
}

TEST_F(RepairScenarioTest, AComparisonFindsADamagedManifest) {
  FormWithKeys(3, Storage::kFiles);
  world_.RunFor(15 * kSeconds);
  SimDisk& disk = cluster_->node(followers_[0]).disk(0);
  ASSERT_TRUE(disk.DamageFiles(ShardId{0}, "MANIFEST", FileDamage::kShort));
  EXPECT_THAT(Admin("POST", "shards/0:check"), HasSubstr("/MANIFEST-"));
  ExpectRepairedInTime(followers_[0]);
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

// The voter has flushed its last write and restarted, so the other one cannot learn it from there.
TEST_F(RepairScenarioTest, TheLogOfARestartedVoterStillLeadsOn) {
  ClusterOptions options{.shards = 1};
  options.memory.row_cache_bytes = 0;
  Form(3, options);
  Patch(R"({"rebalance":"off"})");
  PutAll(1, "old");
  leader_ = AwaitLeader(0);
  followers_ = OthersThan(leader_);
  cluster_->node(followers_[0]).Crash();
  PutAll(leader_, "new");
  ASSERT_TRUE(ReadAsBackup(*cluster_, leader_, ShardId{0}));  // it flushes
  world_.RunFor(kSeconds);
  cluster_->node(followers_[1]).Crash();
  cluster_->node(leader_).Crash();
  cluster_->node(leader_).Boot();
  ASSERT_TRUE(world_.RunUntil([this] { return cluster_->node(leader_).started(); }, 10 * kSeconds));
  world_.RunFor(kSeconds);
  Damage(leader_);
  cluster_->node(leader_).disk(0).DamageRow(ShardId{0}, "");
  cluster_->node(followers_[0]).Boot();
  ExpectRepairedInTime(leader_);
  EXPECT_EQ(cluster_->Get(leader_, "a", 5s).read.value, "new");
  cluster_->BootAll();
  ExpectRepaired();
}

// The copy is from before a split, and the replica repeats the split from its log.
TEST_F(RepairScenarioTest, TheLogLeadsAcrossASplit) {
  ClusterOptions options{.shards = 1, .splits = true};
  options.memory.row_cache_bytes = 0;
  Form(3, options);
  world_.RunFor(10 * kSeconds);
  Patch(R"({"rebalance":"off"})");
  PutAll(1, "old");
  leader_ = AwaitLeader(0);
  followers_ = OthersThan(leader_);
  const auto isolate_at_split = [this](ReplicaKey, const auto&, const consensus::Output& output) {
    const bool votes = output.persist && !output.persist->votes.empty();
    if (votes && output.persist->votes.back().decree.kind == consensus::DecreeKind::kSplit)
      cluster_->network().Isolate(followers_[0], true, true, 3);
  };
  cluster_->network().core_checker().on_step = isolate_at_split;
  Admin("POST", "shards/0:split");
  ASSERT_TRUE(WaitUntil([this] { return cluster_->ranges().splits() == 1; }, 60 * kSeconds));
  world_.RunFor(5 * kSeconds);
  PutAll(leader_, "new");
  cluster_->node(followers_[1]).Crash();
  cluster_->network().core_checker().on_step = nullptr;
  ASSERT_EQ(cluster_->Status(followers_[0], ShardId{0}).value().range->depth, 0);
  cluster_->network().on_send = [](MachineId, Frame& frame) {
    if (frame.kind == FrameKind::kEnvelopes) frame.to_node = NodeId{999};
  };
  cluster_->network().HealAll();
  cluster_->node(leader_).disk(0).DamageRow(ShardId{0}, "");
  Damage(leader_, cluster_->KeyOf(ShardId{0}));
  ExpectRepairedInTime(leader_);
  cluster_->network().on_send = nullptr;
  for (char key = 'a'; key <= 'p'; ++key)
    EXPECT_EQ(cluster_->Get(leader_, {key}, 5s).read.value, "new");
  cluster_->BootAll();
  ExpectRepaired();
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
