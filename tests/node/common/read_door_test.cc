// Reads past the worker: they see what was acknowledged, and nothing once another may lead.
#include "server/node/common/read_door.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <thread>
#include <vector>

#include "kv/engine/row_buffer.h"
#include "tests/node/replica/host_cluster.h"
#include "tests/store/machine_fixture.h"

namespace decree::node {
namespace {

std::string ReadAt(HostNode& node, std::string_view key) {
  const auto row = node.read_door(HostCluster::kShard)->Read(key, node.executor());
  if (!row) return "shut";
  return *row ? (*row)->value : std::string(ErrcName(row->error().code()));
}

TEST(ReadDoor, TheLeaderAnswersAndNobodyElse) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  ASSERT_EQ(Verdict(cluster.Put("a", "1")).code, Errc::kOk);
  HostNode& leader = cluster.NodeOf(*cluster.AwaitLeader());
  EXPECT_EQ(ReadAt(leader, "a"), "1");
  EXPECT_EQ(ReadAt(leader, "b"), "not_found");
  for (auto& [id, node] : cluster.nodes()) {
    if (node.get() == &leader) continue;
    EXPECT_EQ(ReadAt(*node, "a"), "shut") << "node " << id.value;
  }
  EXPECT_EQ(leader.read_door(HostCluster::kShard)->reads(), 2u);
}

TEST(ReadDoor, AReplicaWithoutPeersNeedsNoLease) {
  HostCluster cluster(1);
  cluster.OpenVoters(1);
  ASSERT_EQ(Verdict(cluster.Put("a", "1")).code, Errc::kOk);
  cluster.executor().RunFor(60s);
  EXPECT_EQ(ReadAt(cluster.node(1), "a"), "1");
}

TEST(ReadDoor, DirectReadsRevealAHotKey) {
  HostCluster cluster(1);
  cluster.OpenVoters(1);
  ASSERT_EQ(Verdict(cluster.Put("a", "1")).code, Errc::kOk);
  const HotTagDetector& hot = cluster.node(1).read_door(HostCluster::kShard)->hot_tag();
  for (int i = 0; i < 3000; ++i) ReadAt(cluster.node(1), "a");
  EXPECT_TRUE(hot.found());
  for (int i = 0; i < 3000; ++i) ReadAt(cluster.node(1), std::to_string(i));
  EXPECT_FALSE(hot.found());
}

TEST(ReadDoor, KeysExpireForEverybody) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  Command put;
  put.key = "a";
  put.value = "1";
  put.ttl_ms = 100;
  ASSERT_EQ(Verdict(cluster.Write(put)).code, Errc::kOk);
  HostNode& leader = cluster.NodeOf(*cluster.AwaitLeader());
  EXPECT_EQ(ReadAt(leader, "a"), "1");
  cluster.executor().RunFor(1s);
  EXPECT_EQ(ReadAt(leader, "a"), "not_found");
}

TEST(ReadDoor, ShutBeforeAnotherIsToldToLead) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  ASSERT_EQ(Verdict(cluster.Put("a", "1")).code, Errc::kOk);
  ShardHost* leader = cluster.AwaitLeader();
  HostNode& node = cluster.NodeOf(*leader);
  ASSERT_EQ(ReadAt(node, "a"), "1");
  bool told = false;
  cluster.on_send = [&](const consensus::Envelope& envelope) {
    if (!std::holds_alternative<consensus::TransferNow>(envelope.message)) return;
    told = true;
    EXPECT_EQ(ReadAt(node, "a"), "shut");
  };
  leader->GiveUpLeadership();
  ASSERT_TRUE(cluster.executor().RunUntil([&] { return told; }));
}

TEST(ReadDoor, ALeaderThatIsCutOffIsReadNoLongerThanItsLease) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  ASSERT_EQ(Verdict(cluster.Put("a", "1")).code, Errc::kOk);
  HostNode& former = cluster.NodeOf(*cluster.AwaitLeader());
  former.cut_off = true;
  ASSERT_EQ(Verdict(cluster.Put("a", "2")).code, Errc::kOk);
  EXPECT_EQ(ReadAt(former, "a"), "shut");
}

TEST(ReadDoor, AClosedReplicaIsNotRead) {
  HostCluster cluster(1);
  cluster.OpenVoters(1);
  ASSERT_EQ(Verdict(cluster.Put("a", "1")).code, Errc::kOk);
  cluster.node(1).host->Close();
  EXPECT_EQ(ReadAt(cluster.node(1), "a"), "shut");
}

class SteadyClock : public VirtualExecutor {
 public:
  Instant Now() override {
    return Instant{std::chrono::steady_clock::now().time_since_epoch() /
                   std::chrono::nanoseconds(1)};
  }
};

// Readers on threads of their own, while the worker applies, shuts the door and replaces the rows.
TEST(ReadDoor, ReadersOnOtherThreadsSeeWhatWasAcknowledged) {
  constexpr std::uint64_t kWrites = 20'000;
  store::MemDisk disk({});
  SteadyClock clock;
  ReadDoor door;
  std::atomic<std::uint64_t> acknowledged{0};
  std::atomic<std::uint64_t> reads{0};
  std::atomic<bool> wrong{false};
  std::vector<std::thread> readers;
  for (int i = 0; i < 2; ++i) {
    readers.emplace_back([&] {
      while (acknowledged < kWrites) {
        const std::uint64_t before = acknowledged;
        const auto row = door.Read("k", clock);
        if (!row || (!*row && before == 0)) continue;
        if (!*row || std::stoull((*row)->value) < before) wrong = true;
        ++reads;
      }
    });
  }
  auto rows = disk.OpenRows({ShardId{1}, ReplicaId{1}});
  store::RowBuffer buffer(std::move(*rows), 1'000);
  auto machine = *store::KvMachine::Open(buffer, store::GenesisConfig());
  for (std::uint64_t i = 1; i <= kWrites; ++i) {
    if (i % 64 == 0) door.Shut(*machine);
    if (i % 512 == 0) {
      door.Leave(*machine);
      machine = *store::KvMachine::Open(buffer, store::GenesisConfig());
    }
    const auto put = store::BatchDecree(Slot{i}, i, {store::PutCommand("k", std::to_string(i))});
    ASSERT_TRUE(machine->Apply({put}));
    acknowledged = i;
    door.Open(*machine, kNever);
    while (i % 512 == 1 && reads < i / 512) std::this_thread::yield();  // they get their turns
  }
  for (std::thread& reader : readers) reader.join();
  EXPECT_FALSE(wrong);
  EXPECT_GE(reads, kWrites / 512);
}

}  // namespace
}  // namespace decree::node
