#include "server/node/write/write_budget.h"

#include <gtest/gtest.h>

#include <cstddef>

namespace decree::node {
namespace {

std::size_t FillShard(WriteBudget& budget, ShardId shard) {
  std::size_t held = 0;
  for (; budget.Admits(shard, 10, 2s); held += 10) budget.Take(shard, 10);
  return held;
}

TEST(WriteBudgetTest, AStuckShardLeavesAsMuchAsItHolds) {
  WriteBudget budget(1600);
  EXPECT_EQ(FillShard(budget, ShardId{0}), 800U);
  EXPECT_EQ(FillShard(budget, ShardId{1}), 400U);
  budget.Release(ShardId{1}, 10);
  EXPECT_EQ(FillShard(budget, ShardId{0}), 0U);
  EXPECT_EQ(FillShard(budget, ShardId{1}), 10U);
}

TEST(WriteBudgetTest, AWriteAboveTheLimitPassesAlone) {
  WriteBudget budget(100);
  EXPECT_TRUE(budget.Admits({}, 500, 2s));
  budget.Take({}, 500);
  EXPECT_FALSE(budget.Admits(ShardId{1}, 1, 2s));
}

TEST(WriteBudgetTest, ManySlowWritesKeepOutThoseThatWouldTimeOut) {
  WriteBudget budget(std::size_t{1} << 20);
  budget.OnSucceeded(1500ms);
  for (std::size_t i = 0; i < WriteBudget::kFewWrites; ++i) {
    ASSERT_TRUE(budget.Admits({}, 1, 2s));
    budget.Take({}, 1);
  }
  EXPECT_FALSE(budget.Admits({}, 1, 2s));
  EXPECT_TRUE(budget.Admits({}, 1, 4s));
}

}  // namespace
}  // namespace decree::node
