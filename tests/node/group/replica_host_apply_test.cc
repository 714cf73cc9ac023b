// When a follower applies what is chosen.
#include <gtest/gtest.h>

#include "server/node/worker/kv_shard.h"
#include "tests/node/host_cluster.h"

namespace decree::node {
namespace {

class FollowerApplyTest : public ::testing::Test {
 protected:
  FollowerApplyTest() : cluster(3) {
    cluster.OpenVoters(3);
    Verdict(cluster.Put("a", "0"));
    cluster.executor().RunFor(1s);
    follower = cluster.Follower().shard.get();
  }
  HostCluster cluster;
  KvShard* follower = nullptr;
};

TEST_F(FollowerApplyTest, AStaleReadSeesAllThatIsKnownToBeChosen) {
  const Slot before = follower->host().replica().chosen();
  Verdict(cluster.Put("a", "1"));
  ASSERT_TRUE(
      cluster.executor().RunUntil([&] { return follower->host().replica().chosen() > before; }));
  std::string value;
  follower->reads().Read(ReadRequest{"a", Consistency::kStale},
                 [&](const RpcResponse& response) { value = ValueOf(response); });
  EXPECT_EQ(value, "1");
}

TEST_F(FollowerApplyTest, ABacklogIsAppliedInSeveralTasks) {
  HostNode& node = cluster.Follower();
  const std::pair<int, std::size_t> backlogs[] = {{200, 1}, {20, 100'000}};
  for (const auto& [slots, value_bytes] : backlogs) {
    node.cut_off = true;
    for (int i = 0; i < slots; ++i) Verdict(cluster.Put("a", std::string(value_bytes, 'v')));
    node.cut_off = false;
    const Slot last = cluster.AwaitLeader()->host().facts().applied;
    Slot applied = node.host->facts().applied;
    std::uint64_t most_at_once = 0;
    ASSERT_TRUE(cluster.executor().RunUntil([&] {
      const Slot before = std::exchange(applied, node.host->facts().applied);
      most_at_once = std::max(most_at_once, applied.value - before.value);
      return applied >= last;
    }));
    EXPECT_EQ(most_at_once, value_bytes == 1 ? 32u : 3u);
  }
}

TEST_F(FollowerApplyTest, ABacklogOfTouchesIsWrittenOneSlotAtATime) {
  HostNode& node = cluster.Follower();
  Verdict(cluster.Put("a", std::string(400'000, 'v')));
  cluster.executor().RunFor(100ms);
  node.cut_off = true;
  KvShard* leader = cluster.AwaitLeader();
  for (int i = 0; i < 20; ++i) {
    Command touch;
    touch.kind = CommandKind::kBatch;
    touch.ops.push_back({.kind = BatchOpKind::kTouch, .key = "a"});
    leader->Write(touch, [](const RpcResponse&) {});
    cluster.executor().RunFor(5ms);
  }
  node.cut_off = false;
  Slot applied = node.host->facts().applied;
  ASSERT_GE(leader->host().facts().applied.value, applied.value + 10);
  ASSERT_TRUE(cluster.executor().RunUntil([&] {
    const Slot before = std::exchange(applied, node.host->facts().applied);
    EXPECT_LE(applied.value - before.value, 1U);
    return applied >= leader->host().facts().applied;
  }));
}

TEST_F(FollowerApplyTest, AClosedHostRefusesEveryRequestAtOnce) {
  KvShard* leader = cluster.AwaitLeader();
  leader->host().Close();
  int refused = 0;
  const auto reply = [&](const RpcResponse& answer) { refused += answer.code != Errc::kOk; };
  leader->Write(Command{.key = "a"}, reply);
  leader->reads().Read(ReadRequest{"a", Consistency::kStale}, reply);
  leader->reads().ReadMany(ReadManyRequest{{"a"}, Consistency::kStale}, reply);
  leader->reads().ReadBatch(txn::ReadBatch{{{.kind = BatchOpKind::kGet, .key = "a"}}}, reply);
  leader->reads().Scan(ScanRequest{.consistency = Consistency::kStale}, reply);
  leader->ReadSlot(reply);
  leader->watches().Watch(WatchRequest{}, reply);
  leader->host().sender().Open(ReplicaId{}, [&](const auto& files) { refused += !files; });
  EXPECT_EQ(refused, 8);
}

TEST_F(FollowerApplyTest, TheNextExpiryIsFoundInTheBackground) {
  for (std::uint32_t id = 1; id <= 3; ++id) cluster.node(id).cold = true;
  KvShard* leader = cluster.AwaitLeader();
  for (const std::uint64_t ttl_ms : {1'000, 10'000}) {
    const Command put{CommandKind::kPut, {}, std::to_string(ttl_ms), "v", {}, ttl_ms};
    leader->Write(put, [](const RpcResponse&) {});
  }
  cluster.executor().RunFor(2s);
  EXPECT_EQ(follower->host().facts().keys, 2u);
  const Slot applied = leader->host().facts().applied;
  cluster.executor().RunFor(7s);
  EXPECT_EQ(leader->host().facts().applied, applied) << "nothing is due, so nothing is proposed";
  cluster.executor().RunFor(2s);
  EXPECT_EQ(follower->host().facts().keys, 1u);
}

TEST_F(FollowerApplyTest, ADamagedExpiryRowFailsTheReplicaBeforeItIsDue) {
  HostNode& node = cluster.NodeOf(*follower);
  ASSERT_TRUE(
      const_cast<store::PendingRows&>(follower->host().rows()).Write({{"e\x7f", "damaged"}}));
  Verdict(cluster.Write({CommandKind::kPut, {}, "k", "v", {}, 100}));
  ASSERT_TRUE(cluster.executor().RunUntil([&] { return node.failure.has_value(); }, 5s));
  EXPECT_EQ(*node.failure, Errc::kCorruption);
}

TEST_F(FollowerApplyTest, ADeposedLeaderAnswersTheChosenWritesOfItsBacklog) {
  KvShard* leader = cluster.AwaitLeader();
  std::vector<consensus::Envelope> acceptances;
  cluster.NodeOf(*leader).deaf = true;
  cluster.on_send = [&](const consensus::Envelope& envelope) {
    if (std::holds_alternative<consensus::Accepted>(envelope.message)) {
      acceptances.insert(acceptances.begin(), envelope);
    }
  };
  std::vector<Errc> codes;
  for (int i = 0; i < 3; ++i) {
    leader->Write({CommandKind::kPut, {}, "k", std::string(300'000, 'v'), {}, 0},
                  [&](const RpcResponse& response) { codes.push_back(response.code); });
    cluster.executor().RunFor(10ms);
  }
  cluster.on_send = nullptr;
  for (consensus::Envelope envelope : acceptances) leader->host().Receive(std::move(envelope));
  ASSERT_TRUE(cluster.executor().RunUntil([&] { return !codes.empty(); }));
  ASSERT_EQ(codes.size(), 1u) << "the first is applied, and then the leader yields";
  consensus::Envelope deposing = acceptances.front();
  deposing.message = consensus::Heartbeat{{Epoch{1}, 99, deposing.from.id}};
  leader->host().Receive(std::move(deposing));
  ASSERT_TRUE(cluster.executor().RunUntil([&] { return !leader->host().leading(); }, 1ms));
  EXPECT_EQ(codes, std::vector(3, Errc::kOk));
}

}  // namespace
}  // namespace decree::node
