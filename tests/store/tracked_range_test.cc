#include "kv/state/tracked_range.h"

#include <gtest/gtest.h>

#include "kv/api/limits.h"

namespace decree::store {
namespace {

TEST(TrackedRangeTest, ChangesWinOverTheReadAndLeaveEarlierSnapshotsAlone) {
  const RowHead first{true, 1}, second{true, 2};
  TrackedRange range({.range = {"r"}});
  range.OnChange("r1", {});
  for (const char* key : {"r3", "s"}) range.OnChange(key, second);
  EXPECT_FALSE(range.Rows());
  range.Finish({{{"r1", first}, {"r2", first}, {"r3", first}}});
  const auto snapshot = range.Rows();
  range.OnChange("r2", {});
  EXPECT_EQ(range.Rows()->heads, (KeyHeads{{"r3", second}}));
  EXPECT_EQ(snapshot->heads, (KeyHeads{{"r2", first}, {"r3", second}}));
  EXPECT_FALSE(range.Serves({.range = {"r", "r2"}}, 0));
  EXPECT_FALSE(range.Serves({.span = {0, 1}, .range = {"r"}}, 0));
}

TEST(TrackedRangeTest, AnImportIntoTheRangeLeavesJustEnoughRowsToFailTheCheck) {
  TrackedRange range({.range = {"r"}});
  for (std::size_t i = 0; i < 3 * kMaxRangeKeys; ++i)
    range.OnChange("r" + std::to_string(i), {true, i, 50});
  ASSERT_TRUE(range.ready());
  range.Finish({});
  EXPECT_EQ(range.Rows()->heads.size(), MaxRangeRows(range.check()));
  EXPECT_TRUE(range.Serves(range.check(), 49));
  EXPECT_FALSE(range.Serves(range.check(), 50));
  EXPECT_FALSE(range.Serves({.range = {"r"}, .digests = {{0, 1000}}}, 49));
}

}  // namespace
}  // namespace decree::store
