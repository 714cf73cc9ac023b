#include "server/node/clock/cluster_clock.h"

#include <gtest/gtest.h>

namespace decree::node {
namespace {

constexpr std::int64_t kRight = 1'700'000'000'000;
constexpr std::int64_t kOff = 7'200'000;

// All are distances from the right time.
ClockReading ReadClocks(std::int64_t own, std::vector<std::int64_t> peers, std::size_t nodes) {
  const Instant now{5'000'000'000};
  for (std::int64_t& peer : peers) peer = ClockBase(now, static_cast<WallMs>(kRight + peer));
  return ClusterClock(peers, nodes).Read(now, static_cast<WallMs>(kRight + own));
}

TEST(ClusterClockTest, AMajorityOutvotesOneClockWhereverItIs) {
  for (const std::int64_t wrong : {kOff, -kOff}) {
    for (const ClockReading& reading :
         {ReadClocks(wrong, {0, 0}, 3), ReadClocks(0, {wrong, 0}, 3),
          ReadClocks(wrong, {0, 0, 0}, 4), ReadClocks(wrong, {0, wrong, 0, 0}, 5)}) {
      EXPECT_TRUE(reading.agreed());
      EXPECT_EQ(reading.earliest, kRight);
    }
  }
}

TEST(ClusterClockTest, TwoClocksThatDisagreeGiveAnIntervalUntilTheThirdAnswers) {
  const ClockReading reading = ReadClocks(kOff, {0}, 3);
  EXPECT_EQ(reading.earliest, kRight);
  EXPECT_EQ(reading.latest, kRight + kOff);
  EXPECT_TRUE(reading.from_majority);
  EXPECT_FALSE(reading.final);
  EXPECT_TRUE(ReadClocks(kOff, {0}, 2).final);
  EXPECT_TRUE(ReadClocks(0, {0}, 3).final);
}

TEST(ClusterClockTest, ANodeAloneIsAMajorityOnlyOfOne) {
  EXPECT_TRUE(ReadClocks(kOff, {}, 1).agreed());
  EXPECT_FALSE(ReadClocks(kOff, {}, 3).agreed());
  EXPECT_FALSE(ReadClocks(kOff, {}, 3).final);
}

TEST(ClusterClockTest, TheOwnClockIsPreferredWithinTheSamplingError) {
  EXPECT_EQ(ReadClocks(40, {0, -3}, 3).earliest, kRight + 40);
  EXPECT_EQ(ReadClocks(900, {0, -3}, 3).earliest, kRight);
}

}  // namespace
}  // namespace decree::node
