// Reads past the worker: they see what was acknowledged, and nothing once another may lead.
#include "server/node/read/direct_reader.h"

#include <gtest/gtest.h>

#include <atomic>
#include <thread>
#include <vector>

#include "consensus/split.h"
#include "kv/engine/pending_rows.h"
#include "tests/node/host_cluster.h"
#include "tests/store/machine_fixture.h"
#include "tests/support/direct_page.h"

namespace decree::node {
namespace {

std::string ReadAt(HostNode& node, std::string_view key) {
  return node.GetDirectly(HostCluster::OwnKey(std::string(key)));
}

TEST(DirectReaderTest, TheLeaderAnswersAndNobodyElse) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  ASSERT_EQ(Verdict(cluster.Put(HostCluster::OwnKey("a"), "1")).code, Errc::kOk);
  HostNode& leader = cluster.NodeOf(*cluster.AwaitLeader());
  EXPECT_EQ(ReadAt(leader, "a"), "1");
  EXPECT_EQ(ReadAt(leader, "b"), "not_found");
  for (auto& [id, node] : cluster.nodes()) {
    if (node.get() == &leader) continue;
    EXPECT_EQ(ReadAt(*node, "a"), "declined") << "node " << id.value;
  }
  EXPECT_EQ(leader.local_shard(HostCluster::kShard)->direct_reads(), 2u);
}

// A client may pass its answer on to another thread at once. That thread reads the current rows in
// any case, but it learns of a lock only from what was published.
TEST(DirectReaderTest, AWriteIsPublishedBeforeItIsAnswered) {
  for (const std::uint32_t voters : {1U, 3U}) {
    HostCluster cluster(voters);
    cluster.OpenVoters(voters);
    const std::string key = HostCluster::OwnKey("a");
    ASSERT_EQ(Verdict(cluster.Put(key, "old")).code, Errc::kOk);
    KvShard& leader = *cluster.AwaitLeader();
    HostNode& node = cluster.NodeOf(leader);
    ASSERT_EQ(ReadAt(node, "a"), "old");
    const auto read_at_answer = [&](const Command& command) {
      std::optional<std::string> seen;
      leader.Write(command, RpcReply([&](const RpcResponse&) { seen = ReadAt(node, "a"); }));
      EXPECT_TRUE(cluster.executor().RunUntil([&] { return seen.has_value(); }));
      return seen;
    };
    EXPECT_EQ(read_at_answer({.key = key, .value = "new"}), "new") << voters << " voters";
    const txn::Prepare prepare{.attempt = {.id = {1, 1}, .lifetime_ms = 60'000}, .positions = {0}};
    EXPECT_EQ(read_at_answer(txn::StepCommand(prepare, {{BatchOpKind::kPut, key, "1"}})),
              "declined")
        << voters << " voters";
  }
}

TEST(DirectReaderTest, AReplicaWithoutPeersNeedsNoLease) {
  HostCluster cluster(1);
  cluster.OpenVoters(1);
  ASSERT_EQ(Verdict(cluster.Put(HostCluster::OwnKey("a"), "1")).code, Errc::kOk);
  cluster.executor().RunFor(60s);
  EXPECT_EQ(ReadAt(cluster.node(1), "a"), "1");
}

TEST(DirectReaderTest, DirectReadsRevealAHotKey) {
  HostCluster cluster(1);
  cluster.OpenVoters(1);
  ASSERT_EQ(Verdict(cluster.Put(HostCluster::OwnKey("a"), "1")).code, Errc::kOk);
  const HotTagDetector& hot = cluster.node(1).local_shard(HostCluster::kShard)->hot_tag();
  for (int i = 0; i < 3000; ++i) ReadAt(cluster.node(1), "a");
  EXPECT_TRUE(hot.found());
  for (int i = 0; i < 12000; ++i) cluster.node(1).GetDirectly(std::to_string(i));
  EXPECT_FALSE(hot.found());
}

TEST(DirectReaderTest, KeysExpireForEverybody) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  Command put;
  put.key = HostCluster::OwnKey("a");
  put.value = "1";
  put.ttl_ms = 100;
  ASSERT_EQ(Verdict(cluster.Write(put)).code, Errc::kOk);
  HostNode& leader = cluster.NodeOf(*cluster.AwaitLeader());
  EXPECT_EQ(ReadAt(leader, "a"), "1");
  cluster.executor().RunFor(1s);
  EXPECT_EQ(ReadAt(leader, "a"), "not_found");
}

TEST(DirectReaderTest, ShutBeforeAnotherIsToldToLead) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  ASSERT_EQ(Verdict(cluster.Put(HostCluster::OwnKey("a"), "1")).code, Errc::kOk);
  KvShard* leader = cluster.AwaitLeader();
  HostNode& node = cluster.NodeOf(*leader);
  ASSERT_EQ(ReadAt(node, "a"), "1");
  bool told = false;
  cluster.on_send = [&](const consensus::Envelope& envelope) {
    if (!std::holds_alternative<consensus::TransferNow>(envelope.message)) return;
    told = true;
    EXPECT_EQ(ReadAt(node, "a"), "declined");
  };
  leader->host().GiveUpLeadership();
  ASSERT_TRUE(cluster.executor().RunUntil([&] { return told; }));
}

TEST(DirectReaderTest, ALeaderThatIsCutOffIsReadNoLongerThanItsLease) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  ASSERT_EQ(Verdict(cluster.Put(HostCluster::OwnKey("a"), "1")).code, Errc::kOk);
  HostNode& former = cluster.NodeOf(*cluster.AwaitLeader());
  former.cut_off = true;
  ASSERT_EQ(Verdict(cluster.Put(HostCluster::OwnKey("a"), "2")).code, Errc::kOk);
  EXPECT_EQ(ReadAt(former, "a"), "declined");
}

TEST(DirectReaderTest, AClosedReplicaIsNotRead) {
  HostCluster cluster(1);
  cluster.OpenVoters(1);
  ASSERT_EQ(Verdict(cluster.Put(HostCluster::OwnKey("a"), "1")).code, Errc::kOk);
  cluster.node(1).host->Close();
  EXPECT_EQ(ReadAt(cluster.node(1), "a"), "declined");
}

TEST(DirectReaderTest, ClosingDoesNotWaitForAReader) {
  HostCluster cluster(1);
  cluster.OpenVoters(1);
  ASSERT_EQ(Verdict(cluster.Put(HostCluster::OwnKey("a"), "1")).code, Errc::kOk);
  LocalShard::Pin pin = cluster.node(1).local_shard(HostCluster::kShard)->Read();
  ASSERT_EQ(Verdict(cluster.Put(HostCluster::OwnKey("a"), "2")).code, Errc::kOk);
  cluster.node(1).host->Close();
  EXPECT_TRUE(cluster.node(1).shard->HasDirectReaders());
  pin.reset();
  EXPECT_FALSE(cluster.node(1).shard->HasDirectReaders());
}

TEST(DirectReaderTest, ALockHoldsAfterARestart) {
  HostCluster cluster(1);
  cluster.OpenVoters(1);
  const txn::Prepare prepare{.attempt = {.id = {1, 1}, .lifetime_ms = 60'000}, .positions = {0}};
  const Command command =
      txn::StepCommand(prepare, {{BatchOpKind::kPut, HostCluster::OwnKey("a"), "1"}});
  ASSERT_EQ(Verdict(cluster.Write(command)).code, Errc::kOk);
  cluster.node(1).Crash();
  cluster.OpenVoters(1);
  cluster.AwaitLeader();
  EXPECT_EQ(ReadAt(cluster.node(1), "a"), "declined");
  EXPECT_EQ(ReadAt(cluster.node(1), "b"), "not_found");
}

// One shard whose worker is the test's own thread.
class PublishedRowsTest : public testing::Test {
 protected:
  PublishedRowsTest() {
    rows_.UseCache(cache_, cache_->NewOwner(), false);
    machine_->DeferSummaryRows();
    shards_.Make(1);
  }
  void Apply(const consensus::ChosenDecree& decree) {
    ASSERT_TRUE(machine_->Apply({decree}));
    shards_.Find(ShardId{0})
        ->Publish({.rows = &rows_,
                   .empty_ranges = &empty_ranges_,
                   .rows_version = rows_.version(),
                   .range = machine_->facts().split.range,
                   .lease_until = kNever});
  }

  store::MemDisk disk_{{}};
  const std::shared_ptr<store::RowCache> cache_ = std::make_shared<store::RowCache>(1 << 20);
  store::PendingRows rows_{disk_.OpenRows({ShardId{0}, ReplicaId{1}}).value(), 1'000};
  const std::unique_ptr<store::KvMachine> machine_ =
      store::KvMachine::Open(rows_, store::GenesisConfig()).value();
  store::SharedEmptyRanges empty_ranges_;
  LocalShards shards_;
  VirtualExecutor clock_;
  const DirectReader reader_{shards_, clock_};
};

TEST_F(PublishedRowsTest, ACachedRowThatASplitGaveAwayIsNotServed) {
  std::string key = "k";
  while (!ShardRange().Upper().Contains(HashOfKey(key))) key += 'k';
  Apply(store::BatchDecree(Slot{1}, 1, {store::PutCommand(key, "v")}));
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(reader_.Get(key, {}));
  ASSERT_GT(cache_->Count().hits, 0U);
  Apply({Slot{2}, consensus::MakeSplit(MoveId{}, {}, {{ReplicaId{2}, NodeId{1}}}, {})});
  EXPECT_FALSE(reader_.Get(key, {}));
  EXPECT_FALSE(DirectPage(reader_, {})) << "the other half is not here";
}

TEST_F(PublishedRowsTest, ReadersOnOtherThreadsSeeWholeAcknowledgedBatches) {
  constexpr std::uint64_t kWrites = 20'000;
  const std::vector<std::string> keys{"a", "b"};
  std::atomic<std::uint64_t> acknowledged{0};
  std::array<std::atomic<std::uint64_t>, 2> reads{};
  const auto read = [&](std::size_t scans) {
    for (std::uint64_t before = 0; before < kWrites; before = acknowledged) {
      std::vector<std::string> values;
      if (scans == 0) {
        for (const auto& row : reader_.GetMany(keys, {})) {
          if (row) values.push_back(row->value);
        }
      } else if (const auto page = DirectPage(reader_, {.limit = 2})) {
        for (const ScanRow& row : page->rows) values.push_back(row.value);
      }
      if (values.empty()) continue;
      EXPECT_EQ(values.at(0), values.at(1));
      EXPECT_GE(std::stoull(values[0]), before);
      ++reads.at(scans);
    }
  };
  const std::array readers{std::jthread(read, 0), std::jthread(read, 1)};
  for (std::uint64_t i = 1; i <= kWrites; ++i) {
    const std::string value = std::to_string(i);
    Apply(store::BatchDecree(Slot{i}, i,
                             {store::PutCommand("a", value), store::PutCommand("b", value),
                              store::PutCommand("c" + std::to_string(i % 16), value)}));
    while (std::min(reads[0], reads[1]) < i / 512) std::this_thread::yield();  // they get turns
    acknowledged = i;
  }
}

}  // namespace
}  // namespace decree::node
