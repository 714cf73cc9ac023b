// A leader reads the old rows, so that its followers need not (S2).
#include "server/node/write/hint_collector.h"

#include <gtest/gtest.h>

#include "tests/node/host_cluster.h"

namespace decree::node {
namespace {

class HintCollectorTest : public ::testing::Test {
 protected:
  HintCollectorTest() : cluster_(3) {
    cluster_.OpenVoters(3);
    leader_ = cluster_.AwaitLeader();
    for (auto& [id, node] : cluster_.nodes()) {
      node->cold = true;
      if (node->shard.get() != leader_) node->read_delay = 1h;
    }
  }
  bool FollowerKeepsUp() {
    cluster_.executor().RunFor(500ms);
    return cluster_.Follower().host->facts().applied == leader_->host().facts().applied;
  }
  void Put(const std::string& key) {
    Command command;
    command.key = key;
    leader_->Write(command, [this](const RpcResponse& answer) { answers_.push_back(answer); });
  }

  HostCluster cluster_;
  KvShard* leader_ = nullptr;
  std::vector<RpcResponse> answers_;
};

TEST_F(HintCollectorTest, FollowersApplyWithoutReading) {
  EXPECT_TRUE(Verdict(cluster_.Put("a", "1")).created);
  EXPECT_TRUE(FollowerKeepsUp());
}

TEST_F(HintCollectorTest, WritesKeepTheirOrderAndSeeEachOther) {
  constexpr std::size_t kWrites = 300;
  for (std::size_t i = 0; i < kWrites; ++i) Put("k" + std::to_string(i % 100));
  ASSERT_TRUE(cluster_.executor().RunUntil([&] { return answers_.size() == kWrites; }));
  for (std::size_t i = 0; i < kWrites; ++i) {
    EXPECT_EQ(Verdict(answers_[i]).version, i + 1);
    EXPECT_EQ(Verdict(answers_[i]).created, i < 100) << i;
  }
  ASSERT_TRUE(FollowerKeepsUp());
  EXPECT_EQ(cluster_.Follower().host->facts().keys, 100u);
}

TEST_F(HintCollectorTest, AWriteWhoseReadHangsIsRefusedForTheNextLeader) {
  cluster_.NodeOf(*leader_).read_delay = 1h;
  Put("a");
  ASSERT_TRUE(cluster_.executor().RunUntil([&] { return !answers_.empty(); }));
  EXPECT_EQ(answers_.front().code, Errc::kNotLeader);
}

}  // namespace
}  // namespace decree::node
