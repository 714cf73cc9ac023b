#include "kv/state/kv_reads.h"

#include <gtest/gtest.h>

#include "tests/store/machine_fixture.h"

namespace decree::store {
namespace {

class KvReadsTest : public testing::Test {
 protected:
  void Fill(int keys, std::size_t value_bytes, std::uint64_t ttl_ms = 0) {
    for (int i = 0; i < keys; ++i) {
      rows_.Do(PutCommand("k" + std::to_string(i), std::string(value_bytes, 'v'), ttl_ms));
    }
  }
  Result<ScanResult> Scan(std::uint32_t limit, ReadMode mode, WallMs later_ms = 0) {
    return ScanPage(*rows_.engine().View(), {"", "", limit}, rows_.time_ms() + later_ms, mode);
  }

  MachineOnDisk rows_;
};

TEST_F(KvReadsTest, ANonBlockingScanGivesUpAtManyRows) {
  Fill(200, 1);
  EXPECT_EQ(Scan(128, ReadMode::kNonBlocking).value().rows.size(), 128U);
  EXPECT_TRUE(WouldBlock(Scan(129, ReadMode::kNonBlocking)));
  EXPECT_EQ(Scan(1000, ReadMode::kBlocking).value().rows.size(), 200U);
}

TEST_F(KvReadsTest, ANonBlockingScanGivesUpAtLargeValues) {
  Fill(3, 100'000);
  EXPECT_EQ(Scan(2, ReadMode::kNonBlocking).value().rows.size(), 2U);
  EXPECT_TRUE(WouldBlock(Scan(3, ReadMode::kNonBlocking)));
}

TEST_F(KvReadsTest, ExpiredRowsCountTowardsTheLimitOfANonBlockingScan) {
  Fill(200, 1, /*ttl_ms=*/10);
  EXPECT_TRUE(WouldBlock(Scan(1, ReadMode::kNonBlocking, 10)));
  const ScanResult page = Scan(1, ReadMode::kBlocking, 10).value();
  EXPECT_TRUE(page.rows.empty() && page.complete);
}

TEST_F(KvReadsTest, APageEndsAtItsBoundsAndNamesTheNextKey) {
  Fill(5, 100);
  const auto read = [this](const PageBounds& bounds) {
    const ShardPage page =
        ReadPage(*rows_.engine().View(), bounds, {rows_.time_ms()}, ReadMode::kNonBlocking).value();
    std::string text;
    for (const ScanRow& row : page.rows) text += row.key + (row.value.empty() ? " " : "=v ");
    return text + "> " + page.next.value_or("none");
  };
  EXPECT_EQ(read({.start = "k3", .max_rows = 2}), "k3=v k4=v > none");
  EXPECT_EQ(read({.start = "k1", .end = "k25", .max_rows = 9}), "k1=v k2=v > k3");
  EXPECT_EQ(read({.max_rows = 9, .max_bytes = 150}), "k0=v k1=v > k2");
  EXPECT_EQ(read({.max_rows = 9, .max_bytes = 150, .may_exceed = false}), "k0=v > k1");
  EXPECT_EQ(read({.max_rows = 9, .max_bytes = 50, .may_exceed = false}), "> k0");
  EXPECT_EQ(read({.max_rows = 2, .max_bytes = 50, .may_exceed = false, .keys_only = true}),
            "k0 k1 > k2");
}

TEST_F(KvReadsTest, AReversePageNamesThePositionAboveTheNextKey) {
  Fill(5, 1);
  const auto read = [this](PageBounds bounds) {
    bounds.reverse = true;
    const ShardPage page =
        ReadPage(*rows_.engine().View(), bounds, {rows_.time_ms()}, ReadMode::kBlocking).value();
    std::string text;
    for (const ScanRow& row : page.rows) text += row.key + " ";
    return text + "> " + page.next.value_or("none");
  };
  EXPECT_EQ(read({.max_rows = 2}), std::string("k4 k3 > k2") + '\0');
  EXPECT_EQ(read({.end = "k2", .max_rows = 2}), "k1 k0 > none");
  EXPECT_EQ(read({.start = "k2", .end = "k4", .max_rows = 9}), std::string("k3 k2 > k1") + '\0');
  EXPECT_EQ(read({.prefix = "k1", .end = "z", .max_rows = 9}), "k1 > none");
  EXPECT_EQ(read({.prefix = "k", .end = "a", .max_rows = 9}), "> none");
}

TEST_F(KvReadsTest, ACountIsBoundedByWhatItReadsAndSkipsExpiredRows) {
  Fill(200, 1, /*ttl_ms=*/10);
  Fill(3, 1);
  const auto count = [this](const PageBounds& bounds, ReadMode mode = ReadMode::kBlocking) {
    return CountPage(*rows_.engine().View(), bounds, rows_.time_ms() + 10, mode);
  };
  const ShardPage all = count({.max_rows = 1000}).value();
  EXPECT_EQ(all.count, 3U);
  EXPECT_TRUE(all.rows.empty() && !all.next);
  const ShardPage first = count({.max_rows = 4}).value();  // k0 k1 k10 k100
  EXPECT_EQ(first.count, 2U);
  EXPECT_EQ(first.next, "k101");
  EXPECT_EQ(count({.max_rows = 1000, .max_read_bytes = 1}).value().next, "k1");
  EXPECT_TRUE(WouldBlock(count({.max_rows = 1000}, ReadMode::kNonBlocking)));
}

}  // namespace
}  // namespace decree::store
