#include "server/node/group/leadership_tracker.h"

#include <gtest/gtest.h>

#include "server/node/common/node_rpc.h"
#include "tests/node/host_cluster.h"

namespace decree::node {
namespace {

// Starts a transfer, and sends a write and a read to the old leader once it has stepped down.
class ElectionWaitTest : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster_.OpenVoters(3);
    Verdict(cluster_.Put("k", "v"));
    old_ = cluster_.AwaitLeader();
    successor_ = &cluster_.Follower();
    ChangeMembers transfer;
    transfer.kind = ChangeKind::kTransferLeader;
    transfer.member = {successor_->host->key().replica, successor_->node()};
    old_->host().membership().Start(std::move(transfer),
                                    [this](RpcResponse r) { transferred_ = std::move(r); });
    ASSERT_TRUE(cluster_.executor().RunUntil([this] { return !old_->host().leading(); }));
    old_->Write(Command{CommandKind::kPut, {}, "k", "w", {}, 0},
                [this](RpcResponse r) { answers_.push_back(std::move(r)); });
    old_->reads().Read(ReadRequest{"k", Consistency::kLinearizable},
                       [this](RpcResponse r) { answers_.push_back(std::move(r)); });
  }
  bool AwaitAnswers() {
    return cluster_.executor().RunUntil([this] { return answers_.size() == 2 && transferred_; });
  }

  HostCluster cluster_{3};
  KvShard* old_ = nullptr;
  HostNode* successor_ = nullptr;
  std::vector<RpcResponse> answers_;
  std::optional<RpcResponse> transferred_;
};

TEST_F(ElectionWaitTest, RequestsAreHeldUntilTheyCanBeSentToTheNewLeader) {
  const Instant asked = cluster_.executor().Now();
  ASSERT_TRUE(AwaitAnswers());
  for (const RpcResponse& answer : answers_) {
    EXPECT_EQ(answer.code, Errc::kNotLeader);
    EXPECT_EQ(answer.leader, successor_->node());
  }
  EXPECT_TRUE(successor_->host->leading());
  const auto told = Decode<TransferAnswer>(transferred_->body);
  ASSERT_TRUE(told);
  EXPECT_GT(told->pause_us, 0u);
  EXPECT_EQ(std::chrono::microseconds(told->pause_us), cluster_.executor().Now() - asked);
}

TEST_F(ElectionWaitTest, RequestsAreRefusedIfTheElectionDoesNotEnd) {
  successor_->cut_off = true;
  const Instant asked = cluster_.executor().Now();
  ASSERT_TRUE(AwaitAnswers());
  EXPECT_EQ(cluster_.executor().Now() - asked, MaxElectionWait({}));
  for (const RpcResponse& answer : answers_) {
    EXPECT_EQ(answer.code, Errc::kNotLeader);
    EXPECT_FALSE(answer.leader);
  }
}

TEST_F(ElectionWaitTest, ClosingAnswersHeldRequests) {
  old_->host().Close();
  ASSERT_EQ(answers_.size(), 2u);
  for (const RpcResponse& answer : answers_) EXPECT_EQ(answer.code, Errc::kUnavailable);
}

TEST(FailedTransferTest, TheAnswerTellsHowLongWritesWereHeld) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  Verdict(cluster.Put("k", "v"));
  HostNode& target = cluster.Follower();
  target.cut_off = true;
  Verdict(cluster.Put("k", "missed"));
  ChangeMembers transfer;
  transfer.kind = ChangeKind::kTransferLeader;
  transfer.member = {target.host->key().replica, target.node()};
  std::optional<RpcResponse> answer;
  KvShard* leader = cluster.AwaitLeader();
  leader->host().membership().Start(std::move(transfer),
                                    [&](RpcResponse response) { answer = std::move(response); });
  const Instant asked = cluster.executor().Now();
  Verdict(cluster.Put("k", "held"));
  const Duration held = cluster.executor().Now() - asked;
  ASSERT_TRUE(cluster.executor().RunUntil([&] { return answer.has_value(); }));
  const RpcResponse refusal = answer.value_or(RpcResponse{});
  EXPECT_EQ(refusal.code, Errc::kUnavailable);
  const Duration told = std::chrono::microseconds(Decode<TransferAnswer>(refusal.body)->pause_us);
  EXPECT_GT(told, held - 20ms);
  EXPECT_LE(told, held);
}

}  // namespace
}  // namespace decree::node
