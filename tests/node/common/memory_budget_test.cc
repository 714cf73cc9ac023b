#include "server/node/common/memory_budget.h"

#include <gtest/gtest.h>

namespace decree::node {
namespace {

constexpr std::uint64_t MiBToBytes(std::uint64_t mib) { return mib << 20; }

TEST(MemoryBudgetTest, TheSharesFillMostOfTheBudgetAndNoMore) {
  for (const std::uint64_t mib : {128, 256, 1024, 6000, 1 << 20}) {
    for (const std::size_t count : {1, 3, 32}) {
      const MemoryBudget budget = SplitMemory({MiBToBytes(mib), count, count});
      const std::uint64_t sum = (budget.block_cache_bytes + budget.unflushed_bytes) * count +
                                budget.retained_log_bytes + budget.request_bytes +
                                budget.peer_queue_bytes + budget.row_cache_bytes +
                                budget.head_cache_bytes;
      EXPECT_LE(sum, MiBToBytes(mib - 32)) << mib;
      EXPECT_GE(sum, MiBToBytes(mib - 32) / 5 * 4) << mib;
      EXPECT_LE(budget.log_tail_bytes * count, budget.retained_log_bytes / 2) << mib;
    }
  }
}

TEST(MemoryBudgetTest, ALargeBudgetLimitsNothingMoreThanNoBudgetDoes) {
  const MemoryBudget none = SplitMemory({});
  const MemoryBudget large = SplitMemory({.total_bytes = MiBToBytes(4096)});
  EXPECT_EQ(none.block_cache_bytes, MiBToBytes(128));
  EXPECT_EQ(none.unflushed_bytes, kUnlimitedBytes);
  EXPECT_GT(large.block_cache_bytes, none.block_cache_bytes);
  EXPECT_GE(large.write_buffer_bytes, none.write_buffer_bytes);
  EXPECT_EQ(large.retained_log_bytes, none.retained_log_bytes);
  EXPECT_EQ(large.waiting_write_bytes, none.waiting_write_bytes);
  EXPECT_EQ(large.peer_queue_bytes, none.peer_queue_bytes);
  EXPECT_GE(large.unflushed_bytes / 3 * 2, 64 * MiBToBytes(8)) << "64 shards flush at 4 MiB";
}

TEST(MemoryBudgetTest, AnExplicitSizeReplacesOnlyItsOwnShare) {
  MemorySettings settings{.total_bytes = MiBToBytes(512), .workers = 4, .disks = 2};
  const MemoryBudget derived = SplitMemory(settings);
  settings.block_cache_bytes = MiBToBytes(7);
  EXPECT_EQ(SplitMemory(settings).block_cache_bytes, MiBToBytes(7));
  EXPECT_EQ(SplitMemory(settings).cache_charge_bytes, 0U);
  EXPECT_EQ(SplitMemory(settings).unflushed_bytes, derived.unflushed_bytes);
  settings.write_buffer_bytes = MiBToBytes(10);
  EXPECT_EQ(SplitMemory(settings).write_buffer_bytes, MiBToBytes(10));
  EXPECT_EQ(SplitMemory(settings).unflushed_bytes, MiBToBytes(10));
  EXPECT_EQ(SplitMemory(settings).request_bytes, derived.request_bytes);
  for (const std::uint64_t unlimited : {std::uint64_t{0}, kUnlimitedBytes}) {
    settings.write_buffer_bytes = unlimited;
    EXPECT_EQ(SplitMemory(settings).unflushed_bytes, kUnlimitedBytes);
  }
}

}  // namespace
}  // namespace decree::node
