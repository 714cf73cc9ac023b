#include "server/node/upgrade/format_upgrader.h"

#include <gtest/gtest.h>

#include "tests/node/placement/placement_world.h"

namespace decree::node {
namespace {

class FormatUpgraderTest : public ::testing::Test, public PlacementWorld {};

TEST_F(FormatUpgraderTest, ALeaderRaisesAnOldPlacementStateWithoutAskingAnyNode) {
  Join(2);
  ASSERT_LT(state()->format_level(), kOldestLevel);
  calls.clear();
  FormatUpgrader upgrader(*this);
  upgrader.Start(/*founded_now=*/false);
  clock().RunFor(1s);
  EXPECT_EQ(state()->format_level(), kOldestLevel);
  EXPECT_TRUE(calls.empty());
}

}  // namespace
}  // namespace decree::node
