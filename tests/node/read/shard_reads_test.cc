// Several keys of a shard read with one request.
#include <gtest/gtest.h>

#include "kv/base/frame.h"
#include "server/node/worker/kv_shard.h"
#include "tests/node/host_cluster.h"

namespace decree::node {
namespace {

RpcResponse ReadMany(HostCluster& cluster, const std::vector<std::string>& keys) {
  return cluster.Await([&](KvShard& leader, RpcReply reply) {
    leader.reads().ReadMany(ReadManyRequest{keys}, std::move(reply));
  });
}

std::vector<ReadResult> RowsOf(const RpcResponse& response) {
  EXPECT_EQ(response.code, Errc::kOk) << response.detail;
  const auto result = Decode<ReadManyResult>(response.body);
  return result ? result->rows : std::vector<ReadResult>();
}

TEST(ManyReadsTest, AnswersInTheOrderOfTheKeysAndNamesAbsentOnes) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  const std::uint64_t version = Verdict(cluster.Put("a", "1")).version;
  Verdict(cluster.Put("empty", ""));
  const auto rows = RowsOf(ReadMany(cluster, {"empty", "none", "a", "a"}));
  ASSERT_EQ(rows.size(), 4u);
  EXPECT_GT(rows[0].version, version);
  EXPECT_EQ(rows[1].version, 0u);
  EXPECT_EQ(rows[2].value + rows[3].value, "11");
  EXPECT_EQ(rows[2].version, version);
}

// Two keys that are only ever written together are never seen apart.
TEST(ManyReadsTest, SeesAllKeysAtOneMoment) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  KvShard* leader = cluster.AwaitLeader();
  std::vector<RpcResponse> answers;
  int written = 0;
  for (int i = 0; i < 200; ++i) {
    Command both;
    both.kind = CommandKind::kBatch;
    for (const char* key : {"a", "b"}) {
      both.ops.push_back({BatchOpKind::kPut, key, std::to_string(i), {}, 0});
    }
    leader->Write(std::move(both), [&](const RpcResponse&) { ++written; });
    leader->reads().ReadMany(ReadManyRequest{{"a", "b"}},
                     [&](RpcResponse response) { answers.push_back(std::move(response)); });
    if (i % 3 == 0) cluster.executor().RunOne();
  }
  ASSERT_TRUE(cluster.executor().RunUntil([&] { return answers.size() == 200 && written == 200; }));
  for (const RpcResponse& answer : answers) {
    const auto rows = RowsOf(answer);
    ASSERT_EQ(rows.size(), 2u);
    ASSERT_EQ(rows[0].value, rows[1].value);
  }
  EXPECT_EQ(RowsOf(ReadMany(cluster, {"b"})).at(0).value, "199");
}

TEST(ManyReadsTest, AnAnswerEndsEarlyWhereItGetsTooLarge) {
  HostCluster cluster(1);
  cluster.OpenVoters(1);
  std::vector<std::string> keys;
  for (int i = 0; i < 8; ++i) {
    keys.push_back("k" + std::to_string(i));
    Verdict(cluster.Put(keys.back(), std::string(kMaxValueBytes, 'v')));
  }
  const RpcResponse response = ReadMany(cluster, keys);
  EXPECT_EQ(RowsOf(response).size(), kMaxReadBytes / kMaxValueBytes);
  EXPECT_LT(response.body.size(), kMaxFramePayload / 2);
}

TEST(ManyReadsTest, OnlyTheLeaderServesThemUnlessTheyMayBeStale) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  Verdict(cluster.Put("a", "1"));
  cluster.executor().RunFor(1s);
  const ReplicaId leader = cluster.AwaitLeader()->host().key().replica;
  std::optional<RpcResponse> answer;
  const auto keep = [&](RpcResponse response) { answer = std::move(response); };
  HostNode& follower = cluster.Follower();
  follower.shard->reads().ReadMany(ReadManyRequest{{"a"}}, keep);
  ASSERT_TRUE(answer);
  EXPECT_EQ(answer->code, Errc::kNotLeader);
  EXPECT_EQ(answer->leader, NodeId{static_cast<std::uint32_t>(leader.value)});
  follower.shard->reads().ReadMany(ReadManyRequest{{"a"}, Consistency::kStale}, keep);
  EXPECT_EQ(RowsOf(*answer).at(0).value, "1");
}

}  // namespace
}  // namespace decree::node
