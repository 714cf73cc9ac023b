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
        ReadPage(*rows_.engine().View(), bounds, rows_.time_ms(), ReadMode::kNonBlocking).value();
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

}  // namespace
}  // namespace decree::store
