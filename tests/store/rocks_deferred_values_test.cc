// Cursors that leave large values in their blob files. They rely on how RocksDB's iterator behaves
// after a failed read, so these tests must pass with every supported version.
#include <gtest/gtest.h>

#include <filesystem>
#include <map>

#include "decree/types.h"
#include "kv/base/random.h"
#include "kv/engine/rocksdb/disk/file_disk.h"
#include "tests/store/temp_dir.h"
#include "tests/store/test_disk.h"

namespace decree::store {
namespace {

class DeferredValuesTest : public testing::Test {
 protected:
  using Rows = std::map<std::string, std::string>;

  DeferredValuesTest() {
    FileDiskOptions options;
    options.path = dir_.Sub("data");
    options.segment_bytes = 1 << 16;
    options.max_reserve_file_bytes = 1 << 20;
    disk_ = OpenFileDisk(options).value();
    EXPECT_TRUE(disk_->RaiseFormatLevel(kOldestLevel));
    disk_->UseFormatLevel(kOldestLevel);
    engine_ = disk_->OpenRows(Key(1, 1)).value();
  }

  // Many are direct neighbours, which a seek past a row must not skip.
  std::string AnyRowKey() {
    constexpr std::string_view kBytes("\0a\xfe\xff", 4);
    std::string key = "d";
    for (auto left = 1 + random_.Below(3); left > 0; --left) key += kBytes[random_.Below(4)];
    if (random_.Chance(0.1)) key.resize(1 + kMaxKeyBytes, '\xff');
    return key;
  }
  void ChangeRows() {
    for (int i = 0; i < 60; ++i) {
      RowWrite write{AnyRowKey(), std::to_string(random_.Next())};
      if (random_.Chance(0.7)) write.value->resize(kMinBlobBytes, 'v');
      rows_[write.key] = *write.value;
      if (random_.Chance(0.2)) {
        rows_.erase(write.key);
        write.value.reset();
      }
      ASSERT_TRUE(engine_->Write({std::move(write)}));
    }
    ASSERT_TRUE(FlushAndWait(*engine_));
  }
  void ExpectRowsFrom(const RowView& view, const Rows& rows, const std::string& from,
                      bool reverse) {
    std::vector<std::pair<std::string, std::string>> expected;
    for (const auto& row : rows) {
      if ((row.first < from) == reverse) expected.emplace_back(row);
    }
    if (reverse) std::ranges::reverse(expected);
    const auto cursor =
        view.NewPrefixCursor({.prefix = "d", .reverse = reverse, .defers_values = true});
    cursor->Seek(from);
    for (const auto& [key, value] : expected) {
      ASSERT_TRUE(cursor->Valid() && cursor->status());
      const std::string_view named = cursor->key();
      ASSERT_EQ(cursor->deferred_bytes() != 0, value.size() == kMinBlobBytes);
      ASSERT_EQ(cursor->value().empty(), value.size() == kMinBlobBytes);
      if (random_.Chance(0.5)) {
        ASSERT_TRUE(cursor->LoadValue());
        ASSERT_EQ(cursor->value(), value);
      }
      ASSERT_EQ(named, key);
      cursor->Next();
    }
    EXPECT_TRUE(!cursor->Valid() && cursor->status());
  }

  TempDir dir_;
  Random random_{5};
  Rows rows_;
  std::unique_ptr<Disk> disk_;
  std::unique_ptr<Engine> engine_;
};

TEST_F(DeferredValuesTest, ACursorShowsTheRowsOfItsViewInBothDirections) {
  ChangeRows();
  for (int round = 0; round < 6; ++round) {
    const Rows rows = rows_;
    const std::unique_ptr<RowView> view = engine_->View();
    ChangeRows();
    for (int i = 0; i < 40; ++i) ExpectRowsFrom(*view, rows, AnyRowKey(), i % 2 == 1);
  }
}

TEST_F(DeferredValuesTest, OnlyLoadingAValueReadsItsFile) {
  ASSERT_TRUE(WriteRow(*engine_, "d1", std::string(kMinBlobBytes, 'v')));
  ASSERT_TRUE(FlushAndWait(*engine_));
  const auto cursor = engine_->View()->NewPrefixCursor({.prefix = "d", .defers_values = true});
  cursor->Seek("d");  // opens the file
  for (const auto& file : std::filesystem::directory_iterator(disk_->RowsPath(Key(1, 1)))) {
    if (file.path().extension() == ".blob") std::filesystem::resize_file(file.path(), 0);
  }
  cursor->Seek("d");
  ASSERT_TRUE(cursor->Valid() && cursor->status());
  EXPECT_EQ(cursor->key(), "d1");
  EXPECT_EQ(cursor->LoadValue().error(), Errc::kCorruption);
}

}  // namespace
}  // namespace decree::store
