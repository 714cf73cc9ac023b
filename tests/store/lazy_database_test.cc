// An idle database closes for writing, and opens again, without losing a row or a reader.
#include "kv/engine/rocksdb/database/lazy_database.h"

#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <future>
#include <thread>

#include "kv/engine/rocksdb/database/lazy_engine.h"
#include "tests/store/temp_dir.h"
#include "tests/store/test_disk.h"

namespace decree::store {
namespace {

class LazyDatabaseTest : public testing::Test {
 protected:
  LazyDatabaseTest() { std::filesystem::create_directories(dir_.Sub("rows")); }
  ~LazyDatabaseTest() override {
    engine_.reset();
    database_.reset();
    pools_.compactions->Stop();
    pools_.jobs->Stop();
  }

  static void Await(BackgroundPool& pool) {
    std::promise<void> done;
    pool.Submit(nullptr, [&done] { done.set_value(); });
    done.get_future().wait();
  }
  void StayIdle(std::chrono::seconds time) {
    database_->CloseIfIdle(now_);
    database_->CloseIfIdle(now_ += time);
    Await(*pools_.compactions);
  }
  bool IsWritable() {
    Await(*pools_.jobs);
    return database_->layers().writable != nullptr;
  }
  void WriteAndFlush(const std::string& key, const std::string& value) {
    ASSERT_TRUE(WriteRow(*engine_, key, value));
    ASSERT_TRUE(FlushAndWait(*engine_));
    Await(*pools_.jobs);  // the job holds the database until it has ended
  }
  Status CompactAndWait() {
    std::promise<Status> compacted;
    engine_->Compact([&compacted](Status status) { compacted.set_value(std::move(status)); });
    Status status = compacted.get_future().get();
    Await(*pools_.compactions);
    return status;
  }

  TempDir dir_;
  std::chrono::seconds now_{100};
  std::shared_ptr<RocksShared> shared_ = std::make_shared<RocksShared>(RocksSharedOptions{});
  EnginePools pools_{.jobs = std::make_shared<BackgroundPool>(1),
                     .compactions = std::make_shared<BackgroundPool>(1)};
  std::shared_ptr<LazyDatabase> database_ = std::make_shared<LazyDatabase>(
      LazyDatabase::Options{dir_.Sub("rows"), dir_.Sub("staging"), shared_, pools_,
                            std::make_shared<RowsUse>()},
      nullptr, nullptr);
  std::unique_ptr<Engine> engine_ = NewLazyEngine(database_, std::make_shared<LazyDatabases>());
};

TEST_F(LazyDatabaseTest, AnIdleDatabaseClosesWithItsUnflushedRows) {
  WriteAndFlush("flushed", "1");
  ASSERT_TRUE(WriteRow(*engine_, "unflushed", "2"));
  StayIdle(LazyLimits().close_after / 2);
  EXPECT_TRUE(IsWritable());
  StayIdle(LazyLimits().close_after);
  EXPECT_EQ(RowOr(engine_->Get("flushed")) + RowOr(engine_->Get("unflushed")), "12");
  EXPECT_FALSE(IsWritable());
  WriteAndFlush("later", "3");
  EXPECT_TRUE(IsWritable());
}

TEST_F(LazyDatabaseTest, ManyUnflushedRowsPostponeTheClosing) {
  const std::string value(LazyLimits().open_at_bytes, 'v');
  ASSERT_TRUE(WriteRow(*engine_, "k", value));
  ASSERT_TRUE(IsWritable());
  StayIdle(LazyLimits().close_after);
  EXPECT_TRUE(IsWritable());
  StayIdle(kFlushAndCloseDatabaseAfter);
  EXPECT_FALSE(IsWritable());
  EXPECT_EQ(RowOr(engine_->Get("k")), value);
}

TEST_F(LazyDatabaseTest, AViewKeepsTheDatabaseOpen) {
  WriteAndFlush("k", "1");
  auto view = engine_->View();
  StayIdle(LazyLimits().close_after);
  EXPECT_TRUE(IsWritable());
  view.reset();
  StayIdle(LazyLimits().close_after);
  EXPECT_FALSE(IsWritable());
}

TEST_F(LazyDatabaseTest, AViewOfTheClosedDatabaseOutlivesACompaction) {
  shared_->tables().SetLimit(1);  // the view has to open its table again
  WriteAndFlush("k", "old");
  StayIdle(LazyLimits().close_after);
  ASSERT_FALSE(IsWritable());
  auto view = engine_->View();
  WriteAndFlush("k", "new");
  ASSERT_TRUE(CompactAndWait());
  EXPECT_EQ(RowOr(view->Get("k")), "old");
  view.reset();
  EXPECT_EQ(RowOr(engine_->Get("k")), "new");
}

TEST_F(LazyDatabaseTest, AFailedCompactionIsNotForgottenByClosing) {
  WriteAndFlush("k", "1");
  for (const auto& file : std::filesystem::directory_iterator(dir_.Sub("rows"))) {
    if (file.path().extension() != ".sst") continue;
    std::fstream(file.path(), std::ios::in | std::ios::out) << "damage";
  }
  ASSERT_FALSE(CompactAndWait());
  // RocksDB counts a failed compaction as running for a while longer.
  while (database_->layers().writable->database()->NeedsCompaction()) std::this_thread::yield();
  StayIdle(LazyLimits().close_after);
  EXPECT_FALSE(WriteRow(*engine_, "k", "2"));
}

TEST_F(LazyDatabaseTest, NoWriteIsLostWhileTheDatabaseClosesAndOpens) {
  constexpr int kRows = 120;
  std::atomic<int> written{0};
  std::thread reader([&] {
    for (int count = 0; count < kRows; count = written) {
      const std::string key = std::to_string(count - 1);
      EXPECT_TRUE(count == 0 || RowOr(engine_->Get(key)) == key) << key;
      written.wait(count);
    }
  });
  for (int i = 0; i < kRows; ++i) {
    database_->CloseIfIdle(now_);
    database_->CloseIfIdle(now_ += LazyLimits().close_after);
    if (i % 2 == 0) Await(*pools_.compactions);  // otherwise the write races with the closing
    EXPECT_TRUE(WriteRow(*engine_, std::to_string(i), std::to_string(i)));
    ++written;
    written.notify_one();
    EXPECT_TRUE(i % 3 != 0 || FlushAndWait(*engine_));
  }
  reader.join();
  for (int i = 0; i < kRows; ++i) {
    EXPECT_EQ(RowOr(engine_->Get(std::to_string(i))), std::to_string(i));
  }
}

}  // namespace
}  // namespace decree::store
