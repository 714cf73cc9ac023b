// A replica's database is created, and opened for writing, only when that is needed. The
// conformance suite of Engine covers the rest.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <future>
#include <set>

#include "kv/engine/rocksdb/disk/file_disk.h"
#include "tests/store/temp_dir.h"
#include "tests/store/test_disk.h"

namespace decree::store {
namespace {

class LazyEngineTest : public testing::Test {
 protected:
  LazyEngineTest() {
    FileDiskOptions options;
    options.path = dir_.Sub("data");
    options.segment_bytes = 1 << 16;
    options.background_threads = 1;
    disk_ = OpenFileDisk(options).value();
    engine_ = disk_->OpenRows(Key(1, 1)).value();
  }
  void AwaitBackgroundJobs() {
    std::promise<void> done;
    disk_->RunInBackground([&done] { done.set_value(); });
    done.get_future().wait();
  }
  bool HasDatabase() {
    AwaitBackgroundJobs();
    return std::filesystem::exists(disk_->RowsPath(Key(1, 1)) + "/CURRENT");
  }

  std::set<std::string> FileNames() {
    AwaitBackgroundJobs();
    std::set<std::string> names;
    for (const auto& file : std::filesystem::directory_iterator(disk_->RowsPath(Key(1, 1)))) {
      names.insert(file.path().filename());
    }
    return names;
  }
  void Reopen() {
    engine_.reset();
    engine_ = disk_->OpenRows(Key(1, 1)).value();
  }

  TempDir dir_;
  std::unique_ptr<Disk> disk_;
  std::unique_ptr<Engine> engine_;
};

TEST_F(LazyEngineTest, TheFirstFlushCreatesTheDatabase) {
  ASSERT_TRUE(WriteRow(*engine_, "k", "1"));
  const auto earlier = engine_->View();
  EXPECT_FALSE(HasDatabase());
  ASSERT_TRUE(FlushAndWait(*engine_));
  EXPECT_TRUE(HasDatabase());
  ASSERT_TRUE(WriteRow(*engine_, "k", "2"));
  EXPECT_EQ(RowOr(earlier->Get("k")), "1");
  engine_.reset();
  EXPECT_EQ(RowOr(disk_->OpenRows(Key(1, 1)).value()->Get("k")), "1");
}

TEST_F(LazyEngineTest, NoWriteIsLostWhileManyRowsMoveIntoTheDatabase) {
  const std::string value(1000, 'v');
  for (int i = 0; i < 3000; ++i) {
    ASSERT_TRUE(WriteRow(*engine_, std::to_string(i), value));
    ASSERT_EQ(RowOr(engine_->Get(std::to_string(i / 2))), value) << i;
  }
  EXPECT_TRUE(HasDatabase());
  for (int i = 0; i < 3000; ++i) ASSERT_EQ(RowOr(engine_->Get(std::to_string(i))), value) << i;
}

TEST_F(LazyEngineTest, AFailedCreationFailsTheFlushAndLaterWrites) {
  std::filesystem::remove(disk_->RowsPath(Key(1, 1)));
  std::ofstream(disk_->RowsPath(Key(1, 1))) << "not a directory";
  ASSERT_TRUE(WriteRow(*engine_, "k", "1"));
  EXPECT_EQ(FlushAndWait(*engine_).error(), Errc::kIo);
  EXPECT_FALSE(WriteRow(*engine_, "k", "2"));
}

TEST_F(LazyEngineTest, ItCanBeRemovedWhileItsDatabaseIsBeingCreated) {
  ASSERT_TRUE(WriteRow(*engine_, "k", std::string(1 << 20, 'v')));
  engine_.reset();
  ASSERT_TRUE(disk_->RemoveRows(Key(1, 1)));
  EXPECT_FALSE(HasDatabase());
}

TEST_F(LazyEngineTest, AnExistingDatabaseIsOpenedForWritingByTheFirstFlushOfAChange) {
  ASSERT_TRUE(engine_->Write({{"kept", "1"}, {"replaced", "1"}, {"deleted", "1"}}));
  ASSERT_TRUE(FlushAndWait(*engine_));
  const std::set<std::string> before = FileNames();
  Reopen();
  ASSERT_TRUE(FlushAndWait(*engine_));
  ASSERT_TRUE(engine_->Write({{"replaced", "2"}, {"deleted", std::nullopt}}));
  const auto rows = [this] {
    return RowOr(engine_->Get("kept")) + RowOr(engine_->View()->Get("replaced")) +
           engine_->Get("deleted").value().value_or("-");
  };
  EXPECT_EQ(rows(), "12-");
  EXPECT_EQ(FileNames(), before);
  ASSERT_TRUE(FlushAndWait(*engine_));
  Reopen();
  EXPECT_EQ(rows(), "12-");
}

TEST_F(LazyEngineTest, ATableThatACrashLeftBehindIsDeletedAtOnce) {
  ASSERT_TRUE(WriteRow(*engine_, "k", "1"));
  ASSERT_TRUE(FlushAndWait(*engine_));
  engine_.reset();
  AwaitBackgroundJobs();
  std::ofstream(disk_->RowsPath(Key(1, 1)) + "/000900.sst") << "unfinished";
  Reopen();
  EXPECT_FALSE(FileNames().contains("000900.sst"));
  EXPECT_EQ(RowOr(engine_->Get("k")), "1");
}

// A writable instance would rewrite tables as soon as the replica has loaded its state.
TEST_F(LazyEngineTest, LoadingAnInstalledSnapshotChangesNoFile) {
  ASSERT_TRUE(WriteRow(*engine_, "k", "1"));
  const auto source = CheckpointAndWait(*engine_).value();
  engine_.reset();
  const auto staging = disk_->Stage(Key(1, 1)).value();
  std::set<std::string> copied;
  for (const SnapshotFile& file : source->files()) {
    ASSERT_TRUE(staging->Append(file.name, 0, *source->Read(file.name, 0, file.bytes)));
    copied.insert(file.name);
  }
  engine_ = staging->Commit().value();
  EXPECT_EQ(Dump(*engine_->View()), "k=1");
  EXPECT_EQ(FileNames(), copied);

  ASSERT_TRUE(WriteRow(*engine_, "l", "2"));
  ASSERT_TRUE(FlushAndWait(*engine_));
  Reopen();
  EXPECT_EQ(Dump(*engine_->View()), "k=1 l=2");
}

}  // namespace
}  // namespace decree::store
