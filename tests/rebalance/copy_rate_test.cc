#include "rebalance/move/copy_rate.h"

#include <gtest/gtest.h>

namespace decree::rebalance {
namespace {

Instant AtTenths(int tenths) { return Instant{} + std::chrono::milliseconds(100 * tenths); }

TEST(CopyRateTest, IsSteadyWhenTheBytesComeInBursts) {
  constexpr int kTenthsPerBurst = 40;
  CopyRate rate;
  for (int tenths = 0; tenths < 600; ++tenths) {
    const auto bursts = 1 + static_cast<std::uint64_t>(tenths / kTenthsPerBurst);
    rate.Observe(4000 * bursts, AtTenths(tenths));
    if (bursts < 4) continue;
    EXPECT_NEAR(rate.bytes_per_s(), 1000, 350) << tenths;
  }
}

TEST(CopyRateTest, DoesNotCountTheWaitBeforeACopyOrAnEarlierAttempt) {
  CopyRate rate;
  rate.Observe(0, AtTenths(0));
  rate.Observe(500, AtTenths(600));
  EXPECT_EQ(rate.bytes_per_s(), 0);
  rate.Observe(1500, AtTenths(610));
  EXPECT_DOUBLE_EQ(rate.bytes_per_s(), 1000);
  rate.Observe(100, AtTenths(620));
  rate.Observe(300, AtTenths(630));
  EXPECT_DOUBLE_EQ(rate.bytes_per_s(), 200);
}

TEST(CopyRateTest, PredictsNothingFromTheFirstFewBytes) {
  CopyRate rate;
  rate.Observe(10, AtTenths(0));
  rate.Observe(20, AtTenths(10));
  EXPECT_EQ(rate.SecondsFor(1'000'000), std::nullopt);
  rate.Observe(200'000, AtTenths(20));
  EXPECT_NEAR(rate.SecondsFor(800'000).value_or(0), 8, 0.5);
}

}  // namespace
}  // namespace decree::rebalance
