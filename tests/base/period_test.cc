#include "kv/base/period.h"

#include <gtest/gtest.h>

namespace decree {
namespace {

TEST(PeriodTest, EndsAtTheNextMultipleAndNeverNow) {
  EXPECT_EQ(NextPeriod(Instant{} + 130ms, 100ms), Instant{} + 200ms);
  EXPECT_EQ(NextPeriod(Instant{} + 200ms, 100ms), Instant{} + 300ms);
  EXPECT_EQ(NextPeriod(Instant{} - 130ms, 100ms), Instant{} - 100ms);
}

}  // namespace
}  // namespace decree
