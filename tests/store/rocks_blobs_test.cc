#include "kv/engine/rocksdb/compaction/rocks_blobs.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <random>

#include "kv/engine/rocksdb/database/rocks_engine.h"
#include "kv/engine/rocksdb/disk/file_disk.h"
#include "kv/engine/rocksdb/read/rocks_reader.h"
#include "tests/store/temp_dir.h"
#include "tests/store/test_disk.h"

namespace decree::store {
namespace {

constexpr std::uint64_t kBlobMib = std::uint64_t{1} << 20;

std::string Incompressible(std::size_t bytes) {
  std::mt19937 random(1);
  std::string value(bytes, 0);
  for (char& byte : value) byte = static_cast<char>(random());
  return value;
}

TEST(BlobCollectionTest, TakesTheOldestFilesThatFreeMoreThanTheyCost) {
  const BlobFileUsage live{32 * kBlobMib, 0};
  const BlobFileUsage dead{kBlobMib, 31 * kBlobMib};
  EXPECT_EQ(CountBlobFilesToCollect({live, live, live}, 0), 0U);
  EXPECT_EQ(CountBlobFilesToCollect({dead, dead, live}, 0), 2U);
  EXPECT_EQ(CountBlobFilesToCollect({live, dead, dead, live}, 0), 3U);
  EXPECT_EQ(CountBlobFilesToCollect({live, live, dead}, 0), 0U);
  EXPECT_EQ(CountBlobFilesToCollect({dead, dead}, 100 * kBlobMib), 0U) << "tables are rewritten";
  EXPECT_EQ(CountBlobFilesToCollect({{0, 4 * kBlobMib}}, 0), 0U) << "too little";
  EXPECT_EQ(CountBlobFilesToCollect(std::vector<BlobFileUsage>(20, {10'000, 0}), 0), 20U);
}

TEST(BlobCollectionTest, RewritesAtMost512MibOfLiveRowsAtOnce) {
  using Numbers = std::vector<std::uint64_t>;
  std::vector<rocksdb::BlobMetaData> files(40);
  for (std::size_t i = 0; i < files.size(); ++i) {
    files[i].blob_file_number = 100 + i;
    files[i].total_blob_bytes = 40 * kBlobMib;
    files[i].garbage_blob_bytes = 8 * kBlobMib;
  }
  EXPECT_EQ(GroupBlobFiles(files, SIZE_MAX), (Numbers{115, 131, 139}));
  EXPECT_EQ(GroupBlobFiles(files, 17), (Numbers{115, 116}));
  EXPECT_EQ(GroupBlobFiles(files, 5, 130 * kBlobMib), (Numbers{101, 103, 104}));
  EXPECT_EQ(GroupBlobFiles({}, SIZE_MAX), Numbers{0});
  EXPECT_EQ(static_cast<int>(40 * BlobAgeCutoff(files, 115)), 16);
  EXPECT_EQ(BlobAgeCutoff(files, 139), 1.0);
  EXPECT_EQ(BlobAgeCutoff({}, 0), 0.0);
}

class RocksBlobsTest : public testing::Test {
 protected:
  RocksBlobsTest() {
    FileDiskOptions options;
    options.path = dir_.Sub("data");
    options.segment_bytes = 1 << 16;
    options.max_reserve_file_bytes = kBlobMib;
    disk_ = OpenFileDisk(options).value();
    EXPECT_TRUE(disk_->RaiseFormatLevel(kOldestLevel));
  }
  void Reopen() {
    engine_.reset();
    engine_ = disk_->OpenRows(key_).value();
  }
  void WriteLargeRows(int count) {
    disk_->UseFormatLevel(kOldestLevel);
    Reopen();
    for (int i = 0; i < count; ++i) ASSERT_TRUE(WriteRow(*engine_, std::to_string(i), large_));
    ASSERT_TRUE(FlushAndWait(*engine_));
  }
  std::vector<std::filesystem::path> BlobPaths() const {
    std::vector<std::filesystem::path> paths;
    for (const auto& entry : std::filesystem::directory_iterator(disk_->RowsPath(key_))) {
      if (entry.path().extension() == ".blob") paths.push_back(entry.path());
    }
    return paths;
  }
  // Copies or links the snapshot, and verifies it.
  Status Receive(const SnapshotSource& source, bool link) {
    const auto staging = disk_->Stage(Key(1, 2)).value();
    for (const SnapshotFile& file : source.files()) {
      EXPECT_TRUE(link ? staging->Link(file.name, source.directory() + "/" + file.name)
                       : staging->Append(file.name, 0, *source.Read(file.name, 0, file.bytes)));
    }
    return staging->Prepare();
  }

  TempDir dir_;
  const ReplicaKey key_ = Key(1, 1);
  const std::string large_ = Incompressible(kMinBlobBytes);
  std::unique_ptr<Disk> disk_;
  std::unique_ptr<Engine> engine_;
};

TEST_F(RocksBlobsTest, RowsFromBeforeBlobFilesStayReadable) {
  Reopen();
  ASSERT_TRUE(WriteRow(*engine_, "old", large_));
  ASSERT_TRUE(FlushAndWait(*engine_));
  EXPECT_TRUE(BlobPaths().empty());
  WriteLargeRows(1);
  EXPECT_EQ(BlobPaths().size(), 1U);
  EXPECT_EQ(RowOr(engine_->Get("old")), large_);
  EXPECT_EQ(RowOr(engine_->Get("0")), large_);
}

TEST_F(RocksBlobsTest, ANonBlockingReadDoesNotOpenABlobFile) {
  WriteLargeRows(2);
  EXPECT_TRUE(WouldBlock(engine_->TryGet("0")));
  const auto cursor = engine_->View()->NewPrefixCursor({"0", ReadMode::kNonBlocking});
  cursor->Seek("0");
  EXPECT_TRUE(WouldBlock(cursor->status()));
  EXPECT_EQ(RowOr(engine_->Get("0")), large_);
  EXPECT_EQ(RowOr(engine_->TryGet("0")), large_) << "it is cached now";
}

TEST_F(RocksBlobsTest, SizesIncludeBlobFilesAndCompactionFreesThem) {
  WriteLargeRows(100);
  EXPECT_GE(engine_->ApproximateBytes(), 100 * large_.size());
  ASSERT_EQ(RowOr(engine_->Get("0")), large_);
  for (int i = 1; i < 100; ++i) ASSERT_TRUE(engine_->Write({{std::to_string(i), std::nullopt}}));
  ASSERT_TRUE(Await<Status>([&](const auto& done) { engine_->Compact(done); }));
  EXPECT_LT(engine_->ApproximateBytes(), 2 * large_.size());
  EXPECT_EQ(RowOr(engine_->Get("0")), large_);
  Reopen();  // waits for RocksDB's listeners and deletions
  EXPECT_GE(disk_->counts().flushed_bytes, 100 * large_.size());
  EXPECT_GE(disk_->counts().compacted_bytes, large_.size());
  ASSERT_EQ(BlobPaths().size(), 1U);
  EXPECT_LT(std::filesystem::file_size(BlobPaths()[0]), 2 * large_.size());
  ASSERT_TRUE(engine_->Write({{"0", std::nullopt}, {"small", "v"}}));
  ASSERT_TRUE(Await<Status>([&](const auto& done) { engine_->Compact(done); }));
  EXPECT_LT(engine_->ApproximateBytes(), large_.size()) << "the last one goes too";
}

TEST_F(RocksBlobsTest, ALostOrTruncatedBlobFileIsCorruption) {
  WriteLargeRows(1);
  engine_.reset();
  const std::filesystem::path blob = BlobPaths().at(0);
  std::filesystem::resize_file(blob, 100);
  EXPECT_EQ(disk_->OpenRows(key_).error(), Errc::kCorruption);
  std::filesystem::remove(blob);
  EXPECT_EQ(disk_->OpenRows(key_).error(), Errc::kCorruption);
}

TEST_F(RocksBlobsTest, ASnapshotCarriesAndVerifiesBlobFiles) {
  WriteLargeRows(2);
  const auto source = CheckpointAndWait(*engine_).value();
  const std::filesystem::path blob = BlobPaths().at(0);
  const auto listed =
      std::ranges::find(source->files(), blob.filename().string(), &SnapshotFile::name);
  ASSERT_NE(listed, source->files().end());
  EXPECT_EQ(listed->checksum.size(), 8U);
  EXPECT_EQ(RowOr(OpenRocksReadOnly(source->directory()).value()->Get("1")), large_);
  for (const bool link : {false, true}) EXPECT_TRUE(Receive(*source, link)) << link;
  std::fstream(blob, std::ios::in | std::ios::out | std::ios::binary).seekp(1000) << "damage";
  for (const bool link : {false, true}) {
    EXPECT_EQ(Receive(*source, link).error(), Errc::kCorruption) << link;
  }
}

// Each file keeps one live row, so RocksDB by itself would remove none.
TEST(BlobCollectionTest, OverwrittenRowsAreCollectedWithoutARequest) {
  const TempDir dir;
  const auto shared = std::make_shared<RocksShared>(RocksSharedOptions{});
  shared->AllowBlobFiles();
  const EnginePools pools{std::make_shared<BackgroundPool>(1)};  // a flush follows its collection
  const auto database = OpenRocksDatabase(dir.Sub("rows"), true, shared).value();
  RocksEngine engine(database, pools, dir.Sub("staging"));
  const std::string kept = Incompressible(kMinBlobBytes);
  const std::string replaced = Incompressible(2 * kBlobMib);
  constexpr int kFlushes = 16;
  for (int i = 0; i < kFlushes; ++i) {
    ASSERT_TRUE(engine.Write({{std::to_string(i), kept}, {"hot", replaced}}));
    ASSERT_TRUE(FlushAndWait(engine));
    ASSERT_TRUE(database->db().CompactRange({}, nullptr, nullptr).ok());  // finds the garbage
  }
  EXPECT_LT(engine.ApproximateBytes(), 20 * kBlobMib);
  for (int i = 0; i < kFlushes; ++i) EXPECT_EQ(RowOr(engine.Get(std::to_string(i))), kept);
}

}  // namespace
}  // namespace decree::store
