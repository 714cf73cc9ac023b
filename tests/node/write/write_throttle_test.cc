#include "server/node/write/write_throttle.h"

#include <gtest/gtest.h>

namespace decree::node {
namespace {

TEST(WriteThrottleTest, ProposalsKeepToTheLimit) {
  const Instant start = Instant{} + 100s;
  WriteThrottle throttle;
  int bytes = 0;
  for (Instant now = start; now < start + 10s && bytes < 99'999; now = throttle.NextAt(now)) {
    throttle.SetLimit(1'000, now);
    throttle.OnProposed(10, now);
    bytes += 10;
  }
  EXPECT_NEAR(bytes, 10'000, 100);
}

TEST(WriteThrottleTest, ALimitThatIsNotRenewedEnds) {
  const Instant start = Instant{} + 100s;
  const Instant end = start + WriteThrottle::kLifetime;
  WriteThrottle throttle;
  throttle.SetLimit(1'000, start);
  throttle.OnProposed(1'000'000, start);
  EXPECT_EQ(throttle.NextAt(start), end);
  EXPECT_FALSE(throttle.IsBacklogged(1'001, end));
}

TEST(WriteThrottleTest, NoWriteWaitsUntilItsClientResendsIt) {
  const Instant start = Instant{} + 100s;
  WriteThrottle throttle;
  throttle.SetLimit(1'000, start);
  EXPECT_FALSE(throttle.IsBacklogged(400, start));
  EXPECT_TRUE(throttle.IsBacklogged(500, start));
  throttle.OnProposed(1'000, start);
  EXPECT_TRUE(throttle.IsBacklogged(0, start));
  EXPECT_FALSE(throttle.IsBacklogged(0, start + 600ms));
}

}  // namespace
}  // namespace decree::node
