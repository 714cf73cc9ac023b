#include "kv/engine/empty_ranges.h"

#include <gtest/gtest.h>

#include <string>

#include "kv/base/random.h"
#include "tests/support/mem_disk.h"

namespace decree::store {
namespace {

std::string SeekTarget(const EmptyRanges& ranges, const std::string& key, bool reverse = false) {
  const std::string* beyond = ranges.Skip(key, reverse);
  return beyond == nullptr ? key : *beyond;
}

TEST(EmptyRangesTest, RangesThatTouchBecomeOne) {
  EmptyRanges ranges;
  ranges.Add({"b", "d"});
  ranges.Add({"f", "h"});
  EXPECT_EQ(SeekTarget(ranges, "b"), "d");
  ranges.Add({"d", "f"});
  EXPECT_EQ(SeekTarget(ranges, "a"), "a");
  EXPECT_EQ(SeekTarget(ranges, "b"), "h");
  EXPECT_EQ(SeekTarget(ranges, "h", true), "b");
  EXPECT_EQ(SeekTarget(ranges, "i", true), "i");
}

TEST(EmptyRangesTest, APutDividesARangeUntilTheKeyIsDeleted) {
  EmptyRanges ranges;
  ranges.Add({"a", "z"});
  ranges.OnWrite({"m", "value"});
  EXPECT_EQ(SeekTarget(ranges, "a"), "m");
  EXPECT_EQ(SeekTarget(ranges, "z", true), std::string("m") + '\0');
  ranges.OnWrite({"m", std::nullopt});
  EXPECT_EQ(SeekTarget(ranges, "a"), "z");
}

TEST(EmptyRangesTest, ALongQueueKeepsItsHeadWithinTheMemoryLimit) {
  EmptyRanges ranges;
  ranges.Add({"0", "9"});
  for (int i = 10'000; i < 20'000; ++i) ranges.OnWrite({std::to_string(i), "value"});
  EXPECT_EQ(SeekTarget(ranges, "0"), "10000");
  for (int i = 10'000; i < 20'000; ++i) {
    ranges.Add({"a" + std::to_string(i), "a" + std::to_string(i) + "z"});
    ASSERT_LE(ranges.bytes(), EmptyRanges::kMaxBytes);
  }
}

TEST(EmptyRangesTest, ASkippingViewShowsTheSameRowsAfterRandomWrites) {
  MemDisk disk({});
  const auto engine = disk.OpenRows({ShardId{0}, ReplicaId{1}}).value();
  Random random(1);
  const auto any_key = [&random] {
    return "q" + std::to_string(random.Below(12)) + std::string(random.Below(3), '\0');
  };
  const auto keys = [](const RowView& view, const std::string& from, bool reverse) {
    std::vector<std::string> found;
    const auto cursor = view.NewPrefixCursor({.prefix = "q", .reverse = reverse});
    for (cursor->Seek(from); cursor->Valid(); cursor->Next()) found.emplace_back(cursor->key());
    return found;
  };
  EmptyRanges ranges;
  for (int step = 0; step < 3'000; ++step) {
    RowWrite write{any_key(), std::nullopt};
    if (random.Chance(0.3)) write.value = "value";
    ranges.OnWrite(write.view());
    ASSERT_TRUE(engine->Write({write}));
    const auto view = engine->View();
    const std::string from = any_key();
    const bool reverse = random.Chance(0.5);
    ASSERT_EQ(keys(SkippingView(*view, ranges), from, reverse), keys(*view, from, reverse));
    if (step % 20 == 0) ranges = {};
    ranges.Add(
        MeasureRun(*view, {"q", reverse ? KeyRange{"q", from} : KeyRange{from, "r"}, reverse}));
  }
}

}  // namespace
}  // namespace decree::store
