#include "kv/state/head_index.h"

#include <gtest/gtest.h>

#include <map>

#include "kv/base/random.h"
#include "kv/state/head_reader.h"
#include "kv/state/kv_rows.h"
#include "kv/state/row_heads.h"
#include "tests/store/machine_fixture.h"

namespace decree::store {
namespace {

TEST(HeadIndexTest, AHeadIsRightOrUnknownAndARecentChangeIsNeverUnknown) {
  Random random(3);
  HeadIndex index;
  std::map<std::string, std::pair<RowHead, Slot>> model;
  const auto any_key = [&random] { return std::to_string(random.Below(3'000)); };
  for (Slot slot{10}; slot < Slot{4'000}; slot = slot.Next()) {
    const std::size_t limit = slot.value / 500 % 2 == 0 ? 50'000 : 2'000;  // it grows and shrinks
    index.BeginSlot(slot, Slot{slot.value - 5});
    index.Trim(limit, 2);
    ASSERT_TRUE(index.KnowsChangesAfter(Slot{slot.value - 5}));
    for (int i = 0; i < 5; ++i) {
      const RowHead live{true, random.Next() >> random.Below(64), random.Below(2) << 40, 300};
      const std::string key = any_key();
      model[key] = {random.Chance(0.8) ? live : RowHead{}, slot};
      index.SetChanged(key, model[key].first);
      ASSERT_EQ(index.Find(key), model[key].first);
      const auto other = model.lower_bound(any_key());
      if (other == model.end()) continue;
      const std::optional<RowHead> found = index.Find(other->first);
      ASSERT_TRUE(found ? found == other->second.first
                        : !index.KnowsChangesAfter(other->second.second.Prev()));
    }
    if (slot.value % 500 == 499) {
      ASSERT_LT(index.bytes(), limit + 1'000);
    }
  }
}

TEST(HeadIndexTest, AKeyOfSixteenBytesTakesAboutForty) {
  HeadIndex index;
  for (std::uint64_t i = 0; i < 10'000; ++i) {
    index.SetChanged("key" + std::to_string(1'000'000'000'000 + i), {true, 1'000'000 + i, 0, 256});
  }
  EXPECT_LE(index.bytes(), 40 * 10'000U);
}

TEST(HeadIndexTest, LeadersShareTheBudgetAlsoWhileTheySleep) {
  constexpr std::size_t kBudget = 200'000;
  const auto budget = std::make_shared<HeadBudget>(kBudget);
  RowHeads first;
  first.UseBudget(budget);
  first.SetLeader(true);
  for (Slot slot{1}; slot <= Slot{20'000}; slot = slot.Next()) {
    first.BeginSlot(slot, slot.Prev());
    first.Set(std::to_string(slot.value), {true});
  }
  first.Rest(Slot{20'000});
  EXPECT_NEAR(static_cast<double>(first.bytes()), kBudget, 1'000);
  RowHeads second;
  second.UseBudget(budget);
  second.SetLeader(true);
  first.Trim();
  EXPECT_NEAR(static_cast<double>(first.bytes()), kBudget / 2.0, 1'000);
  first.SetLeader(false);
  first.Rest(Slot{20'000});
  EXPECT_EQ(first.bytes(), 0U);
  EXPECT_EQ(budget->LimitOf(true), kBudget);
}

TEST(HeadReaderTest, ASortedBatchFindsAnyRowThatItReplaces) {
  std::vector<std::string> row_keys;
  for (int i = 100; i < 140; i += 2) row_keys.push_back(DataKey(std::to_string(i)));
  for (int stored = 99; stored < 141; ++stored) {
    MachineOnDisk replica;
    replica.Do(PutCommand(std::to_string(stored), "v"));
    std::map<std::string, bool> exists;
    TryReadHeads(replica.engine(), row_keys,
                 [&](std::size_t i, const RowHead& head) { exists[row_keys[i]] = head.exists; });
    ASSERT_EQ(exists.size(), row_keys.size());
    for (const auto& [key, found] : exists)
      ASSERT_EQ(found, key == DataKey(std::to_string(stored)));
  }
}

}  // namespace
}  // namespace decree::store
