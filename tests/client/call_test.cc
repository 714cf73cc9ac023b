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

// As programs written against release 0.1.0 do.
TEST(CallTest, ARowBindsToThreeNames) {
  Row row{"k", "v", Version{7}};
  auto& [key, value, version] = row;
  value = "changed";
  const auto [copied_key, copied_value, copied_version] = row;
  EXPECT_EQ(key + copied_key + copied_value, "kkchanged");
  EXPECT_EQ(version, copied_version);
}

}  // namespace
}  // namespace decree::detail
