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

TEST_F(CompactionTriggerTest, OverwritesCountOnceTheyStopAndAmountToAQuarter) {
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

TEST(FileGrowthTest, CountsFromTheSmallestSizeAndNoticesAFutileCompaction) {
  FileGrowth growth;
  for (const std::uint64_t bytes : {1000, 900, 1100}) growth.Observe(bytes);
  EXPECT_EQ(growth.bytes(), 200U);
  growth.OnCompactionStarted(200);
  EXPECT_EQ(growth.bytes(), 0U);
  for (const std::uint64_t bytes : {1090, 1300}) growth.Observe(bytes);
  EXPECT_EQ(growth.futile_compactions(), 1U);
  growth.OnCompactionStarted(200);
  for (const std::uint64_t bytes : {1600, 1540, 1480}) growth.Observe(bytes);
  EXPECT_EQ(growth.futile_compactions(), 0U);
}

}  // namespace
}  // namespace decree::node
