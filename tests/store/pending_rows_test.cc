#include "kv/engine/pending_rows.h"

#include <gtest/gtest.h>

#include <deque>

#include "kv/engine/row_writer.h"
#include "tests/store/test_disk.h"
#include "tests/support/mem_disk.h"

namespace decree::store {
namespace {

class PendingRowsTest : public testing::Test {
 protected:
  static constexpr std::uint64_t kLimit = 1000;

  std::string Below() const { return Dump(*engine_->View()); }
  void RunHeldJob() {
    const Task job = std::move(held_.front());
    held_.pop_front();
    job();
  }
  static std::string Visited(const RowWriter& writer, std::string_view prefix, int limit = 100) {
    std::string seen;
    EXPECT_TRUE(writer.Visit(prefix, [&](std::string_view key, std::string_view value) {
      seen += std::string(key) + "=" + std::string(value) + " ";
      return --limit > 0;
    }));
    return seen;
  }

  const std::string large_ = std::string(kLimit, 'x');
  bool holds_jobs_ = false;
  std::deque<Task> held_;
  MemDisk disk_{MemDiskOptions{
      .background = [this](Task job) { holds_jobs_ ? held_.push_back(std::move(job)) : job(); }}};
  std::unique_ptr<Engine> opened_ = disk_.OpenRows(Key(0, 1)).value();
  Engine* const engine_ = opened_.get();
  PendingRows rows_{std::move(opened_), kLimit};
};

TEST_F(PendingRowsTest, WhatIsWrittenIsSeenBeforeTheEngineHasIt) {
  ASSERT_TRUE(engine_->Write({{"a", "old"}, {"b", "old"}, {"d", "old"}}));
  ASSERT_TRUE(rows_.Write({{"a", "new"}, {"b", std::nullopt}, {"c", "new"}}));
  EXPECT_EQ(RowOr(rows_.Get("a")) + RowOr(rows_.Get("b")), "new-");
  EXPECT_EQ(Dump(*rows_.View()), "a=new c=new d=old");
  EXPECT_EQ(Below(), "a=old b=old d=old");
  EXPECT_GT(rows_.UnflushedBytes(), 0U);
}

TEST_F(PendingRowsTest, AFullTableStaysReadableUntilTheDiskHasWrittenIt) {
  holds_jobs_ = true;
  ASSERT_TRUE(rows_.Write({{"a", large_}, {"b", "1"}}));
  ASSERT_TRUE(rows_.Write({{"b", "2"}, {"c", large_}}));
  ASSERT_TRUE(rows_.Write({{"c", "3"}}));
  EXPECT_EQ(Below(), "");
  EXPECT_EQ(RowOr(rows_.Get("a")), large_);
  EXPECT_EQ(Dump(*rows_.View()), "a=" + large_ + " b=2 c=3");
  ASSERT_EQ(held_.size(), 1U);
  RunHeldJob();
  EXPECT_EQ(Below(), "a=" + large_ + " b=1");
}

TEST_F(PendingRowsTest, ATableOfBulkWorkGrowsUntilTheNextFlush) {
  ASSERT_TRUE(rows_.Write({{"a", large_}}));
  rows_.SetBulk(true);
  ASSERT_TRUE(rows_.Write({{"b", large_}}));
  ASSERT_TRUE(rows_.Write({{"c", large_}}));
  EXPECT_EQ(Below(), "");
  ASSERT_TRUE(FlushAndWait(rows_));
  ASSERT_TRUE(rows_.Write({{"d", large_}}));
  ASSERT_TRUE(rows_.Write({{"e", "1"}}));
  EXPECT_EQ(RowOr(engine_->Get("d")), large_);
}

TEST_F(PendingRowsTest, ATableWithABlobDoesNotGrowForLaterBulkWork) {
  ASSERT_TRUE(rows_.Write({{"a", large_}}));
  rows_.SetBulk(false);
  rows_.SetBulk(true);
  ASSERT_TRUE(rows_.Write({{"b", "1"}}));
  EXPECT_EQ(Below(), "a=" + large_);
}

TEST_F(PendingRowsTest, AFlushWaitsForEveryEarlierTable) {
  holds_jobs_ = true;
  ASSERT_TRUE(rows_.Write({{"a", large_}}));
  ASSERT_TRUE(rows_.Write({{"a", "2"}}));
  std::string flushed = "not yet";
  rows_.Flush([&](const Status& status) { flushed = status ? Below() : "failed"; });
  while (!held_.empty()) RunHeldJob();
  EXPECT_EQ(flushed, "a=2");
  EXPECT_EQ(rows_.UnflushedBytes(), 0U);
}

TEST_F(PendingRowsTest, AHeldViewSeesNoLaterRowBeforeOrAfterItMovesToTheEngine) {
  holds_jobs_ = true;
  ASSERT_TRUE(rows_.Write({{"a", "1"}, {"b", "1"}}));
  const auto first = rows_.NewHeldView();
  ASSERT_TRUE(rows_.Write({{"a", std::nullopt}, {"c", "2"}}));
  const auto second = rows_.NewHeldView();
  ASSERT_TRUE(rows_.Write({{"b", "3"}}));
  rows_.Flush([](const Status& status) { EXPECT_TRUE(status); });
  const auto cursor = first->NewCursor();
  for (bool more = true; more; more = !held_.empty()) {
    EXPECT_EQ(Dump(*first) + ", " + Dump(*second), "a=1 b=1, b=1 c=2");
    RunHeldJob();
  }
  EXPECT_EQ(Dump(*first) + ", " + Dump(*second), "a=1 b=1, b=1 c=2");
  cursor->Seek("");
  ASSERT_TRUE(cursor->Valid());
  EXPECT_EQ(cursor->key(), "a");
  EXPECT_EQ(rows_.held_views().size(), 2U);
}

TEST_F(PendingRowsTest, ARetiredReplicaFlushesItsRowsAndCountsWhatIsLeft) {
  holds_jobs_ = true;
  const auto view = rows_.NewHeldView();
  ASSERT_TRUE(rows_.Write({{"a", large_}}));
  EXPECT_EQ(rows_.RetiredBytes(), 0U);
  rows_.Retire();
  const std::uint64_t before = rows_.RetiredBytes();
  while (!held_.empty()) RunHeldJob();
  EXPECT_GT(rows_.RetiredBytes(), 0U);
  EXPECT_GE(before, rows_.RetiredBytes() + kLimit);
  EXPECT_EQ(Dump(*view), "");
}

TEST_F(PendingRowsTest, AViewOutlastsItsTables) {
  ASSERT_TRUE(rows_.Write({{"a", "1"}}));
  const auto view = rows_.View();
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(rows_.Write({{"a", large_}, {"b", "2"}}));
  EXPECT_TRUE(CheckpointAndWait(rows_));
  EXPECT_EQ(Dump(*view), "a=1");
}

TEST_F(PendingRowsTest, WhatWasReplacedOrHasGoneTakesNoRoom) {
  for (int i = 0; i < 100; ++i) {
    ASSERT_TRUE(rows_.Write({{"a", "1"}, {std::to_string(i), "result", true}}));
    ASSERT_TRUE(rows_.Write({{std::to_string(i), std::nullopt}}));
  }
  EXPECT_EQ(Below(), "");
  EXPECT_EQ(Dump(*rows_.View()), "a=1");
  EXPECT_LT(rows_.UnflushedBytes(), 2 * kLimit);
}

// The engine would keep a tombstone otherwise: a row that was there stands for "it was told".
TEST_F(PendingRowsTest, AFreshRowThatGoesLeavesNoTrace) {
  ASSERT_TRUE(engine_->Write({{"old", "1"}, {"new", "below"}}));
  ASSERT_TRUE(rows_.Write({{"new", "2", true}, {"old", "2"}}));
  ASSERT_TRUE(rows_.Write({{"new", std::nullopt}, {"old", std::nullopt}}));
  ASSERT_TRUE(FlushAndWait(rows_));
  EXPECT_EQ(Below(), "new=below") << "nothing was to be under a fresh row's key";
}

TEST_F(PendingRowsTest, ARowDeletedAndWrittenAgainIsDeletedBelow) {
  ASSERT_TRUE(engine_->Write({{"a", "1"}}));
  ASSERT_TRUE(rows_.Write({{"a", std::nullopt}}));
  ASSERT_TRUE(rows_.Write({{"a", "2", true}}));  // there is none, as its writer sees it
  ASSERT_TRUE(rows_.Write({{"a", std::nullopt}}));
  ASSERT_TRUE(FlushAndWait(rows_));
  EXPECT_EQ(Below(), "");
}

TEST_F(PendingRowsTest, WhatTheEngineRefusesIsKeptAndTold) {
  ASSERT_TRUE(rows_.Write({{"a", large_}}));
  disk_.SetFull(true);
  EXPECT_EQ(rows_.Write({{"b", "1"}}).error(), Errc::kNoSpace);
  EXPECT_EQ(FlushAndWait(rows_).error(), Errc::kNoSpace);
  EXPECT_EQ(CheckpointAndWait(rows_).error(), Errc::kNoSpace);
  EXPECT_EQ(Dump(*rows_.View()), "a=" + large_);
  disk_.SetFull(false);
  EXPECT_TRUE(FlushAndWait(rows_));
  EXPECT_EQ(Below(), "a=" + large_);
}

TEST_F(PendingRowsTest, OnlyItsWriterSeesABatchBeforeTheCommit) {
  ASSERT_TRUE(engine_->Write({{"a/1", "s1"}, {"a/3", "s3"}, {"a/5", "s5"}, {"b", "sb"}}));
  {
    RowWriter writer(rows_);
    writer.Put("a/0", "first");
    writer.Put("a/0", "n0");
    writer.Put("a/3", "n3");
    writer.Delete("a/5");
    writer.Put("a/9", "n9");
    EXPECT_EQ(RowOr(writer.Get("a/0")) + RowOr(writer.Get("a/1")) + RowOr(writer.Get("a/5")),
              "n0s1-");
    EXPECT_EQ(Visited(writer, "a/"), "a/0=n0 a/1=s1 a/3=n3 a/9=n9 ");
    EXPECT_EQ(Visited(writer, "a/", 2), "a/0=n0 a/1=s1 ");
    EXPECT_EQ(Visited(writer, "z"), "");
    EXPECT_EQ(RowOr(rows_.Get("a/3")), "s3");
  }
  ASSERT_TRUE(rows_.Write({{"c", "later"}}));
  EXPECT_EQ(Dump(*rows_.View()), "a/1=s1 a/3=s3 a/5=s5 b=sb c=later");
}

// A visitor that stops at a changed row must not hide that stored ones before it were unreadable:
// replicas would decide differently.
TEST_F(PendingRowsTest, RowsThatCannotBeReadAreNotAbsent) {
  ASSERT_TRUE(engine_->Write({{"a", "1"}, {"b", "2"}}));
  Random random(1);
  ASSERT_TRUE(disk_.DamageRows(random));
  RowWriter writer(rows_);
  writer.Put("z", "new");
  std::string seen;
  const Status visited = writer.Visit("", [&](std::string_view key, std::string_view) {
    seen += key;
    return key != "z";
  });
  EXPECT_EQ(visited.error(), Errc::kCorruption);
  EXPECT_EQ(seen.find('z'), std::string::npos);
}

}  // namespace
}  // namespace decree::store
