#include "server/node/group/cache_warmer.h"

#include <gtest/gtest.h>

#include "tests/node/host_cluster.h"

namespace decree::node {
namespace {

class CacheWarmerTest : public ::testing::Test {
 protected:
  CacheWarmerTest() { cluster_.OpenVoters(3); }
  void Serve(std::size_t samples, const std::string& value) {
    Verdict(cluster_.Put("k", value));
    for (std::size_t i = 0; i < samples * CacheWarmer::kSampleEvery; ++i) cluster_.Get("k");
  }
  Errc TransferTo(HostNode& successor) {
    ChangeMembers transfer;
    transfer.kind = ChangeKind::kTransferLeader;
    transfer.member = {successor.host->key().replica, successor.node()};
    return cluster_.Change(transfer).code;
  }

  HostCluster cluster_{3};
};

TEST_F(CacheWarmerTest, TheSuccessorReadsTheSampleWhileTheOldLeaderStillServes) {
  Serve(CacheWarmer::kMaxKeys + 5, "v");
  HostNode& successor = cluster_.Follower();
  successor.cold = true;
  successor.read_delay = 10ms;
  std::optional<Instant> told;
  cluster_.on_send = [&](const consensus::Envelope& envelope) {
    if (!told && std::holds_alternative<consensus::TransferNow>(envelope.message)) {
      told = cluster_.executor().Now();
    }
  };
  const Instant asked = cluster_.executor().Now();
  ASSERT_EQ(TransferTo(successor), Errc::kOk);
  EXPECT_TRUE(successor.host->leading());
  EXPECT_EQ(successor.shard->MeasureUsage().operations, CacheWarmer::kMaxKeys);
  EXPECT_GE(told.value_or(asked) - asked, successor.read_delay);
}

TEST_F(CacheWarmerTest, FewerKeysAreReadIfValuesAreLarge) {
  Serve(10, std::string(60'000, 'v'));
  HostNode& successor = cluster_.Follower();
  ASSERT_EQ(TransferTo(successor), Errc::kOk);
  EXPECT_EQ(successor.shard->MeasureUsage().operations, 2u);
}

TEST_F(CacheWarmerTest, AnUnansweredWarmUpDoesNotBlockTheTransfer) {
  Serve(2, "v");
  HostNode& successor = cluster_.Follower();
  successor.deaf = true;
  Executor& clock = cluster_.executor();
  clock.RunAt(clock.Now() + 1ms, [&successor] { successor.deaf = false; });
  EXPECT_EQ(TransferTo(successor), Errc::kOk);
  EXPECT_TRUE(successor.host->leading());
}

}  // namespace
}  // namespace decree::node
