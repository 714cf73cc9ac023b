#include "rebalance/scheduler/move_spacing.h"

#include <gtest/gtest.h>

namespace decree::rebalance {
namespace {

class MoveSpacingTest : public ::testing::Test {
 protected:
  // In intervals.
  std::int64_t Delay(std::uint32_t source, std::uint32_t target, Duration max_wait = 1h) {
    return (spacing_.Reserve(now_, NodeId{source}, NodeId{target}, max_wait) - now_) /
           MoveSpacing::kInterval;
  }

  Instant now_ = Instant{} + 1s;
  MoveSpacing spacing_;
};

TEST_F(MoveSpacingTest, SpacesOnlyMovesThatShareANode) {
  EXPECT_EQ(Delay(1, 2), 0);
  EXPECT_EQ(Delay(3, 4), 0);
  EXPECT_EQ(Delay(1, 5), 1);
  EXPECT_EQ(Delay(6, 5), 2);
  EXPECT_EQ(Delay(7, 0), 0);
  EXPECT_EQ(Delay(8, 0), 0);
  now_ = now_ + 3 * MoveSpacing::kInterval;
  EXPECT_EQ(Delay(6, 5), 0);
}

TEST_F(MoveSpacingTest, NoMoveWaitsLongerThanAllowed) {
  const Duration max_wait = 2 * MoveSpacing::kInterval;
  for (const std::int64_t delay : {0, 1, 2, 2, 2}) EXPECT_EQ(Delay(1, 2, max_wait), delay);
}

}  // namespace
}  // namespace decree::rebalance
