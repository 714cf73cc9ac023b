// Reads that must not block, and compactions, on a real RocksDB.
#include "kv/engine/rocksdb/read/rocks_view.h"

#include <gtest/gtest.h>
#include <rocksdb/db.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <latch>

#include "kv/engine/rocksdb/database/rocks_engine.h"
#include "kv/engine/rocksdb/disk/file_disk.h"
#include "tests/store/faulty_files.h"
#include "tests/store/temp_dir.h"
#include "tests/store/test_disk.h"

namespace decree::store {
namespace {

class RocksViewTest : public testing::Test {
 protected:
  RocksViewTest() {
    std::filesystem::create_directories(dir_.Sub("rows"));
    const auto shared =
        std::make_shared<RocksShared>(RocksSharedOptions{.files = FilesWithSpace(space_)});
    shared->tables().SetLimit(10);
    database_ = OpenRocksDatabase(dir_.Sub("rows"), true, shared).value();
    pools_ = {std::make_shared<BackgroundPool>(1),
              std::make_shared<BackgroundPool>(BackgroundPool::OnDemand{4, "reads"}),
              std::make_shared<BackgroundPool>(BackgroundPool::OnDemand{1, "compactions"})};
    engine_ = std::make_unique<RocksEngine>(database_, pools_, dir_.Sub("staging"));
  }
  void WriteKeys(const std::string& prefix, int count, const std::optional<std::string>& value) {
    for (int i = 0; i < count; ++i) {
      ASSERT_TRUE(engine_->Write({{prefix + std::to_string(i), value}}));
    }
  }
  // The first key with the prefix, "-" for none, or the error.
  std::string First(const std::string& prefix, ReadMode mode) {
    const auto cursor = engine_->View()->NewPrefixCursor({prefix, mode});
    cursor->Seek(prefix);
    if (!cursor->status()) return std::string(ErrcName(cursor->status().error().code()));
    return cursor->Valid() ? std::string(cursor->key()) : "-";
  }
  void CompactAndWait(Errc expected = Errc::kOk) {
    const auto status = Await<Status>([&](const auto& done) { engine_->Compact(done); });
    EXPECT_EQ(status ? Errc::kOk : status.error().code(), expected);
  }
  // Returns the tables, which are of one level, in key order. One more row is in the memtable.
  std::vector<rocksdb::LiveFileMetaData> WriteManyTables() {
    EXPECT_TRUE(database_->db().SetOptions({{"target_file_size_base", "4096"}}).ok());
    for (int i = 0; i < 2; ++i) {  // two tables that overlap, so that they are rewritten
      WriteKeys("k", 24000, std::string(100, 'v'));
      EXPECT_TRUE(FlushAndWait(*engine_));
    }
    CompactAndWait();
    std::vector<rocksdb::LiveFileMetaData> tables;
    database_->db().GetLiveFilesMetaData(&tables);
    std::ranges::sort(tables, {}, &rocksdb::LiveFileMetaData::smallestkey);
    WriteKeys("z", 1, "v");
    return tables;
  }

  TempDir dir_;
  DiskSpace space_{.capacity_bytes = std::uint64_t{1} << 40};
  EnginePools pools_;
  std::shared_ptr<RocksDatabase> database_;
  std::unique_ptr<Engine> engine_;
};

TEST_F(RocksViewTest, ANonBlockingReadOpensNoTable) {
  ASSERT_TRUE(database_->db().SetOptions({{"disable_auto_compactions", "true"}}).ok());
  for (int i = 0; i < 30; ++i) {  // only the last ten tables stay open
    WriteKeys(std::to_string(i) + "-", 1, "v");
    ASSERT_TRUE(FlushAndWait(*engine_));
  }
  EXPECT_TRUE(WouldBlock(engine_->TryGet("10-0")));
  EXPECT_EQ(RowOr(engine_->Get("10-0")), "v");
  EXPECT_EQ(RowOr(engine_->TryGet("10-0")), "v");
}

TEST_F(RocksViewTest, ANonBlockingCursorNeverSkipsATableThatItCannotRead) {
  const auto tables = WriteManyTables();
  ASSERT_GT(tables.size(), 10U) << "all tables fit into the table cache";
  int refused = 0;
  for (std::size_t i = 0; i + 1 < tables.size(); ++i) {
    ASSERT_TRUE(engine_->Get(tables[i].largestkey));
    const auto cursor = engine_->View()->NewPrefixCursor({"", ReadMode::kNonBlocking});
    cursor->Seek(tables[i].largestkey);
    if (cursor->Valid()) cursor->Next();
    refused += WouldBlock(cursor->status());
    if (!cursor->status()) continue;
    ASSERT_TRUE(cursor->Valid());
    EXPECT_EQ(cursor->key(), tables[i + 1].smallestkey);
  }
  EXPECT_GT(refused, 0);
}

TEST_F(RocksViewTest, ACursorReportsATableWhoseFirstBlockIsDamaged) {
  const auto tables = WriteManyTables();
  std::fstream(dir_.Sub("rows") + tables.at(1).name) << "damaged";
  const auto cursor = engine_->View()->NewCursor();
  cursor->Seek("");
  while (cursor->Valid()) cursor->Next();
  ASSERT_FALSE(cursor->status());
  EXPECT_EQ(cursor->status().error(), Errc::kCorruption);
}

TEST_F(RocksViewTest, ACompactionFreesSpaceOnANearlyFullDisk) {
  WriteKeys("a", 1000, "v");
  WriteKeys("a", 1000, std::nullopt);
  space_.used_bytes = space_.capacity_bytes - (std::uint64_t{1} << 20);
  CompactAndWait();
  EXPECT_EQ(engine_->ApproximateBytes(), 0U);
}

TEST_F(RocksViewTest, ANonBlockingCursorGivesUpAtManyDeletedRowsOfItsPrefixOnly) {
  WriteKeys("b", 1000, "v");
  WriteKeys("b", 1000, std::nullopt);
  WriteKeys("bz", 1, "v");
  EXPECT_EQ(First("b", ReadMode::kNonBlocking), ErrcName(Errc::kBusy));
  EXPECT_EQ(First("b", ReadMode::kBlocking), "bz0");
  EXPECT_EQ(First("a", ReadMode::kNonBlocking), "-");
}

TEST_F(RocksViewTest, ACompactionFreesDeletedRowsAndKeepsTheOthers) {
  WriteKeys("a", 1000, std::string(1000, 'x'));
  WriteKeys("b", 1, "kept");
  ASSERT_TRUE(FlushAndWait(*engine_));
  const std::uint64_t before = engine_->ApproximateBytes();
  WriteKeys("a", 1000, std::nullopt);
  CompactAndWait();
  EXPECT_LT(engine_->ApproximateBytes(), before / 5);
  EXPECT_EQ(Dump(*engine_->View()), "b0=kept");
}

TEST_F(RocksViewTest, ACompactionDropsTheTombstonesOfASingleTable) {
  WriteKeys("a", 1000, "v");
  WriteKeys("a", 1000, std::nullopt);
  CompactAndWait();
  EXPECT_EQ(First("a", ReadMode::kNonBlocking), "-");
}

TEST_F(RocksViewTest, BackgroundReadsRunAtTheSameTime) {
  std::latch all_running(4);
  for (int i = 0; i < 4; ++i) {
    engine_->ReadInBackground([&](const RowView&) { all_running.arrive_and_wait(); });
  }
  pools_.reads->Stop();
  EXPECT_TRUE(all_running.try_wait());
}

TEST(PendingReadsTest, AReplicaIsRemovedAfterThem) {
  const TempDir dir;
  const auto disk = OpenFileDisk({.path = dir.Sub("data")}).value();
  auto engine = disk->OpenRows(Key(1, 1)).value();
  ASSERT_TRUE(WriteRow(*engine, "k", "v"));
  std::latch reading(1);
  std::latch closed(1);
  std::string seen;
  engine->ReadInBackground([&](const RowView& view) {
    reading.count_down();
    closed.wait();
    seen = Dump(view);
  });
  reading.wait();
  engine->Compact(nullptr);
  engine.reset();
  closed.count_down();
  EXPECT_TRUE(disk->RemoveRows(Key(1, 1)));
  EXPECT_EQ(seen, "k=v");
}

}  // namespace
}  // namespace decree::store
