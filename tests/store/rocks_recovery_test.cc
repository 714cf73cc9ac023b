// RocksDB's handling of retryable errors has bugs of its own (docs/internals/rocksdb.md).
#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <rocksdb/file_system.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <memory>
#include <string>
#include <system_error>
#include <thread>

#include "kv/engine/rocksdb/database/rocks_engine.h"
#include "kv/engine/rocksdb/files/rocks_files.h"
#include "kv/engine/rocksdb/read/iterator_pool.h"
#include "kv/engine/rocksdb/read/rocks_snapshot.h"
#include "kv/engine/rocksdb/read/rocks_view.h"
#include "tests/store/temp_dir.h"

namespace decree::store {
namespace {

class FilesWithoutDescriptors : public rocksdb::FileSystemWrapper {
 public:
  FilesWithoutDescriptors() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}
  const char* Name() const override { return "FilesWithoutDescriptors"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    return refuses_reads ? Refuse(path) : target()->NewRandomAccessFile(path, options, file, debug);
  }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    return refuses_writes ? Refuse(path) : target()->NewWritableFile(path, options, file, debug);
  }
  void AwaitRefusals(int count) const {
    for (int seen = refusals_; seen < count; seen = refusals_) refusals_.wait(seen);
  }

  std::atomic<bool> refuses_reads{false};
  std::atomic<bool> refuses_writes{false};

 private:
  rocksdb::IOStatus Refuse(const std::string& path) {
    ++refusals_;
    refusals_.notify_all();
    return rocksdb::IOStatus::IOError(path, std::generic_category().message(EMFILE));
  }

  std::atomic<int> refusals_{0};
};

class RocksRecoveryTest : public testing::Test {
 protected:
  void SetUp() override {
    RocksSharedOptions options;
    options.env = rocksdb::NewCompositeEnv(std::make_shared<RocksFiles>(files));
    shared = std::make_shared<RocksShared>(options);
    shared->AllowBlobFiles();
    Reopen();
  }
  void Reopen() {
    database.reset();
    auto opened = OpenRocksDatabase(path, true, shared);
    ASSERT_TRUE(opened) << opened.error();
    database = *opened;
  }
  void Put(const std::string& key, const std::string& value) {
    ASSERT_TRUE(database->Write(ChangesOf({{key, value}})));
  }
  void ReopenWith(const rocksdb::Options& options) {
    database.reset();
    std::unique_ptr<rocksdb::DB> db;
    ASSERT_TRUE(OpenRocks(options, path, RocksAccess::kReadWrite, &db).ok());
    database = std::make_shared<RocksDatabase>(
        path, std::move(db), RocksAccess::kReadWrite, shared, std::make_shared<RowsUse>(),
        std::make_shared<CurrentFilter>(),
        std::make_shared<IteratorPool>(shared->idle_iterators()));
  }
  // One for each key, and more than RocksDB opens at its start.
  void MakeTables() {
    rocksdb::Options options = shared->RowOptions();
    options.disable_auto_compactions = true;
    ReopenWith(options);
    for (int i = 10; i <= 50; ++i) {
      i < 50 ? Put("k" + std::to_string(i), "v") : Put("blob", std::string(kMinBlobBytes, 'x'));
      ASSERT_TRUE(database->db().Flush({}).ok());
    }
    ReopenWith(options);
  }
  std::uint64_t Count(const std::string& property) const {
    std::uint64_t count = 0;
    EXPECT_TRUE(database->db().GetIntProperty(property, &count));
    return count;
  }

  TempDir dir;
  const std::string path = dir.Sub("rows");
  std::shared_ptr<FilesWithoutDescriptors> files = std::make_shared<FilesWithoutDescriptors>();
  std::shared_ptr<RocksShared> shared;
  std::shared_ptr<RocksDatabase> database;
};

TEST_F(RocksRecoveryTest, TheLiveManifestOutlastsFailedChanges) {
  MakeTables();
  files->refuses_reads = true;
  ASSERT_TRUE(database->db().SetOptions({{"disable_auto_compactions", "false"}}).ok());
  files->AwaitRefusals(1);
  files->refuses_writes = true;
  for (int refusals = 2; Count(rocksdb::DB::Properties::kBackgroundErrors) < 3; ++refusals)
    files->AwaitRefusals(refusals);
  database.reset();
  files->refuses_reads = files->refuses_writes = false;
  ASSERT_NO_FATAL_FAILURE(Reopen());
  EXPECT_EQ(GetRocksRow(*database, "k10", ReadMode::kBlocking).value(), "v");
}

TEST_F(RocksRecoveryTest, ADatabaseClosesWhileARefusedFlushIsRetried) {
  rocksdb::Options options = shared->RowOptions();
  options.bgerror_resume_retry_interval = 2'000'000;  // longer than a failed flush keeps its thread
  ReopenWith(options);
  Put("row", "value");
  files->refuses_writes = true;
  EXPECT_EQ(database->Flush().error(), Errc::kBusy);
  EXPECT_EQ(database->LiftIfIdle().error(), Errc::kBusy);
  files->AwaitRefusals(2);
  while (Count(rocksdb::DB::Properties::kNumRunningFlushes) > 0) std::this_thread::yield();
  database.reset();  // the retry pauses now
  files->refuses_writes = false;
  Reopen();
}

TEST_F(RocksRecoveryTest, OneFailedKeyGivesNoOtherKeyAWrongValue) {
  MakeTables();
  ASSERT_TRUE(GetRocksRow(*database, "blob", ReadMode::kBlocking));
  files->refuses_reads = true;
  const std::array<std::string_view, 2> keys = {"blob", "k10"};
  int wrong = 0;
  TryGetRocksRows(*database, keys, [&](std::size_t index, std::optional<std::string_view> value) {
    wrong += value != (index == 0 ? std::string(kMinBlobBytes, 'x') : "v") ? 1 : 0;
  });
  files->AwaitRefusals(1);
  EXPECT_EQ(wrong, 0);
}

TEST_F(RocksRecoveryTest, FilesThatCannotBeOpenedAreNotDamaged) {
  Put("row", "value");
  ASSERT_TRUE(database->Flush());
  int reports = 0;
  database->use()->SetDamageListener([&reports](const Error&) { ++reports; });
  files->refuses_reads = true;
  EXPECT_EQ(database->Verify().error(), Errc::kBusy);
  EXPECT_EQ(CheckRocksFiles(path, *shared, {}).error(), Errc::kBusy);
  files->refuses_reads = false;
  EXPECT_TRUE(database->Verify());
  EXPECT_EQ(reports, 0);
}

}  // namespace
}  // namespace decree::store
