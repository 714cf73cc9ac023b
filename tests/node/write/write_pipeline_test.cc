// How a leader divides waiting writes into batches.
#include "server/node/write/write_pipeline.h"

#include <gtest/gtest.h>

#include <map>
#include <vector>

#include "kv/api/payload.h"
#include "tests/node/host_cluster.h"

namespace decree::node {
namespace {

using BatchSizes = std::vector<std::size_t>;

class WritePipelineTest : public ::testing::Test {
 protected:
  WritePipelineTest() : cluster_(3) {
    cluster_.OpenVoters(3);
    leader_ = cluster_.AwaitLeader();
    EXPECT_EQ(cluster_.Put("first", "v").code, Errc::kOk);
    cluster_.executor().RunFor(100ms);
    cluster_.on_send = [this](const consensus::Envelope& envelope) {
      const auto* accept = std::get_if<consensus::Accept>(&envelope.message);
      if (accept == nullptr) return;
      std::size_t& commands = accepts_[accept->first];
      commands = 0;
      for (const consensus::Decree& decree : accept->decrees) {
        commands += DecodedPayload(decree.payload).batch()->commands.size();
      }
    };
  }

  // The number of commands in each Accept that a burst of writes causes.
  BatchSizes Burst(std::size_t writes) {
    for (std::size_t i = 0; i < writes; ++i) {
      Command command;
      command.key = "k" + std::to_string(i);
      leader_->Write(command, [this, i](const RpcResponse& answer) {
        EXPECT_EQ(Verdict(answer).version, i + 2);
        ++answers_;
      });
    }
    EXPECT_TRUE(cluster_.executor().RunUntil([&] { return answers_ == writes; }));
    BatchSizes sizes;
    for (const auto& [slot, commands] : accepts_) sizes.push_back(commands);
    return sizes;
  }

  HostCluster cluster_;
  KvShard* leader_ = nullptr;
  std::map<Slot, std::size_t> accepts_;
  std::size_t answers_ = 0;
};

TEST_F(WritePipelineTest, ASmallBurstIsOneBatch) { EXPECT_EQ(Burst(128), BatchSizes{128}); }

TEST_F(WritePipelineTest, ALargeBurstFillsThePipelineOneMessageAtATime) {
  EXPECT_EQ(Burst(1000), (BatchSizes{250, 250, 250, 250}));
}

TEST_F(WritePipelineTest, NoBatchExceedsTheLimit) {
  EXPECT_EQ(Burst(4200), (BatchSizes{1024, 1024, 1024, 1024, 104}));
}

TEST_F(WritePipelineTest, ATouchCountsWithTheValueThatItWritesAgain) {
  ASSERT_EQ(cluster_.Put("large", std::string(400'000, 'v')).code, Errc::kOk);
  const Slot before = leader_->host().facts().applied;
  Command touch;
  touch.kind = CommandKind::kBatch;
  touch.ops.push_back({.kind = BatchOpKind::kTouch, .key = "large"});
  for (int i = 0; i < 6; ++i) leader_->Write(touch, [this](const RpcResponse&) { ++answers_; });
  ASSERT_TRUE(cluster_.executor().RunUntil([&] { return answers_ == 6; }));
  EXPECT_EQ(leader_->host().facts().applied.value - before.value, 3U);
}

}  // namespace
}  // namespace decree::node
