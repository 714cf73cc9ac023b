#include "kv/state/earliest_expiry.h"

#include <gtest/gtest.h>

namespace decree::store {
namespace {

class EarliestExpiryTest : public testing::Test {
 protected:
  EarliestExpiryTest() {
    expiry_.SetEstimate(100);
    EXPECT_EQ(expiry_.BeginSearch(), 100U);
  }

  EarliestExpiry expiry_;
};

TEST_F(EarliestExpiryTest, OneSearchReplacesTheEstimate) {
  EXPECT_FALSE(expiry_.BeginSearch());
  expiry_.EndSearch(WallMs{900});
  EXPECT_EQ(expiry_.value(), 900U);
  EXPECT_FALSE(expiry_.BeginSearch());
}

TEST_F(EarliestExpiryTest, ARowThatTheSearchCouldNotSeeCounts) {
  expiry_.OnAdded(500);
  expiry_.EndSearch(kNoExpiry);
  EXPECT_EQ(expiry_.value(), 500U);
}

TEST_F(EarliestExpiryTest, AFailedSearchIsRepeated) {
  expiry_.EndSearch(Errc::kBusy);
  EXPECT_EQ(expiry_.BeginSearch(), 100U);
}

TEST_F(EarliestExpiryTest, ASearchThatAPurgeOvertookIsRepeated) {
  expiry_.SetEstimate(300);
  expiry_.EndSearch(WallMs{200});
  EXPECT_EQ(expiry_.BeginSearch(), 300U);
}

}  // namespace
}  // namespace decree::store
