#include "client/cli/commands/split_to.h"

#include <gtest/gtest.h>

namespace decree::cli {
namespace {

using ChosenShards = std::vector<std::uint32_t>;

TEST(ChooseSplitsTest, TakesTheLargestAndNoMoreThanNeeded) {
  const std::vector<ShardSize> shards = {{0, 2, 10}, {1, 2, 13}, {2, 2, 11}, {3, 2, 12}};
  EXPECT_EQ(ChooseSplits(shards, 4), ChosenShards{});
  EXPECT_EQ(ChooseSplits(shards, 6), (ChosenShards{1, 3}));
  EXPECT_EQ(ChooseSplits(shards, 99), (ChosenShards{1, 3, 2, 0}));
}

TEST(ChooseSplitsTest, LeavesASmallShardIfHalvesOfALargeOneComeFirst) {
  EXPECT_EQ(ChooseSplits({{0, 1, 10}, {1, 1, 100}}, 5), ChosenShards{1});
}

TEST(ChooseSplitsTest, AnEmptyStoreOrOneLargeTagGetsEvenRanges) {
  EXPECT_EQ(ChooseSplits({{0, 2, 0}, {1, 1, 0}, {2, 2, 0}}, 4), ChosenShards{1});
  EXPECT_EQ(ChooseSplits({{0, 2, 99, true}, {1, 1, 0, true}, {2, 2, 0, true}}, 4), ChosenShards{1});
  EXPECT_EQ(ChooseSplits({{0, kMaxDepth, 99}, {1, 1, 0}}, 3), ChosenShards{1});
}

}  // namespace
}  // namespace decree::cli
