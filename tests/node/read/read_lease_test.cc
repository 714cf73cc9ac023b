// What a follower answers under a read lease, and when it wants one.
#include <gtest/gtest.h>

#include "server/node/read/direct_reader.h"
#include "server/node/read/read_lease_demand.h"
#include "tests/node/txn/locking_fixture.h"
#include "tests/support/direct_page.h"

namespace decree::node {
namespace {

class FollowerReadTest : public LockingFixture {
 protected:
  FollowerReadTest() {
    EXPECT_EQ(Verdict(cluster_.Put(Key("a"), "1")).code, Errc::kOk);
    EXPECT_EQ(Verdict(cluster_.Put(Key("c"), "1")).code, Errc::kOk);
    holder_.SetFollowerReads(true);
    Pass(100ms);
    for (int i = 0; i < 100; ++i)
      holder_.local_shard(HostCluster::kShard)->Count(ReadPath::kWorker);
    Pass(150ms);
    EXPECT_EQ(holder_.GetDirectly(Key("a")), "1");
  }
  static std::string Key(const std::string& name) { return HostCluster::OwnKey(name); }
  // The holder votes for the write, and does not hear that it is chosen.
  Pending ReceiveOnly(const Command& command) {
    const Slot before = holder_.host->replica().received();
    const Pending write = StartWrite(command);
    auto& executor = cluster_.executor();
    EXPECT_TRUE(executor.RunUntil([&] { return holder_.host->replica().received() > before; }));
    holder_.deaf = true;
    EXPECT_TRUE(executor.RunUntil([&] { return write->has_value(); }, 20ms));
    return write;
  }
  std::string GetOnWorker(const std::string& key) {
    const Pending get = NewPending();
    holder_.shard->reads().Read(ReadRequest{key}, ReplyTo(get));
    return get->has_value() ? ValueOf(get->value()) : "asks the leader";
  }
  bool Scans(std::uint32_t limit, bool reverse = false) {
    const KeyRange range{.prefix = Key(""), .limit = limit, .reverse = reverse};
    return DirectPage(holder_.reader(), range).has_value();
  }

  HostNode& holder_ = cluster_.Follower();
};

TEST_F(FollowerReadTest, AReceivedWriteKeepsOnlyItsOwnKeyFromBeingRead) {
  ReceiveOnly({.key = Key("a"), .value = "2"});
  EXPECT_EQ(holder_.GetDirectly(Key("a")), "declined");
  EXPECT_EQ(GetOnWorker(Key("a")), "asks the leader");
  EXPECT_EQ(holder_.GetDirectly(Key("a"), Consistency::kStale), "1");
  EXPECT_EQ(holder_.GetDirectly(Key("c")), "1");
  EXPECT_EQ(GetOnWorker(Key("c")), "1");
  holder_.deaf = false;
  Pass(60ms);
  EXPECT_EQ(holder_.GetDirectly(Key("a")), "2");
}

TEST_F(FollowerReadTest, AHolderNamesItsLeaderInAnAnswer) {
  const Pending get = NewPending();
  holder_.shard->reads().Read(ReadRequest{Key("a")}, ReplyTo(get));
  EXPECT_EQ(ValueOf(get->value()), "1");
  EXPECT_EQ(get->value().leader, cluster_.NodeOf(Leader()).node());
}

TEST_F(FollowerReadTest, AReceivedInsertStopsTheScansThatReachIt) {
  ReceiveOnly({.key = Key("d"), .value = "1"});
  EXPECT_TRUE(Scans(1));
  EXPECT_FALSE(Scans(2)) << "it would say that nothing follows";
  EXPECT_FALSE(Scans(1, true));
  EXPECT_EQ(holder_.reader().Count({.prefix = Key("")}), std::nullopt);
  EXPECT_EQ(holder_.reader().Count({.prefix = Key(""), .end = Key("d")}), 2U);
}

TEST_F(FollowerReadTest, AReceivedTimeKeepsTheKeysThatItExpiresFromBeingRead) {
  cluster_.Write({.key = Key("a"), .value = "2", .ttl_ms = 10});
  cluster_.Write({.key = Key("c"), .value = "2", .ttl_ms = 10'000});
  Pass(12ms);
  ASSERT_EQ(holder_.GetDirectly(Key("a")), "2");
  ReceiveOnly({.key = Key("x")});
  EXPECT_EQ(holder_.GetDirectly(Key("a")), "declined");
  EXPECT_EQ(GetOnWorker(Key("a")), "asks the leader");
  EXPECT_EQ(holder_.GetDirectly(Key("c")), "2");
}

TEST_F(FollowerReadTest, AKeyIsLockedFromItsReceivedPrepareToItsAppliedCommit) {
  HostNode& leader = cluster_.NodeOf(Leader());
  const txn::Attempt attempt = AttemptOf(1);
  const Pending prepare = ReceiveOnly(PrepareOf(attempt, {BatchOpKind::kPut, Key("a"), "2"}));
  EXPECT_EQ(holder_.GetDirectly(Key("a")), "declined");
  holder_.deaf = false;
  Pass(60ms);
  for (HostNode* node : {&leader, &holder_}) {
    EXPECT_EQ(node->GetDirectly(Key("a")), "declined");
    EXPECT_EQ(node->GetDirectly(Key("c")), "1");
    EXPECT_FALSE(DirectPage(node->reader(), {.prefix = Key("")}));
    EXPECT_TRUE(DirectPage(node->reader(), {.prefix = Key("c")}));
  }
  Resolve(attempt, Decode<txn::LogPosition>(Verdict(prepare->value()).detail).value());
  EXPECT_EQ(holder_.GetDirectly(Key("a")), "2");
}

TEST_F(FollowerReadTest, AnOverdueLockOnARangeBlocksItsOtherKeys) {
  cluster_.Write({.key = Key("b"), .ttl_ms = 50});
  Pass(5ms);
  const KeyRange range{.prefix = Key("")};
  ScanResult page = DirectPage(holder_.reader(), range).value();
  Lock(AttemptOf(1), CoverPage(range, page).ToOp());
  Pass(5ms);
  EXPECT_EQ(holder_.GetDirectly(Key("a")), "1");
  Pass(50ms);
  ReceiveOnly({.key = "elsewhere"});
  EXPECT_EQ(holder_.GetDirectly(Key("a")), "declined");
  EXPECT_EQ(cluster_.NodeOf(Leader()).GetDirectly(Key("a")), "declined");
}

TEST_F(FollowerReadTest, AWriteOutwaitsAHolderThatIsCutOffAndIsCounted) {
  const HostTimes& times = cluster_.NodeOf(Leader()).times();
  holder_.cut_off = true;
  for (const char* value : {"2", "3"}) {
    EXPECT_EQ(Verdict(cluster_.Put(Key("a"), value)).code, Errc::kOk);
    EXPECT_EQ(holder_.GetDirectly(Key("a")), "declined");
    EXPECT_EQ(times.writes_delayed_by_holders, 1U);
  }
}

TEST_F(FollowerReadTest, AStoppingNodeReleasesItsLease) {
  holder_.SetFollowerReads(false);
  ASSERT_TRUE(holder_.shard->ReleaseReadLease());
  Pass(1ms);
  EXPECT_FALSE(holder_.shard->ReleaseReadLease());
  holder_.cut_off = true;
  cluster_.Put(Key("a"), "2");
  EXPECT_EQ(cluster_.NodeOf(Leader()).times().writes_delayed_by_holders, 0U);
  EXPECT_EQ(holder_.GetDirectly(Key("a")), "declined");
}

TEST_F(FollowerReadTest, AHolderWhoseReadsHangGivesUpItsLease) {
  holder_.cold = true;
  holder_.read_delay = 1min;
  holder_.shard->reads().Read(ReadRequest{Key("cold")}, ReplyTo(NewPending()));
  for (int i = 0; i < 100; ++i) {
    holder_.local_shard(HostCluster::kShard)->Count(ReadPath::kWorker);
    Pass(100ms);
  }
  EXPECT_EQ(GetOnWorker(Key("a")), "not_leader");
}

TEST_F(FollowerReadTest, AHolderWithAHangingDiskLosesItsLeaseUntilItHasCaughtUp) {
  const auto read_for = [this](Duration time) {
    for (Duration passed{}; passed < time; passed += 10ms) {
      holder_.local_shard(HostCluster::kShard)->Count(ReadPath::kWorker);
      Pass(10ms);
    }
  };
  holder_.background_delay = 1s;
  const Pending first = StartWrite({.key = Key("a"), .value = "2"});
  read_for(consensus::Options{}.lease + consensus::Options{}.heartbeat);
  EXPECT_TRUE(first->has_value());
  holder_.background_delay = 1ms;
  const Pending second = StartWrite({.key = Key("a"), .value = "3"});
  read_for(20ms);
  EXPECT_TRUE(second->has_value());
  EXPECT_EQ(holder_.GetDirectly(Key("c")), "declined");
  read_for(3s);
  EXPECT_EQ(holder_.GetDirectly(Key("a")), "3");
}

TEST_F(FollowerReadTest, AFollowerThatIsBehindGetsNoFirstLease) {
  Pass(15s);
  holder_.deaf = true;
  EXPECT_EQ(Verdict(cluster_.Put(Key("a"), "2")).code, Errc::kOk);
  const ReplicaHost& host = cluster_.AwaitLeader()->host();
  const consensus::Replica& leader = host.replica();
  const ReplicaContext context(holder_, *holder_.disk, host.key(), leader,
                               cluster_.AwaitLeader()->machine());
  LeaseGate gate(context, leader);
  const consensus::Member follower = *leader.config().Find(holder_.host->key().replica);
  EXPECT_FALSE(gate.Admit(follower));
  holder_.deaf = false;
  Pass(500ms);
  EXPECT_TRUE(gate.Admit(follower));
}

TEST_F(FollowerReadTest, ALateFollowerGetsLeasesOnlyIfTheOtherIsLateToo) {
  const ReplicaHost& host = cluster_.AwaitLeader()->host();
  HostNode& leader = cluster_.NodeOf(Leader());
  LeaseGate gate(host.context(), host.replica());
  std::vector<consensus::Member> followers = host.replica().config().voters;
  std::erase_if(followers, [&](const auto& voter) { return voter.node == leader.node(); });
  const auto lag = [&](const consensus::Member& follower, Duration time) {
    Pass(time);
    leader.peer(follower.node).OnVoteDue(host.context().Now() - time, host.context().Now(), true);
  };
  lag(followers.at(0), 300ms);
  EXPECT_FALSE(gate.Admit(followers[0]));
  lag(followers.at(1), 200ms);
  EXPECT_TRUE(gate.Admit(followers[0]));
  EXPECT_TRUE(gate.Admit(followers[1]));
  lag(followers[0], 1s);
  EXPECT_FALSE(gate.Admit(followers[0]));
}

TEST_F(FollowerReadTest, TheShardSleepsOnceNobodyReads) {
  EXPECT_GE(holder_.shard->MeasureUsage().local_reads, 100U);
  Pass(15s);
  EXPECT_TRUE(holder_.host->replica().asleep());
}

enum class KindOfRead { kGet, kMultiGet, kBatch, kScan };

// Each rule for reads, for a row that is only on disk.
class ColdReadRulesTest : public FollowerReadTest, public testing::WithParamInterface<KindOfRead> {
 protected:
  void PutCold(std::uint64_t ttl_ms = 0) {
    cluster_.Write({.key = Key("b"), .value = "stored", .ttl_ms = ttl_ms});
    Pass(5ms);
    for (const auto& [id, node] : cluster_.nodes()) node->host->log().Flush();
    Pass(7ms);
    for (const auto& [id, node] : cluster_.nodes()) {
      node->cold = true;
      auto& machine = node->shard->machine();
      machine.SetLeader(false);  // which would keep its heads
      machine.Rest();
      EXPECT_TRUE(store::WouldBlock(machine.TryHead(Key("b"))));
    }
  }
  static Pending StartRead(KvShard& host) {
    const Pending read = NewPending();
    const std::string key = Key("b");
    switch (GetParam()) {
      case KindOfRead::kGet:
        host.reads().Read(ReadRequest{key}, ReplyTo(read));
        break;
      case KindOfRead::kMultiGet:
        host.reads().ReadMany({{key}}, ReplyTo(read));
        break;
      case KindOfRead::kBatch:
        host.reads().ReadBatch({.ops = {{BatchOpKind::kGet, key}}}, ReplyTo(read), 2s);
        break;
      case KindOfRead::kScan:
        host.reads().Scan(ScanRequest{.prefix = key}, ReplyTo(read));
        break;
    }
    return read;
  }
  std::string OutcomeOf(const Pending& read) {
    if (!cluster_.executor().RunUntil([&] { return read->has_value(); }, 50ms)) return "waits";
    const RpcResponse& response = **read;
    if (response.code != Errc::kOk) return std::string(ErrcName(response.code));
    return response.body.find("stored") == std::string::npos ? "not_found" : "stored";
  }
  void ExpectHolderDeclines() {
    EXPECT_EQ(holder_.GetDirectly(Key("b")), "declined");
    const Pending read = StartRead(*holder_.shard);
    Pass(consensus::Options{}.election_min);  // for the read index, which it does not hear
    EXPECT_EQ(OutcomeOf(read), "not_leader");
  }
};
INSTANTIATE_TEST_SUITE_P(Each, ColdReadRulesTest,
                         testing::Values(KindOfRead::kGet, KindOfRead::kMultiGet,
                                         KindOfRead::kBatch, KindOfRead::kScan));

TEST_P(ColdReadRulesTest, AHolderAnswersBesideAWriteOfAnotherKey) {
  PutCold(10'000);
  ReceiveOnly({.key = Key("x")});
  EXPECT_EQ(OutcomeOf(StartRead(*holder_.shard)), "stored");
}

TEST_P(ColdReadRulesTest, AReceivedDeleteStopsAHolder) {
  PutCold();
  ReceiveOnly({.kind = CommandKind::kDelete, .key = Key("b")});
  ExpectHolderDeclines();
}

TEST_P(ColdReadRulesTest, AReceivedTimeThatExpiresTheRowStopsAHolder) {
  PutCold(10);
  ReceiveOnly({.key = Key("x")});
  ExpectHolderDeclines();
}

TEST_P(ColdReadRulesTest, NoReplicaAnswersAfterItsLease) {
  PutCold();
  HostNode& leader = cluster_.NodeOf(Leader());
  leader.cut_off = holder_.cut_off = true;
  Pass(leader.config_.consensus.lease);
  for (HostNode* node : {&leader, &holder_}) {
    EXPECT_EQ(node->GetDirectly(Key("b")), "declined");
    EXPECT_NE(OutcomeOf(StartRead(*node->shard)), "stored");
  }
}

TEST_P(ColdReadRulesTest, ALockStopsAHolderAndDelaysTheLeader) {
  PutCold();
  const txn::Attempt attempt = AttemptOf(1);
  const txn::LogPosition prepared = Lock(attempt, {BatchOpKind::kDelete, Key("b")});
  Pass(10ms);
  ExpectHolderDeclines();
  const Pending read = StartRead(Leader());
  EXPECT_EQ(OutcomeOf(read), "waits");
  Resolve(attempt, prepared);
  EXPECT_EQ(OutcomeOf(read), "not_found");
}

TEST_P(ColdReadRulesTest, ALeaderHidesARowThatExpiredDuringAnOutage) {
  PutCold(1000);
  for (const auto& [id, node] : cluster_.nodes()) node->cut_off = true;
  Pass(5s);
  for (const auto& [id, node] : cluster_.nodes()) node->cut_off = false;
  EXPECT_EQ(OutcomeOf(StartRead(Leader())), "not_found");
}

TEST(ReadLeaseDemandTest, FollowsTheRatioOfReadsToWrites) {
  ReadLeaseDemand demand;
  Instant now;
  const auto after_three_seconds = [&](std::uint64_t reads, std::uint64_t writes) {
    for (int i = 0; i < 60; ++i) demand.Update(now = now + 50ms, reads, writes);
    return demand.Update(now, 0, 0);
  };
  EXPECT_FALSE(demand.Update(now, 1, 0));
  EXPECT_FALSE(after_three_seconds(18, 10));
  EXPECT_TRUE(after_three_seconds(1'000'000, 10));
  EXPECT_TRUE(after_three_seconds(18, 10));
  EXPECT_FALSE(after_three_seconds(11, 10));
  EXPECT_TRUE(after_three_seconds(1, 0));
  EXPECT_FALSE(after_three_seconds(0, 0));
  EXPECT_TRUE(demand.Update(now, 5, 0));
  EXPECT_FALSE(demand.Update(now, 0, 5)) << "the reads of an even mix have only finished first";
}

TEST_F(FollowerReadTest, LeasesReturnAfterATransferToADeadFollower) {
  HostNode& leader = cluster_.NodeOf(Leader());
  const Pending transfer = NewPending();
  for (const auto& [id, node] : cluster_.nodes()) {
    if (node.get() == &leader || node.get() == &holder_) continue;
    node->cut_off = true;
    leader.host->membership().Start({ChangeKind::kTransferLeader,
                                     {},
                                     leader.host->replica().config().epoch,
                                     {node->host->key().replica, id}},
                                    ReplyTo(transfer));
  }
  for (int i = 0; i < 150; ++i) {
    holder_.local_shard(HostCluster::kShard)->Count(ReadPath::kWorker);
    Pass(10ms);
  }
  EXPECT_EQ(transfer->value().code, Errc::kUnavailable);
  EXPECT_EQ(leader.GetDirectly(Key("a")), "1");
  EXPECT_EQ(holder_.GetDirectly(Key("a")), "1");
}

}  // namespace
}  // namespace decree::node
