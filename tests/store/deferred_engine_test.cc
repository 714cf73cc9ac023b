// A replica gets its database only when it needs one. The conformance suite of Engine covers the
// rest.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <future>

#include "kv/engine/rocksdb/file_disk.h"
#include "tests/store/temp_dir.h"
#include "tests/store/test_disk.h"

namespace decree::store {
namespace {

class DeferredEngineTest : public testing::Test {
 protected:
  DeferredEngineTest() {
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

  TempDir dir_;
  std::unique_ptr<Disk> disk_;
  std::unique_ptr<Engine> engine_;
};

TEST_F(DeferredEngineTest, TheFirstFlushCreatesTheDatabase) {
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

TEST_F(DeferredEngineTest, NoWriteIsLostWhileManyRowsMoveIntoTheDatabase) {
  const std::string value(1000, 'v');
  for (int i = 0; i < 3000; ++i) {
    ASSERT_TRUE(WriteRow(*engine_, std::to_string(i), value));
    ASSERT_EQ(RowOr(engine_->Get(std::to_string(i / 2))), value) << i;
  }
  EXPECT_TRUE(HasDatabase());
  for (int i = 0; i < 3000; ++i) ASSERT_EQ(RowOr(engine_->Get(std::to_string(i))), value) << i;
}

TEST_F(DeferredEngineTest, AFailedCreationFailsTheFlushAndLaterWrites) {
  std::filesystem::remove(disk_->RowsPath(Key(1, 1)));
  std::ofstream(disk_->RowsPath(Key(1, 1))) << "not a directory";
  ASSERT_TRUE(WriteRow(*engine_, "k", "1"));
  EXPECT_EQ(FlushAndWait(*engine_).error(), Errc::kIo);
  EXPECT_FALSE(WriteRow(*engine_, "k", "2"));
}

TEST_F(DeferredEngineTest, ItCanBeRemovedWhileItsDatabaseIsBeingCreated) {
  ASSERT_TRUE(WriteRow(*engine_, "k", std::string(1 << 20, 'v')));
  engine_.reset();
  ASSERT_TRUE(disk_->RemoveRows(Key(1, 1)));
  EXPECT_FALSE(HasDatabase());
}

}  // namespace
}  // namespace decree::store
