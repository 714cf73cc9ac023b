#include "client/src/call.h"

#include <gtest/gtest.h>

namespace decree::detail {
namespace {

using std::chrono::milliseconds;

TEST(CallTest, AStaleReadWithABoundIsLinearizable) {
  ReadOptions options;
  options.consistency = Consistency::kStale;
  EXPECT_EQ(MakeGet({"a", options})->consistency, Consistency::kStale);
  EXPECT_EQ(MakeScan({0, {.read = options}})->range->consistency, Consistency::kStale);
  options.max_staleness = milliseconds(500);
  EXPECT_EQ(MakeGet({"a", options})->consistency, Consistency::kLinearizable);
  EXPECT_EQ(MakeScan({0, {.read = options}})->range->consistency, Consistency::kLinearizable);
  EXPECT_EQ(MakeScan(ScanCall{{.read = options}})->consistency, Consistency::kLinearizable);
}

}  // namespace
}  // namespace decree::detail
