#include "kv/base/duration_text.h"

#include <gtest/gtest.h>

namespace decree {
namespace {

TEST(DurationTextTest, KeepsFractions) {
  EXPECT_EQ(ParseMilliseconds("0.25ms"), 0.25);
  EXPECT_EQ(ParseMilliseconds(".5s"), 500.0);
  EXPECT_EQ(ParseMilliseconds("2.m"), 120'000.0);
}

TEST(DurationTextTest, AddsParts) {
  EXPECT_EQ(ParseMilliseconds("1h30m"), 5'400'000.0);
  EXPECT_EQ(ParseMilliseconds("1m0s"), 60'000.0);
  EXPECT_EQ(ParseMilliseconds("1d2h3m4.5s6ms"), 93'784'506.0);
  for (const char* text : {"1h30", "1h-30m", "1h 30m", "1hm", "1h30x", "1h.", "1s1s", "1s1h"}) {
    EXPECT_EQ(ParseMilliseconds(text), std::nullopt) << text;
  }
}

TEST(DurationTextTest, RejectsOtherText) {
  for (const char* text : {"", "s", "1", "-1s", "+1s", "1e3s", "1.2.3s", "1 s", "infs", "nanms"}) {
    EXPECT_EQ(ParseMilliseconds(text), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace decree
