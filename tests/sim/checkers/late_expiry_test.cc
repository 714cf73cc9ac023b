#include "tests/sim/checkers/late_expiry.h"

#include <gtest/gtest.h>

namespace decree::sim {
namespace {

TEST(LateExpiryTest, NoReadFindsAKeyThatExpiredDuringAnOutage) {
  for (std::uint64_t seed = 0; seed < 6 * kOutages; ++seed) {
    EXPECT_EQ(CheckExpiryAfterOutage(seed, static_cast<Outage>(seed % kOutages)), "") << seed;
  }
}

}  // namespace
}  // namespace decree::sim
