#include "kv/engine/row_buffer.h"

#include <gtest/gtest.h>

#include "tests/store/test_disk.h"
#include "tests/support/mem_disk.h"

namespace decree::store {
namespace {

constexpr std::uint64_t kLimit = 1000;

class RowBufferTest : public testing::Test {
 protected:
  // What the engine has: asking it for a view would ask nobody to hand anything on.
  std::string Below() const { return Dump(*engine_->View()); }

  MemDisk disk_{MemDiskOptions{}};
  std::unique_ptr<Engine> opened_ = disk_.OpenRows(Key(0, 1)).value();
  Engine* const engine_ = opened_.get();
  RowBuffer rows_{std::move(opened_), kLimit};
};

TEST_F(RowBufferTest, WhatIsWrittenIsSeenBeforeTheEngineHasIt) {
  ASSERT_TRUE(rows_.Write({{"a", "1"}, {"b", "2"}}));
  ASSERT_TRUE(rows_.Write({{"b", std::nullopt}}));
  EXPECT_EQ(RowOr(rows_.Get("a")), "1");
  EXPECT_EQ(RowOr(rows_.Get("b")), "-");
  EXPECT_EQ(Below(), "");
  EXPECT_GT(rows_.UnflushedBytes(), 0u);
}

TEST_F(RowBufferTest, APrefixViewHasTheBufferedRowsWithoutHandingThemOn) {
  ASSERT_TRUE(engine_->Write({{"a1", "old"}, {"a2", "old"}, {"a4", "old"}}));
  ASSERT_TRUE(rows_.Write({{"a1", "new"}, {"a2", std::nullopt}, {"a3", "new"}}));
  EXPECT_EQ(Dump(*rows_.PrefixView("a")), "a1=new a3=new a4=old");
  EXPECT_EQ(Below(), "a1=old a2=old a4=old");
}

TEST_F(RowBufferTest, NoMoreThanItsLimitWaits) {
  ASSERT_TRUE(rows_.Write({{"a", std::string(600, 'x')}}));
  ASSERT_TRUE(rows_.Write({{"b", "1"}}));
  EXPECT_EQ(Below(), "");
  ASSERT_TRUE(rows_.Write({{"c", std::string(600, 'x')}}));
  EXPECT_EQ(Below(), "a=" + std::string(600, 'x') + " b=1");
}

TEST_F(RowBufferTest, WhatWasReplacedOrHasGoneTakesNoRoom) {
  for (int i = 0; i < 100; ++i) {
    ASSERT_TRUE(rows_.Write({{"a", "1"}, {std::to_string(i), "result", true}}));
    ASSERT_TRUE(rows_.Write({{std::to_string(i), std::nullopt}}));
  }
  EXPECT_EQ(Below(), "");
  EXPECT_EQ(Dump(*rows_.View()), "a=1");
}

TEST_F(RowBufferTest, AViewASnapshotAndAFlushHaveEverything) {
  ASSERT_TRUE(rows_.Write({{"a", "1"}}));
  EXPECT_EQ(Dump(*rows_.View()), "a=1");
  ASSERT_TRUE(rows_.Write({{"b", "2"}}));
  EXPECT_TRUE(CheckpointAndWait(rows_));
  EXPECT_EQ(Below(), "a=1 b=2");
  ASSERT_TRUE(rows_.Write({{"c", "3"}}));
  EXPECT_TRUE(FlushAndWait(rows_));
  EXPECT_EQ(Below(), "a=1 b=2 c=3");
}

// The engine would keep a tombstone otherwise: a row that was there stands for "it was told".
TEST_F(RowBufferTest, AFreshRowThatGoesLeavesNoTrace) {
  ASSERT_TRUE(engine_->Write({{"old", "1"}, {"new", "below"}}));
  ASSERT_TRUE(rows_.Write({{"new", "2", true}, {"old", "2"}}));
  ASSERT_TRUE(rows_.Write({{"new", std::nullopt}, {"old", std::nullopt}}));
  EXPECT_EQ(Dump(*rows_.View()), "new=below") << "nothing was to be under a fresh row's key";
}

TEST_F(RowBufferTest, ARowDeletedAndWrittenAgainIsDeletedBelow) {
  ASSERT_TRUE(engine_->Write({{"a", "1"}}));
  ASSERT_TRUE(rows_.Write({{"a", std::nullopt}}));
  ASSERT_TRUE(rows_.Write({{"a", "2", true}}));  // there is none, as its writer sees it
  ASSERT_TRUE(rows_.Write({{"a", std::nullopt}}));
  EXPECT_EQ(Dump(*rows_.View()), "");
}

TEST_F(RowBufferTest, WhatTheEngineRefusesIsKeptAndTold) {
  ASSERT_TRUE(rows_.Write({{"a", std::string(600, 'x')}}));
  disk_.SetFull(true);
  EXPECT_EQ(rows_.Write({{"b", std::string(600, 'x')}}).error(), Errc::kNoSpace);
  EXPECT_EQ(rows_.View()->Get("a").error(), Errc::kNoSpace);
  EXPECT_EQ(rows_.View()->NewCursor()->status().error(), Errc::kNoSpace);
  EXPECT_EQ(FlushAndWait(rows_).error(), Errc::kNoSpace);
  EXPECT_EQ(CheckpointAndWait(rows_).error(), Errc::kNoSpace);
  disk_.SetFull(false);
  EXPECT_EQ(RowOr(rows_.Get("b")), "-");
  EXPECT_EQ(Dump(*rows_.View()), "a=" + std::string(600, 'x'));
}

}  // namespace
}  // namespace decree::store
