#include "server/node/clock/clock_alarms.h"

#include <gtest/gtest.h>

namespace decree::node {
namespace {

TEST(ClockAlarmsTest, NamesEachNodeThatIsASecondOff) {
  const auto alarms =
      FindClockAlarms({{9000, 9000}, {{NodeId{1}, 999}, {NodeId{2}, -7'200'000}, {NodeId{3}, 0}}});
  ASSERT_EQ(alarms.size(), 1U);
  EXPECT_EQ(alarms[0].node, NodeId{2});
  EXPECT_EQ(alarms[0].reason, "the clock of node 2 is 7200 s behind the majority; synchronize it");
}

TEST(ClockAlarmsTest, BlamesNoNodeWithoutAgreement) {
  const auto alarms = FindClockAlarms({{1000, 9000}, {{NodeId{1}, 4000}, {NodeId{2}, -4000}}});
  ASSERT_EQ(alarms.size(), 1U);
  EXPECT_FALSE(alarms[0].node);
  EXPECT_NE(alarms[0].reason.find("differ by 8 s"), std::string::npos);
}

}  // namespace
}  // namespace decree::node
