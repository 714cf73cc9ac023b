// What only rows in RocksDB have: descriptors, and writes that must not wait.
#include "kv/engine/rocksdb/database/rocks_engine.h"

#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <rocksdb/table.h>
#include <sys/resource.h>

#include <filesystem>
#include <future>

#include "kv/engine/rocksdb/disk/file_disk.h"
#include "kv/fs/file_limit.h"
#include "tests/store/temp_dir.h"
#include "tests/store/test_disk.h"

namespace decree::store {
namespace {

namespace fs = std::filesystem;

// Descriptors of this process whose path contains the word.
std::uint64_t OpenOnes(const std::string& word) {
  std::uint64_t count = 0;
  std::error_code error;
  for (const auto& entry : fs::directory_iterator("/proc/self/fd")) {
    count += fs::read_symlink(entry.path(), error).string().find(word) != std::string::npos;
  }
  return count;
}

TEST(RocksOptionsTest, EveryDatabaseKeepsTheFormatOfTheOldestSupportedRocksDb) {
  const RocksShared shared{RocksSharedOptions{}};
  for (const rocksdb::Options& options : {shared.RowOptions(), shared.FactOptions()}) {
    const auto* table = options.table_factory->GetOptions<rocksdb::BlockBasedTableOptions>();
    ASSERT_NE(table, nullptr);
    EXPECT_EQ(table->format_version, 5u);
    EXPECT_EQ(table->checksum, rocksdb::kXXH3);
    EXPECT_EQ(options.wal_compression, rocksdb::kNoCompression);
    EXPECT_FALSE(options.track_and_verify_wals_in_manifest);
    EXPECT_FALSE(options.write_dbid_to_manifest);
    EXPECT_FALSE(options.level_compaction_dynamic_level_bytes);
  }
}

class RocksDiskTest : public testing::Test {
 protected:
  std::unique_ptr<Disk> Open(std::uint64_t open_files) {
    FileDiskOptions options;
    options.path = dir_.Sub("data");
    options.segment_bytes = 1 << 16;
    options.block_cache_bytes = 1 << 20;
    options.open_files = open_files;
    auto disk = OpenFileDisk(options);
    if (!disk) throw std::runtime_error(disk.error().ToString());
    return *std::move(disk);
  }
  // The keys interleave, so that no table is moved to another level without being rewritten.
  static void Flushed(Engine& engine, int tables) {
    for (int i = 0; i < tables; ++i) {
      ASSERT_TRUE(engine.Write({{"a" + std::to_string(i), "v"}, {"b" + std::to_string(i), "v"}}));
      ASSERT_TRUE(FlushAndWait(engine));
    }
  }

  TempDir dir_;
};

TEST_F(RocksDiskTest, AnIdleReplicaHoldsNoMoreDescriptorsThanItsShareCounts) {
  const auto disk = Open(10'000);
  std::vector<std::unique_ptr<Engine>> engines;
  for (std::uint32_t shard = 1; shard <= 8; ++shard)
    engines.push_back(*disk->OpenRows(Key(shard, 1)));
  EXPECT_EQ(OpenOnes(dir_.Sub("data/rows")), 0u);
  for (const auto& engine : engines) Flushed(*engine, 1);
  EXPECT_EQ(OpenOnes(dir_.Sub("data/rows")), 8u * 2) << "a manifest and a table each";
}

TEST_F(RocksDiskTest, ReplicasShareTheDescriptorsForTheirTables) {
  const auto disk = Open(10);
  std::vector<std::unique_ptr<Engine>> engines;
  for (std::uint32_t shard = 1; shard <= 5; ++shard) {
    engines.push_back(*disk->OpenRows(Key(shard, 1)));
    Flushed(*engines.back(), 3);
  }
  for (const auto& engine : engines) {
    for (const char* key : {"a0", "a1", "b2"}) EXPECT_EQ(RowOr(engine->Get(key)), "v");
  }
  EXPECT_EQ(OpenOnes(dir_.Sub("data/rows")), 10u);
}

TEST_F(RocksDiskTest, ASnapshotListsNoEmptyFile) {
  const auto disk = Open(10'000);
  const auto engine = *disk->OpenRows(Key(1, 1));
  Flushed(*engine, 1);
  const auto snapshot = CheckpointAndWait(*engine);
  ASSERT_TRUE(snapshot);
  for (const SnapshotFile& file : (*snapshot)->files()) EXPECT_GT(file.bytes, 0u) << file.name;
}

// It takes milliseconds, and a worker would have all its shards wait.
TEST_F(RocksDiskTest, RowsAreClosedOnABackgroundThread) {
  const auto disk = Open(10'000);
  auto engine = *disk->OpenRows(Key(1, 1));
  Flushed(*engine, 1);
  std::promise<void> release;
  const auto gate = release.get_future().share();
  for (int thread = 0; thread < 8; ++thread) disk->RunInBackground([gate] { gate.wait(); });
  engine.reset();
  EXPECT_GT(OpenOnes(dir_.Sub("data/rows")), 0u);
  release.set_value();
  EXPECT_TRUE(disk->OpenRows(Key(1, 1)));
}

TEST_F(RocksDiskTest, ReplicasBeyondTheDescriptorsAreRefusedSayingWhatToDo) {
  const auto disk = Open(3 * 2);
  std::vector<std::unique_ptr<Engine>> engines;
  for (std::uint32_t shard = 1; shard <= 3; ++shard)
    engines.push_back(*disk->OpenRows(Key(shard, 1)));
  const auto fourth = disk->OpenRows(Key(4, 1));
  ASSERT_FALSE(fourth);
  EXPECT_EQ(fourth.error(), Errc::kImpossible);
  EXPECT_NE(fourth.error().detail().find("ulimit"), std::string::npos) << fourth.error().detail();
  EXPECT_EQ(disk->ListRows()->size(), 3u) << "nothing is left of the refused one";
  engines.pop_back();
  EXPECT_TRUE(disk->OpenRows(Key(4, 1)));
}

TEST_F(RocksDiskTest, TooManyOpenFilesAreBusyAndTheSameDatabaseGoesOnLater) {
  const auto disk = Open(10'000);
  const auto engine = *disk->OpenRows(Key(1, 1));
  Flushed(*engine, 1);
  ASSERT_TRUE(WriteRow(*engine, "late", "1"));
  const auto fresh = *disk->OpenRows(Key(3, 1));
  ASSERT_TRUE(WriteRow(*fresh, "first", "3"));
  rlimit usual{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &usual), 0);
  const rlimit none{3, usual.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &none), 0);
  const Status refused = FlushAndWait(*engine);
  const Status uncreated = FlushAndWait(*fresh);
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &usual), 0);
  EXPECT_EQ(refused.error(), Errc::kBusy) << refused.error().ToString();
  EXPECT_EQ(uncreated.error(), Errc::kBusy) << uncreated.error().ToString();
  EXPECT_TRUE(FlushAndWait(*fresh));
  EXPECT_EQ(RowOr(fresh->Get("first")), "3");
  EXPECT_TRUE(WriteRow(*engine, "later", "2"));
  Status flushed = FlushAndWait(*engine);
  while (!flushed && flushed.error() == Errc::kBusy) flushed = FlushAndWait(*engine);
  EXPECT_TRUE(flushed) << flushed.error().ToString();
  EXPECT_EQ(RowOr(engine->Get("late")), "1");
  EXPECT_FALSE(fs::exists(dir_.Sub("data/FAILED")));
}

// A database by itself, so that the test can keep RocksDB from compacting.
class RocksEngineTest : public testing::Test {
 protected:
  std::unique_ptr<RocksEngine> Open(int tables) {
    fs::create_directories(dir_.Sub("rows"));
    fs::create_directories(dir_.Sub("staging"));
    shared_->tables().SetLimit(static_cast<std::size_t>(tables));
    database_ = *OpenRocksDatabase(dir_.Sub("rows"), true, shared_);
    EXPECT_TRUE(
        database_->db().SetOptions({{"disable_auto_compactions", "true"}}).ok());
    return std::make_unique<RocksEngine>(database_, EnginePools{pool_}, dir_.Sub("staging"));
  }
  static void AddTables(RocksEngine& engine, int tables) {
    for (int i = 0; i < tables; ++i) {
      ASSERT_TRUE(WriteRow(engine, "k" + std::to_string(i), std::to_string(i)));
      ASSERT_TRUE(FlushAndWait(engine));
    }
  }

  TempDir dir_;
  std::shared_ptr<RocksShared> shared_ = std::make_shared<RocksShared>(RocksSharedOptions{});
  std::shared_ptr<BackgroundPool> pool_ = std::make_shared<BackgroundPool>(1);
  std::shared_ptr<RocksDatabase> database_;
};

TEST_F(RocksEngineTest, NoMoreTablesAreOpenThanItsShareAllows) {
  const auto engine = Open(20);
  AddTables(*engine, 40);
  const auto read_all = [&] {
    for (int i = 0; i < 40; ++i)
      ASSERT_EQ(RowOr(engine->Get("k" + std::to_string(i))), std::to_string(i));
  };
  read_all();
  EXPECT_GT(OpenOnes(".sst"), 10u);
  EXPECT_LE(OpenOnes(".sst"), 20u);
  shared_->tables().SetLimit(10);
  read_all();
  EXPECT_LE(OpenOnes(".sst"), 10u);
}

TEST_F(RocksEngineTest, AStalledEngineSaysSoAndWritesWithoutWaiting) {
  const auto engine = Open(10);
  AddTables(*engine, 15);
  EXPECT_FALSE(engine->Stalled());
  AddTables(*engine, 30);  // RocksDB's own defaults stop every write at 36
  EXPECT_TRUE(engine->Stalled());
  ASSERT_TRUE(WriteRow(*engine, "more", "1"));
  EXPECT_EQ(RowOr(engine->Get("more")), "1");
  ASSERT_TRUE(database_->db().CompactRange({}, nullptr, nullptr).ok());
  EXPECT_FALSE(engine->Stalled());
  DiskCounts counts;
  shared_->Count(counts);
  EXPECT_EQ(counts.stalls, 1u);
}

TEST_F(RocksEngineTest, TellsWhatIsYetToBeMerged) {
  const auto pending = [this] {
    DiskCounts counts;
    shared_->Count(counts);
    return counts.pending_bytes;
  };
  auto engine = Open(10);
  const std::unordered_map<std::string, std::string> rest = {
      {"disable_auto_compactions", "true"}, {"level0_file_num_compaction_trigger", "4"}};
  ASSERT_TRUE(database_->db().SetOptions(rest).ok());
  EXPECT_EQ(pending(), 0u);
  AddTables(*engine, 8);
  EXPECT_GT(pending(), 0u);
  ASSERT_TRUE(database_->db().CompactRange({}, nullptr, nullptr).ok());
  EXPECT_EQ(pending(), 0u);
  AddTables(*engine, 8);
  EXPECT_GT(pending(), 0u);
  database_.reset();
  engine.reset();
  pool_.reset();  // closes it
  EXPECT_EQ(pending(), 0u) << "it is closed";
}

}  // namespace
}  // namespace decree::store
