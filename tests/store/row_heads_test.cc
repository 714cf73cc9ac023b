// The heads of rows that were written lately are told right, and are few.
#include "kv/state/row_heads.h"

#include <gtest/gtest.h>

#include "tests/store/machine_fixture.h"

namespace decree::store {
namespace {

TEST(RowHeadsTest, TheLastThatWasToldCounts) {
  RowHeads heads;
  heads.SetLeader(true);
  EXPECT_EQ(heads.Find("k"), std::nullopt);
  heads.Set("k", {true, 7, 0, 3});
  EXPECT_EQ(heads.Find("k")->version, 7u);
  for (int i = 0; i < 1000; ++i) heads.Set("other" + std::to_string(i), {true, 8, 0, 3});
  heads.BeginSlot(Slot{2}, Slot{1});
  ASSERT_NE(heads.Find("k"), std::nullopt);
  heads.Set("k", {});
  EXPECT_FALSE(heads.Find("k")->exists);
}

TEST(RowHeadsTest, TheyAreBounded) {
  RowHeads heads;
  heads.UseBudget(std::make_shared<HeadBudget>(100'000));
  heads.SetLeader(true);
  constexpr int kMany = 10'000;
  for (std::uint64_t i = 0; i < kMany; ++i) {
    heads.BeginSlot(Slot{i + 1}, Slot{i});
    heads.Set(std::string(200, 'k') + std::to_string(i), {true});
  }
  EXPECT_FALSE(heads.KnowsChangesAfter(Slot{kMany - 700}));
  EXPECT_TRUE(heads.KnowsChangesAfter(Slot{kMany - 1}));
  int known = 0;
  for (int i = 0; i < kMany; ++i) {
    known += heads.Find(std::string(200, 'k') + std::to_string(i)).has_value();
  }
  EXPECT_GT(known, 300);
  EXPECT_LT(known, 700);
}

TEST(RowHeadsTest, APrefetchedHeadIsKeptUntilItsSlotIsApplied) {
  RowHeads heads;
  ASSERT_TRUE(heads.BeginPrefetch("k", Slot{5}));
  EXPECT_FALSE(heads.BeginPrefetch("k", Slot{6})) << "it is being read";
  EXPECT_EQ(heads.Find("k"), std::nullopt);
  heads.FinishPrefetch("k", Slot{5}, {true, 7});
  for (int i = 0; i < 10'000; ++i) heads.Set(std::to_string(i), {});
  heads.ReleasePrefetched(Slot{4});
  ASSERT_NE(heads.Find("k"), std::nullopt);
  EXPECT_EQ(heads.Find("k")->version, 7u);
  heads.ReleasePrefetched(Slot{5});
  EXPECT_EQ(heads.Find("k"), std::nullopt);
}

TEST(RowHeadsTest, AReadThatBeganBeforeAChangeIsDropped) {
  RowHeads heads;
  ASSERT_TRUE(heads.BeginPrefetch("k", Slot{5}));
  heads.Set("k", {true, 8});
  heads.FinishPrefetch("k", Slot{5}, {true, 7});
  EXPECT_EQ(heads.Find("k")->version, 8u);
  heads.UseBudget(std::make_shared<HeadBudget>(0));
  heads.BeginSlot(Slot{6}, Slot{5});
  ASSERT_TRUE(heads.BeginPrefetch("k", Slot{9}));
  heads.FinishPrefetch("k", Slot{5}, {true, 7});
  EXPECT_EQ(heads.Find("k"), std::nullopt)
      << "the read of slot 5 is not the one that slot 9 waits for";
}

}  // namespace
}  // namespace decree::store
