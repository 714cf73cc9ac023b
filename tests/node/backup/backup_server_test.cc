// What clients may do with a shard's files: read them for a backup, and nothing that others pay
// for.
#include "server/node/backup/backup_server.h"

#include <gtest/gtest.h>

#include "kv/base/frame.h"
#include "tests/node/host_cluster.h"

namespace decree::node {
namespace {

class LentFilesTest : public testing::Test {
 protected:
  LentFilesTest() {
    for (auto& [id, node] : cluster_.nodes()) {
      node->config_.flush_bytes = 4096;
      node->config_.kept_log_bytes = std::size_t{256} << 20;
    }
    cluster_.OpenVoters(3);
    Put(10);
  }
  void Put(int count) {
    for (int i = 0; i < count; ++i) {
      ASSERT_EQ(cluster_.Put("key" + std::to_string(i), std::string(100, 'x')).code, Errc::kOk);
    }
  }
  RpcResponse Await(const std::function<void(RpcReply)>& ask) {
    std::optional<RpcResponse> answer;
    ask([&answer](RpcResponse response) { answer = std::move(response); });
    EXPECT_TRUE(cluster_.executor().RunUntil([&] { return answer.has_value(); }));
    return answer.value_or(RpcResponse{});
  }
  RpcResponse Lend(HostNode& node, Slot at_least = {}) {
    return Await([&](RpcReply reply) {
      Server(node).Open(*node.host, node.shard->pinner(), BackupOpen{at_least}, std::move(reply));
    });
  }
  RpcResponse Read(HostNode& node, std::uint64_t id, const std::string& file, std::uint64_t from) {
    return Await([&](RpcReply reply) {
      Server(node).Read(BackupRead{id, file, from}, std::move(reply));
    });
  }
  BackupServer& Server(HostNode& node) { return servers_.try_emplace(&node, node).first->second; }
  HostNode& Source() { return cluster_.NodeOf(*cluster_.AwaitLeader()); }

  HostCluster cluster_{3};
  std::map<const HostNode*, BackupServer> servers_;
};

TEST_F(LentFilesTest, TheLeaderTellsHowFarACopyHasToReach) {
  Put(1);
  const Slot acknowledged = Source().host->facts().applied;
  const RpcResponse answer =
      Await([&](RpcReply reply) { Source().shard->ReadSlot(std::move(reply)); });
  ASSERT_EQ(answer.code, Errc::kOk);
  EXPECT_GE(Decode<BackupSlot>(answer.body)->slot, acknowledged);
  const RpcResponse follower =
      Await([&](RpcReply reply) { cluster_.Follower().shard->ReadSlot(std::move(reply)); });
  EXPECT_EQ(follower.code, Errc::kNotLeader);
}

TEST_F(LentFilesTest, AReplicaThatIsBehindLendsNothing) {
  HostNode& follower = cluster_.Follower();
  EXPECT_EQ(Lend(follower, follower.host->replica().chosen().Next()).code, Errc::kBusy);
  EXPECT_EQ(Lend(follower, follower.host->facts().applied).code, Errc::kOk);
}

// The leader names a follower for what that one said to have, which it may not have applied yet.
TEST_F(LentFilesTest, WhatAFollowerHasYetToApplyIsNoReasonToRefuse) {
  HostNode& follower = cluster_.Follower();
  const auto waits = [&] {
    return follower.host->replica().chosen() > follower.host->facts().applied;
  };
  follower.cold = true;
  for (const bool backup : {true, false}) {
    cluster_.executor().RunFor(1s);
    ASSERT_EQ(cluster_.Add(backup ? "one" : "another").code, Errc::kOk);
    ASSERT_TRUE(cluster_.executor().RunUntil(waits)) << "it applies at once: this shows nothing";
    const Slot known = follower.host->replica().chosen();
    const SnapshotOpen open{follower.host->key(), ReplicaId{9}, true, {}, false, known};
    const RpcResponse answer = backup ? Lend(follower, known) : Await([&](RpcReply reply) {
      follower.Handle(MakeCall<Method::kSnapshotOpen>(HostCluster::kShard, 1000, open),
                      std::move(reply));
    });
    EXPECT_EQ(answer.code, Errc::kOk) << answer.detail;
  }
}

TEST_F(LentFilesTest, FilesAreReadToTheirEndInThePiecesOfMoves) {
  HostNode& source = Source();
  const auto frozen = Decode<FrozenShard>(Lend(source).body);
  ASSERT_TRUE(frozen && !frozen->files.empty());
  source.gate().SetRate(8 << 10);  // pieces of 4 KiB
  std::size_t largest = 0;
  for (const FrozenFile& file : frozen->files) {
    std::string bytes;
    while (bytes.size() < file.bytes) {
      const RpcResponse answer = Read(source, frozen->id, file.name, bytes.size());
      if (answer.code == Errc::kBusy) {
        cluster_.executor().RunFor(100ms);
        continue;
      }
      ASSERT_EQ(answer.code, Errc::kOk) << answer.detail;
      ASSERT_GT(answer.body.size(), 8u);
      largest = std::max(largest, answer.body.size() - 8);
      bytes += answer.body.substr(8);
    }
    EXPECT_EQ(bytes.size(), file.bytes);
  }
  EXPECT_LE(largest, 4u << 10);
  EXPECT_EQ(Read(source, frozen->id + 1, frozen->files[0].name, 0).code, Errc::kNotFound);
}

TEST_F(LentFilesTest, ASmallFileUsesLittleOfTheTransferRate) {
  HostNode& source = Source();
  const auto frozen = Decode<FrozenShard>(Lend(source).body);
  ASSERT_TRUE(frozen && !frozen->files.empty());
  const FrozenFile& file = frozen->files[0];
  ASSERT_LT(file.bytes, 16U << 10);
  const std::uint64_t taken = source.gate().taken();
  EXPECT_EQ(Read(source, frozen->id, file.name, 0).body.size(), file.bytes + 8);
  EXPECT_EQ(source.gate().taken() - taken, 16U << 10);
}

TEST_F(LentFilesTest, FilesAreTakenBackWhenTheirDiskRunsShortOfSpace) {
  HostNode& source = Source();
  const std::uint64_t early = Decode<FrozenShard>(Lend(source).body)->id;
  source.disk->SetPressure(store::SpacePressure::kFull);
  cluster_.executor().RunFor(1s);
  EXPECT_EQ(Read(source, early, "", 0).code, Errc::kNotFound);
  const std::uint64_t late = Decode<FrozenShard>(Lend(source).body)->id;
  cluster_.executor().RunFor(10s);
  EXPECT_EQ(Read(source, late, "", 0).code, Errc::kOk) << "a full disk can be backed up";
}

TEST_F(LentFilesTest, OnlyAFewAreLentAtATime) {
  HostNode& source = Source();
  const std::uint64_t first = Decode<FrozenShard>(Lend(source).body)->id;
  int lent = 1;
  while (lent < 100 && Lend(source).code == Errc::kOk) ++lent;
  EXPECT_EQ(lent, 8);
  Server(source).checkpoints().Close(first);
  EXPECT_EQ(Lend(source).code, Errc::kOk);
  cluster_.executor().RunFor(100s);
  EXPECT_EQ(Server(source).checkpoints().open().size(), 0u) << "whoever asked for them has died";
}

TEST_F(LentFilesTest, FilesThatAreKeptAliveStayWithoutUsingTheTransferRate) {
  HostNode& source = Source();
  const auto frozen = Decode<FrozenShard>(Lend(source).body);
  ASSERT_TRUE(frozen && !frozen->files.empty());
  const std::uint64_t taken = source.gate().taken();
  for (int i = 0; i < 10; ++i) {
    cluster_.executor().RunFor(15s);
    ASSERT_EQ(Read(source, frozen->id, "", 0).code, Errc::kOk);
  }
  EXPECT_EQ(source.gate().taken(), taken);
  EXPECT_EQ(Read(source, frozen->id, frozen->files[0].name, 0).code, Errc::kOk);
}

// A member that takes a snapshot needs the log above it; a client needs none.
TEST_F(LentFilesTest, NoLogIsKeptForABackup) {
  HostNode& source = Source();
  const Slot frozen = source.host->facts().applied;
  ASSERT_EQ(Lend(source).code, Errc::kOk);
  Put(1500);
  EXPECT_EQ(Server(source).checkpoints().open().size(), 1u);
  EXPECT_GT(source.host->replica().trimmed(), frozen);
}

}  // namespace
}  // namespace decree::node
