// What a follower answers under a read lease, and when it wants one.
#include <gtest/gtest.h>

#include "server/node/local_reads/direct_reader.h"
#include "server/node/replica/read/read_lease_demand.h"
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
    holder_.host->Read({key}, ReplyTo(get));
    return ValueOf(get->value());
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
  EXPECT_EQ(GetOnWorker(Key("a")), "not_leader");
  EXPECT_EQ(holder_.GetDirectly(Key("a"), Consistency::kStale), "1");
  EXPECT_EQ(holder_.GetDirectly(Key("c")), "1");
  EXPECT_EQ(GetOnWorker(Key("c")), "1");
  holder_.deaf = false;
  Pass(60ms);
  EXPECT_EQ(holder_.GetDirectly(Key("a")), "2");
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
  EXPECT_EQ(GetOnWorker(Key("a")), "not_leader");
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
  ASSERT_TRUE(holder_.host->ReleaseReadLease());
  Pass(1ms);
  EXPECT_FALSE(holder_.host->ReleaseReadLease());
  holder_.cut_off = true;
  cluster_.Put(Key("a"), "2");
  EXPECT_EQ(cluster_.NodeOf(Leader()).times().writes_delayed_by_holders, 0U);
  EXPECT_EQ(holder_.GetDirectly(Key("a")), "declined");
}

TEST_F(FollowerReadTest, AHolderWhoseReadsHangGivesUpItsLease) {
  holder_.cold = true;
  holder_.read_delay = 1min;
  holder_.host->Read({Key("cold")}, ReplyTo(NewPending()));
  for (int i = 0; i < 100; ++i) {
    holder_.local_shard(HostCluster::kShard)->Count(ReadPath::kWorker);
    Pass(100ms);
  }
  EXPECT_EQ(GetOnWorker(Key("a")), "not_leader");
}

TEST_F(FollowerReadTest, TheShardSleepsOnceNobodyReads) {
  EXPECT_GE(holder_.host->local_reads(), 100U);
  Pass(15s);
  EXPECT_TRUE(holder_.host->replica().asleep());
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

}  // namespace
}  // namespace decree::node
