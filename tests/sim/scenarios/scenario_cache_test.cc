// The rules of the client cache that random seeds rarely reach, and what the cache costs.
#include "tests/sim/scenarios/scenario_fixture.h"
#include "tests/sim/workload/outside.h"

namespace decree::sim {
namespace {

constexpr Nanos kCacheLease = consensus::Options{}.lease.count();

class CacheScenarioTest : public ScenarioTest {
 protected:
  ~CacheScenarioTest() override {
    if (client_) world_.End(*client_->life());
    for (const std::string& failure : world_.failures()) ADD_FAILURE() << failure;
  }

  void FormWithClient(MachineId machines, ClusterOptions options = {}, Clock clock = {}) {
    options.shards = 1;
    options.consensus.leases = false;
    Form(machines, options);
    Patch(R"({"rebalance":"off"})");
    client_ = std::make_unique<Outside>(*cluster_, kFirstOutsider + 50, 1'000'000, clock);
  }
  void Read(const std::string& key) {
    const auto done = std::make_shared<bool>(false);
    client_->Start({.key = key, .timeout = 2s}, [done](const OperationResult&) { *done = true; });
    ASSERT_TRUE(world_.RunUntil([&] { return *done; }, 5 * kSeconds));
  }
  bool IsCached(const std::string& key) { return client_->FindCached(key).has_value(); }
  // Returns just after a grant.
  void Cache(const std::string& key) {
    for (int i = 0; i < 300 && !IsCached(key); ++i) {
      Read(key);
      world_.RunUntil([&] { return IsCached(key); }, 100 * kMillis);
    }
    ASSERT_TRUE(IsCached(key));
  }
  void PauseClient() { world_.Pause(*client_->life(), world_.now() + 5 * kSeconds); }
  // Returns how long it took. The client must not serve the old value afterwards.
  Nanos Write(MachineId at, const std::string& key) {
    const Nanos began = world_.now();
    EXPECT_EQ(cluster_->Put(at, key, "new", 10s).code, Errc::kOk);
    EXPECT_FALSE(IsCached(key));
    return world_.now() - began;
  }

  std::unique_ptr<Outside> client_;
};

TEST_F(CacheScenarioTest, AKeyIsCachedFromItsSecondReadUntilItChanges) {
  FormWithClient(3);
  Read("a");
  world_.RunFor(kCacheLease);
  EXPECT_FALSE(IsCached("a"));
  Read("a");
  for (int i = 0; i < 100; ++i) {
    world_.RunFor(i == 0 ? kCacheLease / 2 : 17 * kMillis);
    ASSERT_EQ(client_->FindCached("a").value().version, 0U);
  }
  EXPECT_LT(Write(AwaitLeader(0), "a"), kCacheLease / 10);
  Cache("a");
  EXPECT_EQ(client_->FindCached("a").value().value, "new");
}

TEST_F(CacheScenarioTest, ARevocationIsAcknowledgedOnlyOnceNoThreadFindsTheEntry) {
  FormWithClient(3);
  Cache("a");
  int acknowledgements = 0;
  cluster_->network().on_send = [&](MachineId /*to*/, Frame& frame) {
    if (frame.from != client_->life()->machine) return;
    const RpcRequest request = Decode<RpcRequest>(frame.bytes).value();
    if (request.method != Method::kPollCache) return;
    if (Decode<CachePoll>(request.body).value().processed == 0) return;
    ++acknowledgements;
    EXPECT_FALSE(IsCached("a"));
  };
  Write(1, "a");
  cluster_->network().on_send = nullptr;
  EXPECT_EQ(acknowledgements, 1);
}

TEST_F(CacheScenarioTest, AFrozenClientDelaysOnlyItsKeysAndOnlyOnce) {
  FormWithClient(3);
  const MachineId leader = AwaitLeader(0);
  Cache("b");
  Cache("a");
  PauseClient();
  bool written = false;
  cluster_->Start(leader, {.kind = OperationKind::kPut, .key = "a", .timeout = 2s},
                  [&](const OperationResult& result) { written = result.code == Errc::kOk; });
  EXPECT_LT(Write(leader, "other"), kCacheLease / 10);
  EXPECT_FALSE(written);
  ASSERT_TRUE(world_.RunUntil([&] { return written; }, kCacheLease));
  EXPECT_LT(Write(leader, "b"), kCacheLease / 10);
}

TEST_F(CacheScenarioTest, AClientThatClosesDelaysNothing) {
  FormWithClient(3);
  Cache("a");
  client_->ReleaseCache();
  world_.RunFor(5 * kMillis);
  PauseClient();
  EXPECT_LT(Write(AwaitLeader(0), "a"), kCacheLease / 10);
}

TEST_F(CacheScenarioTest, AnIdleClientSendsNothingAndKeepsItsEntries) {
  FormWithClient(3);
  Cache("a");
  world_.RunFor(20 * kSeconds);
  int frames = 0;
  cluster_->network().on_send = [&](MachineId to, Frame& frame) {
    const bool consensus =
        frame.kind == FrameKind::kEnvelopes &&
        Decode<std::vector<consensus::Envelope>>(frame.bytes).value()[0].shard == ShardId{0};
    if (frame.from >= kFirstOutsider || to >= kFirstOutsider || consensus) ++frames;
  };
  world_.RunFor(20 * kSeconds);
  cluster_->network().on_send = nullptr;
  EXPECT_EQ(frames, 0);
  Write(1, "a");
  Cache("a");
  EXPECT_EQ(client_->FindCached("a").value().value, "new");
}

TEST_F(CacheScenarioTest, ASlowClockEndsItsLeaseInTime) {
  ClusterOptions options;
  options.consensus.lease_drift_ppm = 160'000;
  FormWithClient(1, options, {.drift_ppm = -83'000});
  cluster_->node(1).SetDrift(83'000);
  Cache("a");
  PauseClient();
  EXPECT_GT(Write(1, "a"), kCacheLease / 2);
}

TEST_F(CacheScenarioTest, ASoleVoterOutwaitsItsLeasesAfterARestart) {
  FormWithClient(1);
  Cache("a");
  PauseClient();
  cluster_->node(1).Crash();
  cluster_->node(1).Boot();
  ASSERT_TRUE(world_.RunUntil([&] { return cluster_->node(1).started(); }, 5 * kSeconds));
  Write(1, "a");
}

TEST_F(CacheScenarioTest, ARestartWithAShorterLeaseOutwaitsTheLongerOne) {
  FormWithClient(1, {.consensus = {.election_min = 2s, .election_max = 3s, .lease = 1500ms}});
  Cache("a");
  PauseClient();
  cluster_->node(1).config().consensus = {};
  for (int life = 0; life < 2; ++life) {
    cluster_->node(1).Crash();
    cluster_->node(1).Boot();
    world_.RunFor(100 * kMillis);
  }
  ASSERT_TRUE(world_.RunUntil([&] { return cluster_->node(1).started(); }, 5 * kSeconds));
  Write(1, "a");
}

TEST_F(CacheScenarioTest, ALeaderThatStopsTakesWritesWhileItOutwaitsAFrozenClient) {
  // A follower that has missed an overtaken Accept would delay the first write of the next leader.
  FormWithClient(3, {.network = {.ordered = true}});
  Cache("a");
  PauseClient();
  const MachineId leader = AwaitLeader(0);
  cluster_->node(leader).StopCleanly(5 * kSeconds);
  for (const Nanos end = world_.now() + 2 * kCacheLease; world_.now() < end;) {
    ASSERT_LT(Write(OthersThan(leader)[0], "other"), kCacheLease / 4);
    ASSERT_FALSE(IsCached("a") && cluster_->LeaderOf(ShardId{0}).value_or(leader) != leader);
  }
  EXPECT_NE(AwaitLeader(0), leader);
}

TEST_F(CacheScenarioTest, AMoveOutwaitsAFrozenClient) {
  FormWithClient(4, {.consensus = {.election_min = 5s, .election_max = 6s, .lease = 4s}});
  Cache("a");
  PauseClient();
  const MachineId leader = AwaitLeader(0);
  const auto voters = VotersOf(0);
  const MachineId source = voters[voters[0].node.value == leader ? 1 : 0].node.value;
  const std::string move = StartMove(0, source, MachineWithout(0));
  ASSERT_TRUE(WaitUntil([&] { return StageOf(move) == "done"; }, 30 * kSeconds));
  Write(leader, "a");
}

TEST_F(CacheScenarioTest, ALeaderThatWasFrozenGrantsNoLease) {
  FormWithClient(3);
  Cache("a");
  const MachineId frozen = AwaitLeader(0);
  cluster_->node(frozen).Freeze(3 * kSeconds);
  cluster_->network().Isolate(frozen, true, true, 3);
  Write(OthersThan(frozen)[0], "a");
  EXPECT_FALSE(world_.RunUntil([&] { return IsCached("a"); }, 5 * kSeconds));
}

TEST_F(CacheScenarioTest, AJumpOfTheTimeChangesNoKeyThatIsCached) {
  FormWithClient(1);
  const Operation put{.kind = OperationKind::kPut, .key = "a", .ttl_ms = 3'000, .timeout = 2s};
  ASSERT_EQ(cluster_->Do(1, put).code, Errc::kOk);
  Cache("a");
  cluster_->node(1).JumpWall(4'000);
  for (int i = 0; i < 50; ++i) {
    Write(1, "other");
    const ReadResult stored = cluster_->Get(1, "a").read;
    const ReadResult cached = client_->FindCached("a").value_or(stored);
    ASSERT_EQ(cached.version, stored.version);
    ASSERT_EQ(cached.expires_at_ms, stored.expires_at_ms);
    world_.RunFor(80 * kMillis);
  }
  EXPECT_EQ(cluster_->Get(1, "a").code, Errc::kNotFound);
}

TEST_F(CacheScenarioTest, TheLeadersNotesStayWithinTheirLimit) {
  constexpr std::size_t kLimit = 20'000;
  ClusterOptions options;
  options.memory.cache_holder_bytes = kLimit;
  FormWithClient(1, options);
  std::size_t most = 0;
  for (int i = 0; i < 2'000; ++i) {
    for (int read = 0; read < 2; ++read) Read("key" + std::to_string(i));
    cluster_->node(1).core().Figures([&](const node::NodeFigures& figures) {
      most = std::max<std::size_t>(most, figures.cache_holder_bytes);
    });
    world_.RunFor(2 * kMillis);
  }
  EXPECT_GT(most, kLimit / 2);
  EXPECT_LT(most, kLimit + 200);
  Cache("a");
}

TEST_F(CacheScenarioTest, CachesBesideTransactionsExpiryMovesAndSplits) {
  Form(4, {.shards = 2, .splits = true});
  StartLoad({.ttl_clients = 3,
             .max_think = 400 * kMillis,
             .batches = 0.3,
             .crossing = 0.7,
             .ranges = true,
             .cache_bytes = 1'000'000,
             .bulk = true});
  world_.RunFor(10 * kSeconds);
  const std::string move = StartMove(0, AwaitLeader(0), MachineWithout(0));
  const std::string split = cluster_->Admin(1, "POST", "/v1/admin/shards/1:split").value().location;
  EXPECT_TRUE(WaitUntil([&] { return StageOf(move) == "done" && StageOf(split) == "done"; },
                        60 * kSeconds));
  StopLoad();
  EXPECT_GT(load_->hits_judged(), 1'000U);
  ExpectAllIsWell();
}

}  // namespace
}  // namespace decree::sim
