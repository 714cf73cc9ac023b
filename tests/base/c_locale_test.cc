#include "kv/base/c_locale.h"

#include <gtest/gtest.h>

#include <limits>

namespace decree {
namespace {

TEST(CLocaleTest, NumbersAreWrittenAsByPrintf) {
  EXPECT_EQ(FormatDecimal(1234.5678, 2), "1234.57");
  EXPECT_EQ(FormatDecimal(2, 0), "2");
  EXPECT_EQ(FormatDecimal(0.0625, 3, std::chars_format::general), "0.0625");
  EXPECT_EQ(FormatDecimal(std::numeric_limits<double>::lowest(), 6).size(), 317U);
}

TEST(CLocaleTest, OnlyAsciiLettersAreLowered) { EXPECT_EQ(AsciiLower("@AIZ[\xC4"), "@aiz[\xC4"); }

}  // namespace
}  // namespace decree
