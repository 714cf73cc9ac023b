// What a read snapshot survives, what it costs, and how it ends.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "kv/api/transaction.h"
#include "kv/routing/read_snapshots.h"
#include "server/node/read_snapshot/read_snapshot_steps.h"
#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

class SnapshotScenarioTest : public ScenarioTest {
 protected:
  using Snapshot = std::shared_ptr<const ReadSnapshotId>;
  static constexpr int kKeys = 40;

  void PutAll(const std::string& value) {
    for (int i = 0; i < kKeys; ++i) {
      ASSERT_EQ(cluster_->Put(1, "k" + std::to_string(i), value).code, Errc::kOk);
    }
  }
  OperationResult TryTake(const TakeReadSnapshot& take = {}, MachineId at = 1) {
    return cluster_->Do(at, TakeSnapshotOperation(take, 5s));
  }
  Snapshot Take(const TakeReadSnapshot& take = {}, MachineId at = 1) {
    const OperationResult taken = TryTake(take, at);
    EXPECT_EQ(taken.code, Errc::kOk) << taken.detail;
    return taken.snapshot;
  }
  OperationResult GetAt(const Snapshot& snapshot, const std::string& key, MachineId at = 1) {
    return cluster_->Do(at, {.key = key, .snapshot = snapshot});
  }
  OperationResult ScanAt(const Snapshot& snapshot, MachineId at = 1) {
    Operation scan = ToOperation({.prefix = "k"}, 2s);
    scan.snapshot = snapshot;
    return cluster_->Do(at, scan);
  }
  void ExpectAll(const Snapshot& snapshot, const std::string& value, MachineId at = 1) {
    const OperationResult page = ScanAt(snapshot, at);
    ASSERT_EQ(page.code, Errc::kOk) << page.detail;
    EXPECT_EQ(page.scan.rows.size(), kKeys);
    EXPECT_THAT(page.scan.rows, testing::Each(testing::Field(&ScanRow::value, value)));
    EXPECT_EQ(GetAt(snapshot, "k7", at).read.value, value);
  }
  node::ReadSnapshotFigures FiguresOf(MachineId at) {
    node::ReadSnapshotFigures figures;
    cluster_->node(at).core().Figures(
        [&figures](const node::NodeFigures& all) { figures = all.read_snapshots; });
    world_.RunFor(10 * kMillis);
    return figures;
  }
  // Writes to every shard all the time, so that a snapshot needs a pause.
  void KeepWriting(MachineId at = 1) {
    for (std::uint32_t shard = 0; shard < cluster_->options().shards; ++shard) {
      WriteAgain(at, cluster_->KeyOf(ShardId{shard}, "busy"));
    }
  }
  void WriteAgain(MachineId at, const std::string& key) {
    const std::shared_ptr<Life> life = cluster_->node(at).life();
    cluster_->Start(at, {OperationKind::kPut, key, "v"}, [=, this](const OperationResult& put) {
      if (!life->alive) return;
      failed_puts_ += put.code == Errc::kOk ? 0 : 1;
      WriteAgain(at, key);
    });
  }
  void TakeAgain(MachineId at) {
    cluster_->Start(at, TakeSnapshotOperation({.ttl_ms = 1}, 10s),
                    [=, this](const OperationResult& taken) {
                      if (taken.code == Errc::kCancelled) return;
                      EXPECT_EQ(taken.code, Errc::kOk) << taken.detail;
                      ++taken_;
                      TakeAgain(at);
                    });
  }

  int failed_puts_ = 0;
  int taken_ = 0;
};

TEST_F(SnapshotScenarioTest, OfAnIdleStorePausesNothingAndWritesNoLog) {
  Form(3);
  PutAll("old");
  world_.RunFor(30 * kSeconds);
  const MachineId leader = AwaitLeader(1);
  const Slot chosen = cluster_->Status(leader, ShardId{1}).value().chosen;
  const Snapshot snapshot = Take();
  EXPECT_EQ(cluster_->Status(leader, ShardId{1}).value().chosen, chosen);
  PutAll("new");
  for (MachineId at = 1; at <= 3; ++at) {
    ExpectAll(snapshot, "old", at);
    EXPECT_EQ(FiguresOf(at).pauses, 0U);
  }
}

TEST_F(SnapshotScenarioTest, HoldsNoWriteWithoutAnEarlierOneIfAPinIsLate) {
  Form(3, {.shards = 8});
  world_.RunFor(15 * kSeconds);
  std::map<MachineId, std::string> key_led_by;
  for (const auto& [shard, leader] : Leaders()) {
    key_led_by[leader] = cluster_->KeyOf(ShardId{shard}, "k");
    ASSERT_EQ(cluster_->Put(leader, key_led_by[leader], "old").code, Errc::kOk);
  }
  const MachineId near = AwaitLeader(0);  // it coordinates
  const MachineId far = OthersThan(near).front();
  Take();  // so that it knows the leaders
  cluster_->network().Clog({{near, far}});
  Snapshot snapshot;
  cluster_->Start(near, TakeSnapshotOperation({}, 5s),
                  [&](const OperationResult& taken) { snapshot = taken.snapshot; });
  world_.RunFor(5 * kMillis);
  for (const MachineId at : {near, far})
    ASSERT_EQ(cluster_->Put(at, key_led_by.at(at), "new").code, Errc::kOk);
  cluster_->network().Unclog({{near, far}});
  ASSERT_TRUE(world_.RunUntil([&] { return snapshot != nullptr; }, 5 * kSeconds));
  EXPECT_EQ(GetAt(snapshot, key_led_by.at(far)).read.value, "new");
  EXPECT_EQ(GetAt(snapshot, key_led_by.at(near)).read.value, "new");
}

TEST_F(SnapshotScenarioTest, OfATagPausesNothingOnABusyStore) {
  Form(3);
  cluster_->Put(1, "{t}a", "old");
  KeepWriting();
  const Snapshot snapshot = Take({.prefix = "{t}"});
  cluster_->Put(1, "{t}a", "new");
  EXPECT_EQ(GetAt(snapshot, "{t}a", 2).read.value, "old");
  EXPECT_EQ(GetAt(snapshot, "other").code, Errc::kInvalidArgument);
  for (MachineId at = 1; at <= 3; ++at) EXPECT_EQ(FiguresOf(at).pauses, 0U);
}

TEST_F(SnapshotScenarioTest, OfATagWaitsForAPreparedWrite) {
  Form(3);
  const ShardId shard = cluster_->ranges().Locate("{t}a");
  const txn::Attempt attempt{{1, 1}, ShardId{(shard.value + 1) % 4}, UINT64_MAX / 2, 60'000, {}};
  Command prepare = txn::StepCommand(txn::Prepare{.attempt = attempt, .positions = {0}});
  prepare.ops.push_back({.key = "{t}a", .value = "prepared"});
  ASSERT_EQ(cluster_->Do(1, ShardCall(shard, Method::kWrite, Encode(prepare), 2s)).command.code,
            Errc::kOk);
  EXPECT_EQ(TryTake({.prefix = "{t}"}).code, Errc::kBusy);
  EXPECT_EQ(TryTake().code, Errc::kUnavailable);
  EXPECT_EQ(TryTake({.prefix = "{t}b"}).code, Errc::kOk);
}

TEST_F(SnapshotScenarioTest, AHundredClientsPauseWritesForATwentiethOfTheTime) {
  Form(3);
  KeepWriting();
  for (int client = 0; client < 100; ++client) TakeAgain(1 + client % 3);
  world_.RunFor(5 * kSeconds);
  EXPECT_GE(taken_, 300);
  EXPECT_EQ(failed_puts_, 0);
  const node::ReadSnapshotFigures figures = FiguresOf(AwaitLeader(0));
  ASSERT_GT(figures.pauses, 1U);
  EXPECT_LE(figures.paused - figures.paused / figures.pauses, Duration(5s) / 20);
}

TEST_F(SnapshotScenarioTest, NoPauseBeginsWhileAShardHasNoLeader) {
  Form(3, {.replicas = 1});
  Patch(R"({"rebalance":"off"})");
  const MachineId coordinator = AwaitLeader(0);
  if (AwaitLeader(1) == coordinator) {
    const std::string move = StartMove(1, coordinator, MachineWithout(1));
    ASSERT_TRUE(WaitUntil([&] { return StageOf(move) == "done"; }, 10 * kSeconds));
  }
  WriteAgain(coordinator, cluster_->KeyOf(ShardId{0}));
  cluster_->node(AwaitLeader(1)).Crash();
  const OperationResult taken = TryTake({}, coordinator);
  EXPECT_EQ(taken.code, Errc::kUnavailable);
  EXPECT_THAT(taken.detail, testing::HasSubstr("shard"));
  EXPECT_EQ(FiguresOf(coordinator).pauses, 0U);
}

// The step runs on the first worker, and waits at a replica of the second.
TEST_F(SnapshotScenarioTest, ANodeCanBeDestroyedWhileAStepWaitsOnAnotherWorker) {
  Form(1, {.shards = 2, .workers = 2});
  const node::ReadSnapshotStep step{
      node::ReadSnapshotStep::Kind::kPinFollower,
      1,
      {{ShardId{1}, cluster_->ranges().DepthOf(ShardId{1}), Slot{999}}},
      1000};
  bool answered = false;
  cluster_->node(1).core().OnRequest({}, MakeCall<Method::kReadSnapshotStep>({}, 2000, step),
                                     [&answered](const RpcResponse&) { answered = true; });
  world_.RunFor(100 * kMillis);
  ASSERT_FALSE(answered);
  cluster_->node(1).Crash();
  cluster_->node(1).Boot();
  ASSERT_TRUE(cluster_->WaitReady(10 * kSeconds));
  EXPECT_EQ(TryTake().code, Errc::kOk);
}

TEST_F(SnapshotScenarioTest, APauseEndsByItselfWhenItsCoordinatorIsSilent) {
  using Kind = node::ReadSnapshotStep::Kind;
  Form(3);
  const MachineId leader = AwaitLeader(1);
  const auto send = [&](Kind kind, std::uint64_t attempt) {
    const node::ReadSnapshotStep step{
        kind, attempt, {{ShardId{1}, cluster_->ranges().DepthOf(ShardId{1})}}, 300};
    Errc code = Errc::kOutcomeUnknown;
    cluster_->node(leader).core().OnRequest(
        {}, MakeCall<Method::kReadSnapshotStep>({}, 1000, step), [&code](const RpcResponse& got) {
          code = DecodeResponse<Method::kReadSnapshotStep>(got).value().answers.at(0).code;
        });
    world_.RunUntil([&code] { return code != Errc::kOutcomeUnknown; }, 1 * kSeconds);
    return code;
  };
  const Nanos began = world_.now();
  ASSERT_EQ(send(Kind::kDrain, 1), Errc::kOk);
  ASSERT_EQ(send(Kind::kFreezeAndPin, 1), Errc::kOk);
  const std::string key = cluster_->KeyOf(ShardId{1});
  EXPECT_EQ(cluster_->Do(leader, {.key = key}).code, Errc::kNotFound);
  EXPECT_LT(world_.now() - began, 250 * kMillis) << "reads do not wait";
  EXPECT_EQ(cluster_->Put(leader, key, "v").code, Errc::kOk);
  EXPECT_GT(world_.now() - began, 250 * kMillis);
  EXPECT_LT(world_.now() - began, 600 * kMillis);
  EXPECT_EQ(send(Kind::kDrain, 2), Errc::kBusy) << "the node refuses other coordinators too";
}

TEST_F(SnapshotScenarioTest, OutlivesItsReplicaAndDoesNotDelayTheMove) {
  Form(4);
  Patch(R"({"rebalance":"off"})");
  PutAll("old");
  const Snapshot snapshot = Take({.ttl_ms = 600'000});
  const std::string move =
      StartMove(1, snapshot->ViewOf(ShardId{1}).holder.value, MachineWithout(1));
  ASSERT_TRUE(WaitUntil([&] { return StageOf(move) == "done"; }, 10 * kSeconds));
  PutAll("new");
  world_.RunFor(5 * kSeconds);
  ExpectAll(snapshot, "old");
  EXPECT_EQ(cluster_->Do(2, ReleaseSnapshotOperation(snapshot)).code, Errc::kOk);
  EXPECT_EQ(ScanAt(snapshot).code, Errc::kSnapshotExpired);
  world_.RunFor(2 * kSeconds);
  ExpectAllIsWell();
}

TEST_F(SnapshotScenarioTest, KeepsBothHalvesOfAShardThatSplits) {
  Form(3, {.shards = 1, .splits = true, .flush_bytes = 1});
  PutAll("old");
  world_.RunFor(5 * kSeconds);  // only rows in tables can be lost to a compaction
  const Snapshot snapshot = Take();
  cluster_->Admin(1, "POST", "/v1/admin/shards/0:split");
  ASSERT_TRUE(world_.RunUntil([&] { return cluster_->ranges().splits() == 1; }, 20 * kSeconds));
  world_.RunFor(10 * kSeconds);
  ExpectAll(snapshot, "old", 1);
  PutAll("new");
  world_.RunFor(20 * kSeconds);
  ExpectAll(snapshot, "old", 2);
  ExpectAll(Take(), "new", 3);
}

TEST_F(SnapshotScenarioTest, DoesNotHoldUpTheNextSplit) {
  Form(3, {.shards = 1, .splits = true});
  PutAll("old");
  const Snapshot snapshot = Take({.ttl_ms = 600'000});
  for (const std::uint32_t splits : {1U, 2U}) {
    world_.RunFor(5 * kSeconds);
    cluster_->Admin(1, "POST", "/v1/admin/shards/0:split");
    const auto has_split = [&] { return cluster_->ranges().splits() == splits; };
    ASSERT_TRUE(world_.RunUntil(has_split, 20 * kSeconds));
  }
  ExpectAll(snapshot, "old");
}

TEST_F(SnapshotScenarioTest, AUseOfOneShardRenewsAllAndThenItExpires) {
  Form(3);
  PutAll("old");
  const Snapshot snapshot = Take({.ttl_ms = 1000});
  ASSERT_GT(snapshot->Nodes().size(), 1U);
  for (int use = 0; use < 6; ++use) {
    world_.RunFor(950 * kMillis);
    ASSERT_EQ(GetAt(snapshot, "k1").code, Errc::kOk);
  }
  ExpectAll(snapshot, "old");
  world_.RunFor(2 * kSeconds);
  EXPECT_EQ(GetAt(snapshot, "k1").code, Errc::kSnapshotExpired);
  for (MachineId at = 1; at <= 3; ++at) EXPECT_EQ(FiguresOf(at).snapshots, 0U);
}

TEST_F(SnapshotScenarioTest, EndsWithItsHolderAndDoesNotReturn) {
  Form(3);
  PutAll("old");
  const Snapshot snapshot = Take({.reader = kOwnNode}, 3);
  EXPECT_THAT(snapshot->Nodes(), testing::ElementsAre(NodeId{3}));
  cluster_->node(3).Crash();
  EXPECT_EQ(ScanAt(snapshot).code, Errc::kSnapshotExpired);
  cluster_->node(3).Boot();
  ASSERT_TRUE(cluster_->WaitReady(10 * kSeconds));
  EXPECT_EQ(GetAt(snapshot, "k1").code, Errc::kSnapshotExpired);
}

TEST_F(SnapshotScenarioTest, AKeyDoesNotExpireInIt) {
  Form(3);
  cluster_->Do(1, {.kind = OperationKind::kPut, .key = "k", .value = "v", .ttl_ms = 500});
  const Snapshot before = Take();
  world_.RunFor(2 * kSeconds);
  EXPECT_EQ(GetAt(before, "k").read.value, "v");
  EXPECT_EQ(GetAt(Take(), "k").code, Errc::kNotFound);
}

TEST_F(SnapshotScenarioTest, ATokenAndANodeHaveLimits) {
  Form(1, {.shards = 1, .replicas = 1});
  for (std::uint64_t i = 0; i < node::kMaxReadSnapshots; ++i) {
    const std::uint64_t owner = 1 + 4 * i / node::kMaxReadSnapshots;
    ASSERT_EQ(TryTake({.owner = owner}).code, Errc::kOk) << i;
    if (i + 1 != node::kMaxReadSnapshots / 4) continue;
    EXPECT_THAT(TryTake({.owner = 1}).detail, testing::HasSubstr("256 snapshots for one token"));
  }
  const OperationResult refused = TryTake();
  EXPECT_EQ(refused.code, Errc::kBusy);
  EXPECT_THAT(refused.detail, testing::HasSubstr("at most 1024 snapshots"));
}

TEST_F(SnapshotScenarioTest, NewOnesAreRefusedWhileTooMuchMemoryIsPinned) {
  Form(1, {.shards = 1, .replicas = 1, .memory = {.pinned_bytes = 1}});
  PutAll("old");
  const Snapshot first = Take();
  world_.RunFor(2 * kSeconds);
  EXPECT_EQ(TryTake().code, Errc::kBusy);
  ExpectAll(first, "old");
  cluster_->Do(1, ReleaseSnapshotOperation(first));
  EXPECT_EQ(TryTake().code, Errc::kOk);
}

TEST_F(SnapshotScenarioTest, TheNewestEndWhileTheyKeepTooMuchMemory) {
  Form(1, {.shards = 1, .replicas = 1, .memory = {.pinned_bytes = 1000}});
  PutAll("old");
  const Snapshot first = Take();
  world_.RunFor(2 * kSeconds);
  const Snapshot second = Take();  // the first alone is within the limit
  world_.RunFor(7 * kSeconds);
  EXPECT_EQ(ScanAt(second).code, Errc::kSnapshotExpired);
  ExpectAll(first, "old");
}

TEST_F(SnapshotScenarioTest, AFullDiskEndsItOnlyOnceItHoldsDeletedRows) {
  Form(1, {.shards = 1, .replicas = 1});
  PutAll("old");
  cluster_->node(1).disk(0).SetPressure(store::SpacePressure::kFull);
  world_.RunFor(2 * kSeconds);
  const Snapshot snapshot = Take();
  world_.RunFor(2 * kSeconds);
  ExpectAll(snapshot, "old");
  cluster_->Do(1, {OperationKind::kDelete, "k1"});
  world_.RunFor(2 * kSeconds);
  EXPECT_EQ(ScanAt(snapshot).code, Errc::kSnapshotExpired);
}

}  // namespace
}  // namespace decree::sim
