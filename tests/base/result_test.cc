#include "decree/result.h"

#include <gtest/gtest.h>

#include <set>

namespace decree {
namespace {

Result<int> Half(int value) {
  if (value % 2 != 0) return Error(Errc::kInvalidArgument, "3 is odd");
  return value / 2;
}

TEST(ResultTest, HoldsAValueOrAReason) {
  EXPECT_EQ(*Half(4), 2);
  ASSERT_FALSE(Half(3));
  EXPECT_EQ(Half(3).error(), Errc::kInvalidArgument);
  EXPECT_EQ(Half(3).error().ToString(), "invalid_argument: 3 is odd");
  EXPECT_EQ(Error(Errc::kBusy).ToString(), "busy");
}

TEST(ResultTest, ValueOfAFailureThrowsCodeAndDetail) {
  try {
    (void)Half(3).value();
    FAIL() << "did not throw";
  } catch (const boost::system::system_error& error) {
    EXPECT_EQ(error.code(), Errc::kInvalidArgument);
    EXPECT_NE(std::string(error.what()).find("3 is odd"), std::string::npos);
  }
}

TEST(ErrcTest, EveryCodeHasItsOwnName) {
  std::set<std::string_view> names;
  for (int code = 0; code <= static_cast<int>(kMaxErrc); ++code) {
    names.insert(ErrcName(static_cast<Errc>(code)));
  }
  EXPECT_EQ(names.size(), static_cast<std::size_t>(kMaxErrc) + 1);
  EXPECT_EQ(ErrcName(Errc::kNotFound), "not_found");
  EXPECT_EQ(ErrcName(Errc::kOutcomeUnknown), "outcome_unknown");
  EXPECT_EQ(ErrcName(Errc::kUnauthorized), "unauthorized");
  EXPECT_EQ(ErrcName(kMaxErrc), "snapshot_expired");
  EXPECT_EQ(ErrcName(static_cast<Errc>(200)), "unknown_code");
}

TEST(ErrcTest, UnknownOutcomeIsNotRetriedBlindly) {
  EXPECT_TRUE(MaybeApplied(Errc::kOutcomeUnknown));
  EXPECT_FALSE(IsRetryable(Errc::kOutcomeUnknown));
  EXPECT_TRUE(IsRetryable(Errc::kUnavailable));
  EXPECT_FALSE(MaybeApplied(Errc::kUnavailable));
  EXPECT_FALSE(MaybeApplied(Errc::kSessionExpired));
}

TEST(ErrcTest, AnswersTheTwoConditions) {
  for (int value = 0; value <= static_cast<int>(kMaxErrc); ++value) {
    const auto code = static_cast<Errc>(value);
    const boost::system::error_code as_code = code;
    EXPECT_EQ(Error(code) == ErrcCondition::kRetryable, IsRetryable(code)) << value;
    EXPECT_EQ(as_code == ErrcCondition::kRetryable, IsRetryable(code)) << value;
    EXPECT_EQ(Error(code) == ErrcCondition::kMaybeApplied, MaybeApplied(code)) << value;
    EXPECT_EQ(as_code == ErrcCondition::kMaybeApplied, MaybeApplied(code)) << value;
  }
  const boost::system::error_code foreign(1, boost::system::generic_category());
  EXPECT_FALSE(foreign == ErrcCondition::kRetryable);
}

TEST(ErrcTest, BecomesAnErrorCodeOfItsCategory) {
  const boost::system::error_code code = Errc::kLocked;
  EXPECT_STREQ(code.category().name(), "decree");
  EXPECT_EQ(code.message(), "locked");
}

TEST(ErrcTest, ErrorsSpeakToCodeThatKnowsOnlyBoost) {
  const boost::system::error_code code = Error(Errc::kCancelled, "by hand");
  EXPECT_EQ(code, boost::system::errc::operation_canceled);
  EXPECT_EQ(boost::system::error_code(Errc::kDeadlineExceeded), boost::system::errc::timed_out);
  EXPECT_NE(code, boost::system::errc::timed_out);
  std::ostringstream text;
  text << Error(Errc::kNotFound, "no node 7");
  EXPECT_EQ(text.str(), "not_found: no node 7");
  try {
    static_cast<void>(Result<int>(Errc::kBusy).value());
    FAIL() << "there is no value";
  } catch (const boost::system::system_error& thrown) {
    EXPECT_EQ(std::string(thrown.what()).find("busy"), 0u) << thrown.what();
  }
}

}  // namespace
}  // namespace decree
