#include "kv/engine/rocksdb/files/rocks_reserve_files.h"

#include <gtest/gtest.h>

#include <atomic>
#include <cerrno>
#include <filesystem>
#include <system_error>
#include <thread>

#include "kv/engine/rocksdb/compaction/rocks_blobs.h"
#include "kv/engine/rocksdb/database/rocks_engine.h"
#include "tests/store/temp_dir.h"
#include "tests/store/test_disk.h"

namespace decree::store {
namespace {

struct TableFaults {
  std::atomic<int> writes{0};  // so many fail halfway, as at a quota
  std::atomic<bool> syncs{false};
  std::atomic<const char*> extension{".sst"};  // of the files that fail
};

class QuotaTable : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  QuotaTable(std::unique_ptr<rocksdb::FSWritableFile> file, TableFaults& faults)
      : FSWritableFileOwnerWrapper(std::move(file)), faults_(faults) {}

  using FSWritableFileOwnerWrapper::Append;
  using FSWritableFileOwnerWrapper::PositionedAppend;
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    if (faults_.writes-- <= 0) return target()->Append(data, options, debug);
    EXPECT_TRUE(target()->Append({data.data(), data.size() / 2}, options, debug).ok());
    return OverQuota();
  }
  rocksdb::IOStatus PositionedAppend(const rocksdb::Slice& data, std::uint64_t offset,
                                     const rocksdb::IOOptions& options,
                                     rocksdb::IODebugContext* debug) override {
    if (faults_.writes-- > 0) return OverQuota();
    return target()->PositionedAppend(data, offset, options, debug);
  }
  rocksdb::IOStatus Sync(const rocksdb::IOOptions& options,
                         rocksdb::IODebugContext* debug) override {
    if (faults_.syncs) return rocksdb::IOStatus::NoSpace("While fdatasync");
    return target()->Sync(options, debug);
  }

 private:
  static rocksdb::IOStatus OverQuota() {
    return rocksdb::IOStatus::IOError("While appending", std::generic_category().message(EDQUOT));
  }

  TableFaults& faults_;
};

class QuotaFileSystem : public rocksdb::FileSystemWrapper {
 public:
  explicit QuotaFileSystem(TableFaults& faults)
      : FileSystemWrapper(rocksdb::FileSystem::Default()), faults_(faults) {}
  const char* Name() const override { return "Quota"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus opened = target()->NewWritableFile(path, options, file, debug);
    if (opened.ok() && path.ends_with(faults_.extension.load())) {
      *file = std::make_unique<QuotaTable>(std::move(*file), faults_);
    }
    return opened;
  }

 private:
  TableFaults& faults_;
};

class RocksReserveFilesTest : public testing::Test {
 protected:
  RocksReserveFilesTest() {
    std::filesystem::create_directories(dir_.Sub("rows"));
    const auto reserve =
        std::make_shared<FileReserve>(dir_.Sub(""), SystemFiles(), 4 << 20, nullptr);
    reserve->Measure({});
    reserve->Resize();
    const auto files = std::make_shared<QuotaFileSystem>(faults_);
    shared_ = std::make_shared<RocksShared>(RocksSharedOptions{
        .env =
            rocksdb::NewCompositeEnv(RocksFilesWithReserve(files, reserve, ReserveUse::kTables))});
    shared_->AllowBlobFiles();
    engine_ = std::make_unique<RocksEngine>(
        OpenRocksDatabase(dir_.Sub("rows"), true, shared_).value(), pools_, dir_.Sub("staging"));
  }
  ~RocksReserveFilesTest() override {
    engine_.reset();
    pools_.jobs->Stop();
  }

  // More than one block, so that a write fails while the table is being built.
  void WriteRows(char filler) {
    for (int i = 0; i < 20'000; ++i) {
      ASSERT_TRUE(engine_->Write({{std::to_string(i), filler + std::to_string(i * 7919)}}));
    }
  }
  Status Compact() {
    return Await<Status>([&](const auto& done) { engine_->Compact(done); });
  }

  TempDir dir_;
  TableFaults faults_;
  const EnginePools pools_{std::make_shared<BackgroundPool>(1)};
  std::shared_ptr<RocksShared> shared_;
  std::unique_ptr<Engine> engine_;
};

TEST_F(RocksReserveFilesTest, AHalfWrittenBlockIsWrittenAgainFromTheReserve) {
  WriteRows('a');
  faults_.writes = 3;
  EXPECT_TRUE(FlushAndWait(*engine_));
  EXPECT_EQ(engine_->Get("1").value(), "a7919");
  EXPECT_TRUE(Compact()) << "it reads every block";
}

TEST_F(RocksReserveFilesTest, AFlushWithoutSpaceIsRepeatedAndWritesGoOn) {
  WriteRows('a');
  faults_.writes = 1'000'000;
  EXPECT_EQ(FlushAndWait(*engine_).error(), Errc::kBusy);
  EXPECT_TRUE(shared_->Demand().flush_refused);
  EXPECT_TRUE(engine_->Write({{"1", std::nullopt}}));
  faults_.writes = 0;
  Status flushed = FlushAndWait(*engine_);
  for (; !flushed && flushed.error() == Errc::kBusy; flushed = FlushAndWait(*engine_)) {
    std::this_thread::yield();
  }
  EXPECT_TRUE(flushed);
  EXPECT_FALSE(shared_->Demand().flush_refused);
  EXPECT_EQ(engine_->Get("1").value(), std::nullopt);
}

TEST_F(RocksReserveFilesTest, ACompactionWithoutSpaceLeavesTheDatabaseUsable) {
  for (const char filler : {'a', 'b'}) {
    WriteRows(filler);
    ASSERT_TRUE(FlushAndWait(*engine_));
  }
  faults_.writes = 1'000'000;
  const auto run_filter = [&](const auto& done) { engine_->RunCompactionFilter(done); };
  EXPECT_EQ(Await<Status>(run_filter).error(), Errc::kNoSpace);
  EXPECT_EQ(Compact().error(), Errc::kNoSpace);
  EXPECT_TRUE(engine_->Write({{"1", std::nullopt}}));
  faults_.writes = 0;
  EXPECT_TRUE(Await<Status>(run_filter));
  EXPECT_TRUE(Compact());
  EXPECT_EQ(engine_->Get("2").value(), "b15838");
}

TEST_F(RocksReserveFilesTest, ABlobFileWithoutSpaceLeavesTheDatabaseUsable) {
  faults_.extension = ".blob";
  const std::string large(kMinBlobBytes, 'v');
  for (int i = 0; i < 2000; ++i) ASSERT_TRUE(engine_->Write({{std::to_string(i), large}}));
  faults_.writes = 1'000'000;
  Status flushed = FlushAndWait(*engine_);
  ASSERT_FALSE(flushed);
  EXPECT_EQ(flushed.error(), Errc::kBusy);
  EXPECT_TRUE(shared_->Demand().flush_refused);
  EXPECT_TRUE(engine_->Write({{"1", std::nullopt}}));
  faults_.writes = 0;
  for (; !flushed && flushed.error() == Errc::kBusy; flushed = FlushAndWait(*engine_)) {
    std::this_thread::yield();
  }
  ASSERT_TRUE(flushed);

  faults_.writes = 1'000'000;
  EXPECT_EQ(Compact().error(), Errc::kNoSpace);
  EXPECT_TRUE(engine_->Write({{"2", std::nullopt}}));
  faults_.writes = 0;
  EXPECT_TRUE(Compact());
  EXPECT_EQ(engine_->Get("3").value(), large);
}

TEST_F(RocksReserveFilesTest, ASyncThatFindsNoSpaceIsAFailedDisk) {
  WriteRows('a');
  faults_.syncs = true;
  EXPECT_EQ(FlushAndWait(*engine_).error(), Errc::kIo);
}

}  // namespace
}  // namespace decree::store
