// What a replica's files hold, and what a held view keeps, on a real disk.
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "kv/base/random.h"
#include "kv/engine/pending_rows.h"
#include "kv/engine/rocksdb/disk/file_disk.h"
#include "kv/state/kv_rows.h"
#include "tests/store/temp_dir.h"
#include "tests/store/test_disk.h"

namespace decree::store {
namespace {

class StoredRowsTest : public testing::Test {
 protected:
  void SetUp() override { Reopen(); }
  void Reopen() {
    rows.reset();
    disk.reset();
    disk = OpenFileDisk({.path = dir.Sub("disk"),
                         .segment_bytes = 1 << 16,
                         .max_reserve_file_bytes = 1 << 12,
                         .min_ingested_bytes = 1})
               .value();
    ASSERT_TRUE(disk->RaiseFormatLevel(kNewestFormatLevel));
    disk->UseFormatLevel(kNewestFormatLevel);
    rows = std::make_unique<PendingRows>(disk->OpenRows(Key(1, 1)).value(), 1 << 20);
  }
  // Keys of three bytes, and values that do not compress.
  void Store(int count, std::size_t size, bool bulk = false) {
    RowBatch batch;
    for (int i = 0; i < count; ++i) {
      std::string value(size, 0);
      for (char& byte : value) byte = static_cast<char>(random.Next());
      batch.push_back({DataKey(std::to_string(100 + i)), DataValue({12345, 0, value})});
    }
    batch.push_back({"mfacts", "facts"});
    ASSERT_TRUE(rows->Write(std::move(batch)));
    rows->SetBulk(bulk);
    ASSERT_TRUE(FlushAndWait(*rows));
  }
  FileContents Measure() {
    return Await<Result<FileContents>>([this](const auto& done) { rows->MeasureFiles(done); })
        .value();
  }
  void Reclaim() {
    ASSERT_TRUE(Await<Status>([this](const auto& done) { rows->Reclaim(done); }));
  }

  TempDir dir;
  Random random{1};
  std::unique_ptr<Disk> disk;
  std::unique_ptr<PendingRows> rows;
};

TEST_F(StoredRowsTest, FlushedAndIngestedTablesCountEveryVersionAlsoWhenReadOnly) {
  EXPECT_EQ(Measure().rows, 0U);
  Store(20, 97, /*bulk=*/true);
  Store(10, 197);
  ASSERT_TRUE(rows->Write({{DataKey("119"), std::nullopt}}));
  ASSERT_TRUE(FlushAndWait(*rows));
  Reopen();
  FileContents contents = Measure();
  EXPECT_EQ(contents.rows, 30U);
  EXPECT_EQ(contents.bytes, 20U * 100 + 10 * 200);
  EXPECT_EQ(contents.largest_row_bytes, 200U);
  EXPECT_GT(contents.known_garbage_bytes, 0U);
  Reclaim();
  contents = Measure();
  EXPECT_EQ(contents.rows, 19U);
  EXPECT_EQ(contents.bytes, 9U * 100 + 10 * 200);
  EXPECT_EQ(contents.known_garbage_bytes, 0U);
}

TEST_F(StoredRowsTest, BlobsCountWithTheirStoredSizeAndAreRewrittenOnlyForMuchGarbage) {
  constexpr std::size_t kSize = 20'000;
  Store(40, kSize);
  Store(1, kSize);
  FileContents contents = Measure();
  EXPECT_EQ(contents.blob_rows, 41U);
  EXPECT_NEAR(static_cast<double>(contents.blob_bytes), 41.0 * kSize, 0.01 * 41 * kSize);
  Reclaim();
  contents = Measure();
  EXPECT_EQ(contents.blob_rows, 40U);
  EXPECT_GE(contents.known_garbage_bytes, kSize);
  Store(10, kSize);
  Reclaim();
  EXPECT_EQ(Measure().known_garbage_bytes, 0U);
}

// First without a database, and then with a read-only one.
TEST_F(StoredRowsTest, HeldViewsKeepTheirRowsAndNoMemtableWhenTheDatabaseOpensForWriting) {
  for (int round = 0; round < 2; ++round) {
    std::vector<std::shared_ptr<const HeldView>> views;
    std::vector<std::string> expected;
    const std::vector<RowBatch> writes = {
        {}, {{"a", "1"}, {"b", "1", true}}, {}, {{"b", std::nullopt}}, {{"a", ""}, {"b", "1"}}};
    for (RowBatch batch : writes) {
      ASSERT_TRUE(rows->Write(std::move(batch)));
      expected.push_back(Dump(*rows->View()));
      views.push_back(rows->NewHeldView());
    }
    ASSERT_TRUE(rows->Write({{"a", std::nullopt}, {"b", std::nullopt}}));
    Store(500, 4000);
    Reclaim();
    for (std::size_t i = 0; i < views.size(); ++i) EXPECT_TRUE(Dump(*views[i]) == expected[i]) << i;
    EXPECT_EQ(RowOr(rows->Get("a")) + RowOr(rows->Get("b")), "--");
    // The read-only instance closes in the background.
    const auto keeps_memtable = [this] { return disk->counts().unflushed_bytes > 200'000; };
    for (int i = 0; i < 100'000 && keeps_memtable(); ++i) Measure();
    EXPECT_FALSE(keeps_memtable());
    views.clear();
    Reopen();
  }
}

}  // namespace
}  // namespace decree::store
