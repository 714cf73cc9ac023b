#include "server/node/compaction/compaction_trigger.h"

#include <gtest/gtest.h>

#include "tests/node/host_cluster.h"

namespace decree::node {
namespace {

class CompactionTriggerTest : public ::testing::Test {
 protected:
  CompactionTriggerTest() { cluster_.OpenVoters(3); }
  void Fill(int keys, std::uint64_t ttl_ms = 0) {
    for (int i = 0; i < keys; ++i) {
      Verdict(cluster_.Write(
          {.key = std::to_string(i), .value = std::string(50'000, 'v'), .ttl_ms = ttl_ms}));
    }
  }
  void Delete(int from, int to, Duration pause = 0s) {
    for (int i = from; i < to; ++i) {
      Verdict(cluster_.Write({.kind = CommandKind::kDelete, .key = std::to_string(i)}));
      cluster_.executor().RunFor(pause);
    }
  }
  // Of the three replicas together.
  std::uint64_t CompactionsAfter(Duration time) {
    cluster_.executor().RunFor(time);
    std::uint64_t sum = 0;
    for (const auto& [id, node] : cluster_.nodes()) sum += node->disk->compactions();
    return sum;
  }

  HostCluster cluster_{3};
};

TEST_F(CompactionTriggerTest, EveryReplicaCompactsOnceWhenDeletesStop) {
  Fill(10);
  Delete(0, 10);
  EXPECT_EQ(CompactionsAfter(1s), 0U);
  EXPECT_EQ(CompactionsAfter(2s), 3U);
  EXPECT_EQ(CompactionsAfter(100s), 3U);
}

TEST_F(CompactionTriggerTest, ExpiredKeysCountAsDeleted) {
  Fill(10, /*ttl_ms=*/20'000);
  EXPECT_EQ(CompactionsAfter(19s), 0U);
  EXPECT_EQ(CompactionsAfter(5s), 3U);
}

TEST_F(CompactionTriggerTest, OverwritesCountOnceTheyStopAndAmountToAFifth) {
  Fill(100);
  Fill(15);
  EXPECT_EQ(CompactionsAfter(100s), 0U);
  for (int round = 0; round < 10; ++round) {
    Fill(10);
    EXPECT_EQ(CompactionsAfter(5s), 0U);
  }
  EXPECT_EQ(CompactionsAfter(6s), 3U);
  EXPECT_EQ(CompactionsAfter(100s), 3U);
}

TEST_F(CompactionTriggerTest, SmallSharesOfGarbageAddUp) {
  Fill(100);
  Delete(0, 5);
  EXPECT_EQ(CompactionsAfter(100s), 0U);
  Delete(5, 15);
  EXPECT_EQ(CompactionsAfter(3s), 3U);
}

TEST_F(CompactionTriggerTest, OnAFullDiskLessGarbageIsEnoughAndAFailureIsRepeated) {
  Fill(100);
  for (const auto& [id, node] : cluster_.nodes()) {
    node->disk->SetPressure(store::SpacePressure::kFull);
  }
  Delete(0, 5);
  EXPECT_EQ(CompactionsAfter(100s), 3U);
  Delete(5, 10);
  cluster_.executor().RunFor(500ms);
  for (const auto& [id, node] : cluster_.nodes()) node->disk->SetFull(true);
  const std::uint64_t failed = CompactionsAfter(3s);
  for (const auto& [id, node] : cluster_.nodes()) node->disk->SetFull(false);
  EXPECT_EQ(CompactionsAfter(100s), failed + 3);
}

TEST_F(CompactionTriggerTest, ASteadyStreamOfDeletesNeedsMoreGarbage) {
  Fill(100);
  Delete(0, 45, 1s);
  EXPECT_EQ(CompactionsAfter(0s), 0U);
  Delete(45, 75, 1s);
  EXPECT_EQ(CompactionsAfter(0s), 3U);
}

TEST_F(CompactionTriggerTest, LightTrafficDoesNotProlongABurst) {
  Fill(100);
  Fill(100);
  for (int second = 0; second < 12; ++second) {
    Verdict(cluster_.Put("heartbeat", "alive"));
    cluster_.executor().RunFor(1s);
  }
  EXPECT_EQ(CompactionsAfter(0s), 3U);
}

TEST_F(CompactionTriggerTest, SteadyOverwritesAreLeftToTheEngineAtAnyRate) {
  for (int round = 0; round < 100; ++round) {
    Fill(1);
    EXPECT_EQ(CompactionsAfter(3s), 0U);
  }
}

TEST_F(CompactionTriggerTest, ACompactionBesideAViewIsRepeatedOnceTheViewEnds) {
  Fill(10);
  auto view = cluster_.AwaitLeader()->host().rows().NewHeldView();
  Delete(0, 10);
  EXPECT_EQ(CompactionsAfter(3s), 3U);
  EXPECT_EQ(CompactionsAfter(600s), 3U);
  view.reset();
  EXPECT_EQ(CompactionsAfter(3s), 4U);
  EXPECT_EQ(CompactionsAfter(600s), 4U);
}

TEST_F(CompactionTriggerTest, ShortViewsBesideALongOneCauseFewAttempts) {
  Fill(10);
  store::PendingRows& rows = cluster_.AwaitLeader()->host().rows();
  auto long_view = rows.NewHeldView();
  Delete(0, 10);
  for (int second = 0; second < 1000; ++second) {
    const auto short_view = rows.NewHeldView();
    cluster_.executor().RunFor(1s);
  }
  const std::uint64_t attempts = CompactionsAfter(0s);
  EXPECT_LE(attempts, 3U + 9);
  long_view.reset();
  EXPECT_EQ(CompactionsAfter(35s), attempts + 1);
}

TEST_F(CompactionTriggerTest, FutileCompactionsBecomeRare) {
  Fill(10);
  KvShard* const leader = cluster_.AwaitLeader();
  leader->host().rows().Flush([](const Status& status) { EXPECT_TRUE(status); });
  cluster_.executor().RunFor(1s);
  const auto unknown_to_the_trigger = leader->host().rows().View();
  Delete(0, 10);
  const std::uint64_t within_a_minute = CompactionsAfter(60s);
  EXPECT_GT(within_a_minute, 3U);
  EXPECT_LE(CompactionsAfter(900s), within_a_minute + 4);
}

TEST(GarbageEstimateTest, IsExactWithoutBlobsAndABoundWithThem) {
  store::MachineFacts live;
  live.keys = 10;
  live.data_bytes = 1000;
  const GarbageEstimate plain = EstimateGarbage({12, 1500, 400}, live);
  EXPECT_EQ(plain.at_least, 500 + 2 * kRowOverheadBytes);
  EXPECT_EQ(plain.suspected, plain.at_least);
  EXPECT_EQ(plain.at_most, plain.at_least);

  live.data_bytes = 500'000;  // each value is compressed to 10,000 bytes
  EXPECT_EQ(EstimateGarbage({10, 100'000, 10'000, 10, 100'000}, live).suspected, 0U);
  const GarbageEstimate blobs = EstimateGarbage({13, 130'000, 10'000, 13, 130'000}, live);
  EXPECT_EQ(blobs.at_least, 3 * kRowOverheadBytes);
  EXPECT_EQ(blobs.suspected, 30'000 + 3 * kRowOverheadBytes);
  EXPECT_GE(blobs.at_most, 3U * 50'000);
}

}  // namespace
}  // namespace decree::node
