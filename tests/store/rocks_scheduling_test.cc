#include "kv/engine/rocksdb/files/rocks_scheduling.h"

#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <rocksdb/perf_context.h>

#include <filesystem>
#include <future>
#include <vector>

#include "kv/base/random.h"
#include "kv/engine/rocksdb/database/rocks_engine.h"
#include "kv/engine/rocksdb/disk/file_disk_failure.h"
#include "tests/store/system_call_faults.h"
#include "tests/store/temp_dir.h"

namespace decree::store {
namespace {

// Occupies one of RocksDB's threads while it exists.
class HangingRocksJob {
 public:
  HangingRocksJob(rocksdb::Env& env, rocksdb::Env::Priority pool) {
    const std::future<void> started = started_.get_future();
    env.Schedule([](void* self) { static_cast<HangingRocksJob*>(self)->Hang(); }, this, pool);
    started.wait();
  }
  ~HangingRocksJob() {
    release_.set_value();
    ended_future_.wait();
  }
  HangingRocksJob(const HangingRocksJob&) = delete;
  HangingRocksJob& operator=(const HangingRocksJob&) = delete;

 private:
  void Hang() {
    std::promise<void> ended = std::move(ended_);
    started_.set_value();
    released_.wait();
    ended.set_value();
  }

  std::promise<void> started_;
  std::promise<void> release_;
  std::promise<void> ended_;
  std::future<void> released_ = release_.get_future();
  std::future<void> ended_future_ = ended_.get_future();
};

class RocksSchedulingTest : public testing::Test {
 protected:
  std::shared_ptr<RocksDatabase> Open(const RocksSharedOptions& options = {}) {
    shared_ = std::make_shared<RocksShared>(options);
    std::filesystem::create_directories(dir_.Sub("rows"));
    return *OpenRocksDatabase(dir_.Sub("rows"), true, shared_);
  }
  // Flushes a table of 1 MiB while sync_file_range fails with `error`, unless that is 0.
  Status FlushTable(int error) {
    const auto database = Open();
    Put(*database, 1024, 1024);
    const SystemCallFaults faults([&](const SystemCall& call) {
      if (!call.path.ends_with(".sst")) return 0;
      if (call.name == "fdatasync") ++table_syncs_;
      if (call.end > 0) piece_ends_.push_back(call.end);
      // RocksDB probes with an empty range, and expects no other error there.
      return call.name == "sync_file_range" && (call.end > 0 || error == ENOSYS) ? error : 0;
    });
    return database->Flush();
  }
  void Put(RocksDatabase& database, int rows, std::size_t value_bytes) {
    rocksdb::WriteOptions unlogged;
    unlogged.disableWAL = true;
    std::string value(value_bytes, '\0');
    for (int i = 0; i < rows; ++i) {
      for (char& byte : value) byte = static_cast<char>(random_.Next());
      ASSERT_TRUE(database.db().Put(unlogged, std::to_string(i), value).ok());
    }
  }

  TempDir dir_;
  std::vector<std::uint64_t> piece_ends_;
  int table_syncs_ = 0;
  Random random_{1};
  std::shared_ptr<RocksShared> shared_;
};

TEST_F(RocksSchedulingTest, ATableIsWrittenOutPieceByPiece) {
  ASSERT_TRUE(FlushTable(0));
  ASSERT_EQ(piece_ends_.size(), (std::size_t{1} << 20) / kWritePieceBytes);
  for (std::size_t i = 0; i < piece_ends_.size(); ++i) {
    EXPECT_EQ(piece_ends_[i], (i + 1) * kWritePieceBytes);
  }
}

// The kernel would not report the failure again, so the table's final sync proves nothing (P8).
TEST_F(RocksSchedulingTest, AFailedPieceIsAFailedSync) {
  const Status flushed = FlushTable(ENOSPC);
  ASSERT_FALSE(flushed);
  EXPECT_TRUE(shared_->sync_failed() && flushed.error() == Errc::kIo) << flushed.error().ToString();
}

TEST_F(RocksSchedulingTest, ASystemWithoutRangeSyncsStillWritesTables) {
  for (const int error : {EINVAL, EOPNOTSUPP, EPERM}) EXPECT_TRUE(FlushTable(error));
}

// RocksDB treats ZFS like ENOSYS.
TEST_F(RocksSchedulingTest, ASystemWithoutRangeSyncsSyncsATableOnce) {
  EXPECT_TRUE(FlushTable(ENOSYS));
  EXPECT_EQ(table_syncs_, 1);
}

TEST_F(RocksSchedulingTest, HangingJobsOfOneDiskDoNotStopAnother) {
  const RocksShared hanging({});
  rocksdb::Env& env = *hanging.RowOptions().env;
  const HangingRocksJob flush(env, rocksdb::Env::HIGH);
  const HangingRocksJob first_compaction(env, rocksdb::Env::LOW);
  const HangingRocksJob second_compaction(env, rocksdb::Env::LOW);
  const auto database = Open();
  Put(*database, 10, 10);
  EXPECT_TRUE(database->Flush());
  EXPECT_TRUE(database->Compact());
}

TEST_F(RocksSchedulingTest, CompactionsGainPriorityAsTheyFallBehindAndAClosingCancelsThem) {
  RocksSharedOptions options;
  options.background_threads = 1;
  auto database = Open(options);
  const HangingRocksJob compaction(*shared_->RowOptions().env, rocksdb::Env::LOW);
  const auto priority_after = [&](int more_tables) {
    for (int i = 0; i < more_tables; ++i) {
      Put(*database, 10, 10);
      EXPECT_TRUE(database->Flush());
    }
    shared_->counts().LookAt(database->db());  // RocksDB's notification may still be on its way
    return shared_->CompactionPriority();
  };
  EXPECT_EQ(priority_after(4), IoPriority::kNormal);
  EXPECT_EQ(priority_after(3), IoPriority::kHigh);
  EXPECT_EQ(priority_after(3), IoPriority::kUrgent);
  database.reset();
  EXPECT_EQ(shared_->CompactionPriority(), IoPriority::kNormal);
}

TEST_F(RocksSchedulingTest, SmallTablesMakeCompactionsUrgentOnlyNearAStall) {
  RocksSharedOptions options;
  options.background_threads = 1;
  auto database = Open(options);
  const HangingRocksJob compaction(*shared_->RowOptions().env, rocksdb::Env::LOW);
  Put(*database, 1000, 1000);
  for (int tables = 1; tables <= 17; ++tables) {
    Put(*database, 10, 10);
    ASSERT_TRUE(database->Flush());
    shared_->counts().LookAt(database->db());
    EXPECT_EQ(shared_->CompactionPriority() == IoPriority::kUrgent, tables == 17) << tables;
  }
  database.reset();
}

TEST_F(RocksSchedulingTest, AGetReadsOnlyAPartOfAFilterThatTheCacheCannotHold) {
  constexpr int kRows = 200'000;  // a filter of 250 kB
  RocksSharedOptions options;
  options.block_cache_bytes = 64 << 10;
  const auto database = Open(options);
  Put(*database, kRows, 1);
  ASSERT_TRUE(database->Compact());
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableCount);
  for (int i = 0; i < kRows; i += kRows / 10) {
    rocksdb::get_perf_context()->Reset();
    std::string value;
    ASSERT_TRUE(database->db().Get({}, std::to_string(i), &value).ok());
    EXPECT_GT(rocksdb::get_perf_context()->block_read_byte, 0U);
    EXPECT_LT(rocksdb::get_perf_context()->block_read_byte, 64U << 10);
  }
}

}  // namespace
}  // namespace decree::store
