#include "kv/engine/rocksdb/compaction/rocks_sizing.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "kv/fs/posix_file.h"
#include "tests/store/temp_dir.h"

namespace decree::store {
namespace {

TEST(RocksSizingTest, LevelsGrowWithOneLargeFlushAndShrinkAfterManySmallOnes) {
  const TempDir directory;
  rocksdb::Options options;
  options.create_if_missing = true;
  options.max_bytes_for_level_base = RocksSizing::kLevel1Bytes;
  rocksdb::DB* opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(options, directory.Sub("rows"), &opened).ok());
  const std::unique_ptr<rocksdb::DB> db(opened);
  RocksSizing sizing(*db);

  sizing.OnFlushed(64 << 20);
  for (int i = 0; i < 3; ++i) sizing.OnFlushed(1);
  EXPECT_EQ(db->GetOptions().max_bytes_for_level_base, 256u << 20);
  EXPECT_EQ(db->GetOptions().write_buffer_size, 256u << 20);

  for (int i = 0; i < 50; ++i) sizing.OnFlushed(1);
  EXPECT_EQ(db->GetOptions().max_bytes_for_level_base, RocksSizing::kLevel1Bytes);
  EXPECT_EQ(db->GetOptions().write_buffer_size, RocksSizing::kMemtableBytes);

  // As after reopening a large database whose level 1 is small.
  ASSERT_TRUE(db->SetOptions({{"max_bytes_for_level_base", "256M"}}).ok());
  RocksSizing(*db).OnFlushed(1);
  EXPECT_EQ(db->GetOptions().max_bytes_for_level_base, RocksSizing::kLevel1Bytes);
}

TEST(RocksSizingTest, ALargeDatabaseOpensWithLargeLevels) {
  const TempDir directory;
  rocksdb::Env& env = *rocksdb::Env::Default();
  EXPECT_EQ(RocksSizing::Level1BytesAtOpen(env, directory.path()), RocksSizing::kLevel1Bytes);
  ASSERT_TRUE(
      SystemFiles()->Open(directory.Sub("1.sst"), File::Mode::kCreate).value()->Resize(128 << 20));
  EXPECT_EQ(RocksSizing::Level1BytesAtOpen(env, directory.path()), 128u << 20);
}

TEST(RocksSizingTest, ASmallFlushAfterOpeningLeavesRoomForWhatTheLevelsHold) {
  const TempDir directory;
  rocksdb::Options options;
  options.create_if_missing = true;
  options.compression = rocksdb::kNoCompression;
  options.level_compaction_dynamic_level_bytes = false;
  options.max_bytes_for_level_base = 256 << 20;
  rocksdb::DB* opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(options, directory.Sub("rows"), &opened).ok());
  const std::unique_ptr<rocksdb::DB> db(opened);
  const std::string value(1 << 20, 'v');
  for (int key = 0; key < 34; ++key) ASSERT_TRUE(db->Put({}, std::to_string(key), value).ok());
  ASSERT_TRUE(db->Flush({}).ok());

  for (const int level : {0, 1}) {
    ASSERT_TRUE(RocksSizing(*db).OnFlushed(1).ok());
    EXPECT_EQ(db->GetOptions().max_bytes_for_level_base, 64u << 20) << "level " << level;
    ASSERT_TRUE(db->CompactRange({}, nullptr, nullptr).ok());
  }
}

}  // namespace
}  // namespace decree::store
