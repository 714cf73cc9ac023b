// Tables of bulk work go straight into table files: where they land, and what a power loss leaves.
#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <rocksdb/metadata.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <set>
#include <string>
#include <vector>

#include "kv/base/random.h"
#include "kv/engine/pending_rows.h"
#include "kv/engine/rocksdb/database/rocks_engine.h"
#include "kv/engine/rocksdb/integrity/rocks_checksum.h"
#include "kv/engine/row_table.h"
#include "tests/store/disk_lives.h"
#include "tests/store/system_call_faults.h"
#include "tests/store/temp_dir.h"
#include "tests/store/test_disk.h"

namespace decree::store {
namespace {

constexpr int kLoadedKeys = 40;

std::string LoadedKey(int number) { return "d" + std::to_string(10'000 + number); }

// As a batch of a sorted load writes them.
RowBatch SortedLoad(int part, const std::string& value = "value") {
  RowBatch rows;
  rows.reserve(kLoadedKeys + 1);
  for (int i = 0; i < kLoadedKeys; ++i) rows.push_back({LoadedKey(part * kLoadedKeys + i), value});
  rows.push_back({"mfacts", std::to_string(part)});
  return rows;
}

class RocksIngestTest : public testing::Test {
 protected:
  void SetUp() override {
    std::filesystem::create_directories(dir.Sub("staging"));
    shared->AllowBlobFiles();
    database = *OpenRocksDatabase(dir.Sub("rows"), true, shared);
  }
  void Ingest(const RowBatch& rows) {
    const Status status = database->Ingest(RowTable(ChangesOf(rows)), dir.Sub("staging"));
    ASSERT_TRUE(status) << status.error().ToString();
    ASSERT_TRUE(database->Flush());
    EXPECT_TRUE(std::filesystem::is_empty(dir.Sub("staging")));
  }
  rocksdb::ColumnFamilyMetaData Files() const {
    rocksdb::ColumnFamilyMetaData files;
    database->db().GetColumnFamilyMetaData(&files);
    return files;
  }
  std::string Levels() const {
    std::string counts;
    for (const auto& level : Files().levels) counts += std::to_string(level.files.size());
    return counts;
  }
  std::string Stored(const std::string& key) const {
    std::string value;
    return database->db().Get({}, key, &value).ok() ? value : "-";
  }

  const std::string noise = [] {
    Random random(1);
    std::string bytes(5000, '\0');  // a block holds one, so compression finds no repetition
    for (char& byte : bytes) byte = static_cast<char>(random.Next());
    return bytes;
  }();
  TempDir dir;
  std::shared_ptr<RocksShared> shared = std::make_shared<RocksShared>(RocksSharedOptions());
  std::shared_ptr<RocksDatabase> database;
};

TEST_F(RocksIngestTest, SortedDataGoesToTheLastLevelAndFactsToTheFirst) {
  Ingest(SortedLoad(0));
  Ingest(SortedLoad(1));
  EXPECT_EQ(Levels(), "3000002");
  EXPECT_EQ(Stored(LoadedKey(0)) + Stored(LoadedKey(79)) + Stored("mfacts"), "valuevalue1");
  EXPECT_EQ(ChecksumsOf(database->db(), "rows")->size(), 5U);
  EXPECT_TRUE(database->Verify());
  EXPECT_GT(shared->counts().flushed_bytes(), 0U);
}

TEST_F(RocksIngestTest, OtherWritesLiftTheLoadWithoutRewritingIt) {
  Ingest(SortedLoad(0, noise));
  EXPECT_FALSE(database->QueueLift());
  RowBatch newer = SortedLoad(0, noise);
  newer.erase(newer.begin() + kLoadedKeys / 2);  // all other keys are written again
  ASSERT_TRUE(database->Write(ChangesOf(newer)));
  ASSERT_TRUE(database->Flush());
  ASSERT_TRUE(database->QueueLift());
  ASSERT_TRUE(database->LiftIfIdle());
  EXPECT_EQ(Levels(), "3100000");
  EXPECT_EQ(shared->counts().compacted_bytes(), 0U);
  EXPECT_EQ(ChecksumsOf(database->db(), "rows")->size(), 4U);
  EXPECT_EQ(Stored(LoadedKey(0)), noise);
}

TEST_F(RocksIngestTest, AFailedSyncOfALiftFailsTheNextFlush) {
  Ingest(SortedLoad(0));
  {
    const SystemCallFaults faults([](const SystemCall& call) { return call.syncs() ? EIO : 0; });
    EXPECT_FALSE(database->LiftIfIdle());
  }
  EXPECT_FALSE(database->Flush());
}

TEST_F(RocksIngestTest, ACompactionAfterALoadPassesNoEmptyLevels) {
  Ingest(SortedLoad(0));
  ASSERT_TRUE(database->Write(ChangesOf(SortedLoad(1, noise))));
  ASSERT_TRUE(database->Compact());
  EXPECT_EQ(Levels(), "0200000");
  EXPECT_LT(shared->counts().compacted_bytes(), 3 * noise.size() * kLoadedKeys);
}

TEST_F(RocksIngestTest, KeysBetweenThoseOfALoadStartNoLevelOfTheirOwn) {
  Ingest(SortedLoad(0));
  RowBatch between;
  for (const char letter : std::string("abcdefghij"))
    between.push_back({LoadedKey(5) + letter, "v"});
  between.push_back({"mfacts", "1"});
  Ingest(between);
  EXPECT_EQ(Levels(), "3000001");
}

TEST_F(RocksIngestTest, ScatteredRowsAreOneFileOfTheFirstLevel) {
  RowBatch rows = SortedLoad(0);
  std::ranges::reverse(rows);
  Ingest(rows);
  EXPECT_EQ(Levels(), "2000000");
  EXPECT_EQ(Stored(LoadedKey(0)), "value");
}

TEST_F(RocksIngestTest, ItReplacesAndDeletesStoredAndUnflushedRows) {
  Ingest(SortedLoad(0, "stored"));
  ASSERT_TRUE(database->Write(ChangesOf({{LoadedKey(1), "unflushed"}, {"other", "unflushed"}})));
  const rocksdb::Snapshot* const before = database->db().GetSnapshot();
  RowBatch rows = SortedLoad(0, "new");
  rows.at(2).value.reset();
  Ingest(rows);
  EXPECT_EQ(Stored(LoadedKey(0)) + Stored(LoadedKey(1)) + Stored(LoadedKey(2)), "newnew-");
  EXPECT_EQ(Stored("other"), "unflushed");
  rocksdb::ReadOptions earlier;
  earlier.snapshot = before;
  std::string value;
  EXPECT_TRUE(database->db().Get(earlier, LoadedKey(2), &value).ok());
  EXPECT_EQ(value, "stored");
  database->db().ReleaseSnapshot(before);
}

TEST_F(RocksIngestTest, ItReportsADamagedTableThatItWorksAround) {
  Ingest(SortedLoad(0, noise));
  for (const auto& file : std::filesystem::directory_iterator(dir.Sub("rows"))) {
    if (file.path().extension() == ".sst" && file.file_size() > kLoadedKeys * noise.size())
      std::fstream(file.path(), std::ios::in | std::ios::out).seekp(100) << "damage";
  }
  const auto reports = std::make_shared<int>();
  database->use()->SetDamageListener([reports](const Error&) { ++*reports; });
  EXPECT_TRUE(database->Ingest(RowTable(ChangesOf(SortedLoad(0))), dir.Sub("staging")));
  EXPECT_GT(*reports, 0);
  EXPECT_EQ(Stored(LoadedKey(0)), "value");
}

TEST_F(RocksIngestTest, LargeValuesReachBlobFiles) {
  RowBatch rows = SortedLoad(0);
  rows.at(7).value = std::string(kMinBlobBytes, 'x');
  Ingest(rows);
  EXPECT_EQ(Files().blob_file_count, 1U);
  EXPECT_EQ(Stored(LoadedKey(7)).size(), kMinBlobBytes);
}

// A replica on the simulated file system.
class BulkReplica {
 public:
  explicit BulkReplica(std::uint64_t seed) : lives_(seed) { Open(); }

  void Load(int part) {
    if (rows_->Write(SortedLoad(part))) rows_->SetBulk(true);
  }
  Status Flush() {
    auto flushed = std::make_shared<Status>(Error(Errc::kDeadlineExceeded, "not flushed"));
    rows_->Flush([flushed](const Status& status) { *flushed = status; });
    lives_.RunTasks();
    return *flushed;
  }
  void LosePower() {
    rows_.reset();
    lives_.LosePower();
    Open();
  }
  void RestartWithoutFailureMark() {
    rows_.reset();
    lives_.EndCleanly();
    lives_.fs().RemoveFile("/machine/disk/FAILED");
    Open();
  }
  // The number of whole parts, or -1 if the rows are anything else.
  int CountParts() const {
    const std::string facts = RowOr(rows_->Get("mfacts"));
    const int parts = facts == "-" ? 0 : std::stoi(facts) + 1;
    std::string expected;
    for (int i = 0; i < parts * kLoadedKeys; ++i) expected += LoadedKey(i) + "=value ";
    if (parts > 0) expected += "mfacts=" + facts;
    return Dump(*rows_->View()) == expected ? parts : -1;
  }
  PendingRows& rows() { return *rows_; }
  sim::Lives& lives() { return lives_; }

 private:
  void Open() {
    DECREE_CHECK(lives_.Open());
    rows_ = std::make_unique<PendingRows>(lives_.disk().OpenRows(Key(1, 1)).value(), 1 << 20);
  }

  sim::Lives lives_;
  std::unique_ptr<PendingRows> rows_;
};

TEST(IngestPowerTest, APowerLossAtAnyCallLeavesWholeBatchesInOrder) {
  std::set<int> seen;
  for (std::uint64_t calls = 1;; ++calls) {
    BulkReplica replica(calls);
    replica.lives().fs().DieAfter(calls, [] {});
    int durable = 0;
    replica.Load(0);
    if (replica.Flush()) durable = 1;
    // This part waits in a memtable when the next one is ingested.
    if (replica.rows().Write(SortedLoad(1))) {
      replica.rows().SetLimit(1);
      replica.Load(2);
    }
    if (replica.Flush() && durable == 1) durable = 3;
    const bool died = replica.lives().fs().dead();
    replica.LosePower();
    const int parts = replica.CountParts();
    ASSERT_GE(parts, durable) << "after call " << calls;
    seen.insert(parts);
    if (!died) break;
  }
  EXPECT_EQ(seen, (std::set{0, 1, 2, 3}));
}

// The manifest may name the new tables although its sync failed.
TEST(IngestPowerTest, AFailedSyncLeavesADatabaseThatOpens) {
  int failures = 0;
  for (std::uint64_t syncs = 0;; ++syncs) {
    BulkReplica replica(syncs);
    replica.Load(0);
    ASSERT_TRUE(replica.Flush());
    replica.Load(1);
    replica.lives().fs().FailSyncAfter(syncs);
    if (replica.Flush()) break;
    ++failures;
    replica.RestartWithoutFailureMark();
    EXPECT_GE(replica.CountParts(), 1) << "after sync " << syncs;
  }
  EXPECT_GE(failures, 4);  // two tables, their directory and the manifest
}

TEST(IngestMemoryTest, AGrowingTableCountsAmongTheUnflushedRowsOfItsDisk) {
  BulkReplica replica(1);
  replica.rows().SetLimit(1);
  for (int part = 0; part < 3; ++part) replica.Load(part);
  replica.lives().RunTasks();
  EXPECT_EQ(replica.lives().disk().counts().unflushed_bytes, replica.rows().UnflushedBytes());
  ASSERT_TRUE(replica.Flush());
  EXPECT_EQ(replica.rows().UnflushedBytes(), 0U);
  EXPECT_EQ(replica.CountParts(), 3);
}

}  // namespace
}  // namespace decree::store
