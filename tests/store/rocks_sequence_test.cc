// Ingested rows and held views, on a disk that is opened and used as a node does it.
#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <rocksdb/metadata.h>
#include <rocksdb/sst_file_writer.h>

#include <atomic>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "kv/engine/pending_rows.h"
#include "kv/engine/rocksdb/disk/file_disk.h"
#include "kv/engine/rocksdb/rocks_shared.h"
#include "tests/store/system_call_faults.h"
#include "tests/store/temp_dir.h"
#include "tests/store/test_disk.h"

namespace decree::store {
namespace {

class IngestedRowsTest : public testing::Test {
 protected:
  void SetUp() override { OpenDisk(); }
  void OpenDisk() {
    rows.reset();
    disk.reset();
    disk = OpenFileDisk({.path = dir.Sub("disk"),
                         .segment_bytes = 1 << 16,
                         .max_reserve_file_bytes = 1 << 12,
                         .min_ingested_bytes = 1})
               .value();
    ASSERT_TRUE(disk->RaiseFormatLevel(kNewestFormatLevel));
    disk->UseFormatLevel(kNewestFormatLevel);
    Use(disk->OpenRows(key).value());
  }
  void Use(std::unique_ptr<Engine> engine) {
    rows = std::make_unique<PendingRows>(std::move(engine), 1 << 20);
  }
  static RowBatch Part(int part, const std::string& value) {
    RowBatch batch;
    for (int i = 0; i < 20; ++i) batch.push_back({"d" + std::to_string(100 * part + i), value});
    batch.push_back({"mfacts", std::to_string(part) + value});
    return batch;
  }
  void Store(RowBatch batch, bool bulk) {
    for (const auto& row : batch) {
      if (row.value) expected[row.key] = *row.value;
      if (!row.value) expected.erase(row.key);
    }
    ASSERT_TRUE(rows->Write(std::move(batch)));
    rows->SetBulk(bulk);
    const Status flushed = FlushAndWait(*rows);
    ASSERT_TRUE(flushed) << flushed.error();
  }
  void Ingest(int part, const std::string& value = "v") { Store(Part(part, value), true); }
  void Compact() {
    ASSERT_TRUE(Await<Status>([this](const auto& done) { rows->Compact(done); }));
  }
  std::string Expected() const {
    std::string text;
    for (const auto& [row, value] : expected)
      text.append(text.empty() ? "" : " ").append(row).append("=").append(value);
    return text;
  }
  // The first compaction makes the database writable, so that the view is a snapshot of RocksDB.
  void ExpectRowsOutlastAViewAndCompactions() {
    Compact();
    const std::string before = Expected();
    const auto view = rows->View();
    Compact();
    EXPECT_EQ(Dump(*rows->View()), before);
    Store({{"d100", std::nullopt}, {"d101", "newer"}}, false);
    Compact();
    EXPECT_EQ(Dump(*view), before);
    EXPECT_EQ(Dump(*rows->View()), Expected());
  }
  static std::unique_ptr<rocksdb::DB> OpenAsStored(const std::string& path) {
    std::unique_ptr<rocksdb::DB> db;
    EXPECT_TRUE(OpenRocks({}, path, RocksAccess::kReadOnly, &db).ok());
    return db;
  }
  // As release 0.6.0 left a shard after an import.
  void IngestAtSequenceZero(const std::string& path) {
    rocksdb::Options options = RocksShared(RocksSharedOptions()).RowOptions();
    options.env = rocksdb::Env::Default();
    rocksdb::SstFileWriter writer({}, options);
    ASSERT_TRUE(writer.Open(dir.Sub("table.sst")).ok());
    for (const auto& row : Part(1, "v")) {
      ASSERT_TRUE(writer.Put(row.key, *row.value).ok());
      expected[row.key] = *row.value;
    }
    ASSERT_TRUE(writer.Finish().ok());
    options.create_if_missing = true;
    std::unique_ptr<rocksdb::DB> db;
    ASSERT_TRUE(OpenRocks(options, path, RocksAccess::kReadWrite, &db).ok());
    ASSERT_TRUE(db->IngestExternalFile({dir.Sub("table.sst")}, {}).ok());
    ASSERT_EQ(db->GetLatestSequenceNumber(), 0U);
  }
  void InstallCopyOf(const std::string& directory) {
    key = Key(2, 2);
    const auto staging = disk->Stage(key).value();
    for (const auto& file : std::filesystem::directory_iterator(directory)) {
      const std::string bytes = ReadWholeFile(*SystemFiles(), file.path()).value();
      ASSERT_TRUE(staging->Append(file.path().filename(), 0, bytes));
    }
    Use(staging->Commit().value());
  }

  TempDir dir;
  ReplicaKey key = Key(1, 1);
  std::map<std::string, std::string> expected;
  std::unique_ptr<Disk> disk;
  std::unique_ptr<PendingRows> rows;
};

TEST_F(IngestedRowsTest, TheFirstRowsOfADatabaseOutlastAView) {
  Ingest(1);
  ExpectRowsOutlastAViewAndCompactions();
}

TEST_F(IngestedRowsTest, TheyDoSoAfterARestart) {
  Ingest(1);
  OpenDisk();
  EXPECT_GT(OpenAsStored(disk->RowsPath(key))->GetLatestSequenceNumber(), 0U);
  ExpectRowsOutlastAViewAndCompactions();
}

TEST_F(IngestedRowsTest, TheyDoSoInACopy) {
  Ingest(1);
  InstallCopyOf(CheckpointAndWait(*rows).value()->directory());
  ExpectRowsOutlastAViewAndCompactions();
}

TEST_F(IngestedRowsTest, RowsThatAreStoredAtSequenceZeroLeaveItWhenTheyAreOpened) {
  key = Key(3, 3);
  IngestAtSequenceZero(disk->RowsPath(key));
  OpenDisk();
  EXPECT_GT(OpenAsStored(disk->RowsPath(key))->GetLatestSequenceNumber(), 0U);
  ExpectRowsOutlastAViewAndCompactions();
}

TEST_F(IngestedRowsTest, ACopyOfSuchRowsLeavesItWhenItIsInstalled) {
  IngestAtSequenceZero(dir.Sub("old"));
  InstallCopyOf(dir.Sub("old"));
  EXPECT_GT(OpenAsStored(disk->RowsPath(key))->GetLatestSequenceNumber(), 0U);
  ExpectRowsOutlastAViewAndCompactions();
}

TEST_F(IngestedRowsTest, OnlyTheDataOfTheFirstLoadGoesToTheLastLevel) {
  Ingest(1);
  rocksdb::ColumnFamilyMetaData tables;
  OpenAsStored(disk->RowsPath(key))->GetColumnFamilyMetaData(&tables);
  ASSERT_EQ(tables.levels.back().files.size(), 1U);
  EXPECT_EQ(tables.levels.back().files.front().largestkey, "d119");
}

TEST_F(IngestedRowsTest, TheFirstIngestionDeletesNoEarlierRowForAMoment) {
  ASSERT_TRUE(rows->Write(Part(1, "first")));
  rows->SetLimit(1);
  ASSERT_TRUE(rows->Write({{"mfacts", "earlier"}}));  // the table goes to the memtable
  rows->SetLimit(1 << 20);
  ASSERT_TRUE(rows->Write(Part(2, "second")));
  rows->SetBulk(true);
  {
    const SystemCallFaults faults([](const SystemCall& call) {
      return call.name == "link" ? EIO : 0;  // the ingestion ends as if the process had
    });
    EXPECT_FALSE(FlushAndWait(*rows));
  }
  std::string facts;
  EXPECT_TRUE(OpenAsStored(disk->RowsPath(key))->Get({}, "mfacts", &facts).ok());
}

// Each error gets a new database. One with several tables may be lifting its last level in the
// background, and then writes the rows to its memtable instead of ingesting them.
TEST_F(IngestedRowsTest, WithoutHardLinksFilesAreCopied) {
  for (const int error : {EPERM, EXDEV, EMLINK, EOPNOTSUPP, ENOSYS, EACCES, EINVAL}) {
    SCOPED_TRACE(error);
    key = Key(100 + error, 1);
    expected.clear();
    Use(disk->OpenRows(key).value());
    {
      std::atomic<int> refused = 0;
      const SystemCallFaults faults(
          [&](const SystemCall& call) { return call.name == "link" && ++refused > 0 ? error : 0; });
      Ingest(1);
      EXPECT_GE(refused.exchange(0), 1);
      const auto checkpoint = CheckpointAndWait(*rows);
      ASSERT_TRUE(checkpoint) << checkpoint.error();
      EXPECT_GE(refused, 1);
      EXPECT_TRUE(Await<Status>([this](const auto& done) { rows->Verify(done); }));
    }
    OpenDisk();
    EXPECT_EQ(Dump(*rows->View()), Expected());
  }
}

TEST_F(IngestedRowsTest, AViewIsHeldAcrossEveryEventThatReplacesRows) {
  const std::vector<std::pair<std::string, std::function<void()>>> events = {
      {"first ingestion", [&] { Ingest(1); }},
      {"ingestion of new keys", [&] { Ingest(2); }},
      {"ingestion of stored keys", [&] { Ingest(1, "again"); }},
      {"flush", [&] { Store(Part(2, "flushed"), false); }},
      {"deletes", [&] { Store({{"d100", std::nullopt}, {"d200", std::nullopt}}, true); }},
      {"lift and compaction", [&] { Compact(); }},
      {"checkpoint", [&] { EXPECT_TRUE(CheckpointAndWait(*rows)); }},
      {"large values", [&] { Ingest(3, std::string(kMinBlobBytes, 'x')); }},
      {"their deletion", [&] { Ingest(3); }},
      {"their compaction", [&] { Compact(); }},
  };
  std::vector<std::pair<std::shared_ptr<RowView>, std::string>> views;
  for (const auto& [name, event] : events) {
    views.emplace_back(rows->View(), Expected());
    event();
    for (const auto& [view, held] : views) ASSERT_EQ(Dump(*view), held) << "after " << name;
    ASSERT_EQ(Dump(*rows->View()), Expected()) << "after " << name;
  }
}

}  // namespace
}  // namespace decree::store
