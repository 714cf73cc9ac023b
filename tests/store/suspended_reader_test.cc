// A reader on another thread may be suspended anywhere. The writer must go on, and the reader must
// still get a right answer.
#include <gtest/gtest.h>

#include <atomic>

#include "kv/engine/empty_ranges.h"
#include "kv/engine/pending_rows.h"
#include "kv/engine/rocksdb/database/lazy_engine.h"
#include "tests/store/temp_dir.h"
#include "tests/store/test_disk.h"
#include "tests/support/single_step.h"

namespace decree::store {
namespace {

class SuspendedReaderTest : public testing::Test {
 protected:
  void SetUp() override {
    const auto cache = std::make_shared<RowCache>(1 << 20);
    rows_->UseCache(cache, cache->NewOwner(), false);
    ranges_.Update([](EmptyRanges& ranges) { ranges.Add({"a", "z"}); });
    rows_->Observe([this](std::span<const RowChange> changes) {
      ranges_.Update([&](EmptyRanges& ranges) {
        for (const RowChange& change : changes) ranges.OnWrite(change);
      });
    });
    Work();
  }
  void TearDown() override {
    rows_.reset();
    pools_.jobs->Stop();
  }

  int GetNumber() const {
    return std::stoi(rows_->GetCached("key", ReadMode::kNonBlocking).value().value());
  }
  // All that a worker does with the rows.
  void Work() {
    const int number = written_ + 1;
    const std::string value = std::to_string(number);
    ASSERT_TRUE(rows_->Write({{"key", value}, {"twin", value}}));
    written_ = number;
    for (int i = 0; i < 3; ++i) ASSERT_EQ(GetNumber(), number);
    ASSERT_EQ(RowOr(rows_->View()->Get("twin")), value);
    ASSERT_FALSE(rows_->Stalled());
    ASSERT_GT(rows_->UnflushedBytes(), 0U);
  }
  // In several passes, because each write changes the path that the reader takes.
  void StopAtEachStep(const std::function<void()>& read) {
    constexpr std::uint64_t kStride = 11;
    for (std::uint64_t first = 0; first < kStride; ++first) {
      const test::Steps steps = test::RunInSteps(read, first, kStride, [this] { Work(); });
      ASSERT_GT(steps.stops, 0U);
      ASSERT_EQ(steps.blocked, 0U);
    }
  }

  TempDir dir_;
  EnginePools pools_{.jobs = std::make_shared<BackgroundPool>(1)};
  std::unique_ptr<PendingRows> rows_ = std::make_unique<PendingRows>(
      NewLazyEngine(std::make_shared<LazyDatabase>(
                        LazyDatabase::Options{dir_.Sub("rows"),
                                              dir_.Sub("staging"),
                                              std::make_shared<RocksShared>(RocksSharedOptions{}),
                                              pools_,
                                              std::make_shared<RowsUse>(),
                                              {.open_at_bytes = UINT64_MAX}},
                        nullptr, nullptr),
                    std::make_shared<LazyDatabases>()),
      300);
  SharedEmptyRanges ranges_;
  std::atomic<int> written_{0};
};

TEST_F(SuspendedReaderTest, AGetHoldsUpNoWriteAndCachesNoOldRow) {
  StopAtEachStep([this] {
    const int least = written_;
    EXPECT_GE(GetNumber(), least);
  });
}

TEST_F(SuspendedReaderTest, AScanHoldsUpNoWrite) {
  StopAtEachStep([this] {
    const EmptyRanges ranges = ranges_.CopyAhead("a", false, 2);
    const auto cursor = rows_->UnpinnedView()->NewPrefixCursor({.prefix = "key"});
    cursor->Seek("key");
    EXPECT_TRUE(cursor->Valid());
    EXPECT_EQ(ranges.Skip("key", false), nullptr);
  });
}

}  // namespace
}  // namespace decree::store
