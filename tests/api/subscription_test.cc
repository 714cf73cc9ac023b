#include "kv/api/subscription.h"

#include <gtest/gtest.h>

#include "kv/api/watch_cursor.h"

namespace decree {
namespace {

TEST(PrefixFilterTest, MatchesNestedPrefixes) {
  const PrefixFilter filter({{"a"}, {"ab"}, {"c/1"}, {"c/3"}}, "");
  for (const char* key : {"a", "ab", "az", "c/1", "c/30"}) EXPECT_TRUE(filter.Matches(key)) << key;
  for (const char* key : {"0", "b", "c/", "c/2", "d"}) EXPECT_FALSE(filter.Matches(key)) << key;
}

TEST(PrefixFilterTest, MatchesNothingOutsideTheAllowedPrefix) {
  const PrefixFilter filter({{""}, {"other/"}, {"t/x"}}, "t/");
  EXPECT_TRUE(filter.Matches("t/y"));
  for (const char* key : {"other/k", "t", "u"}) EXPECT_FALSE(filter.Matches(key)) << key;
}

TEST(WatchCursorTest, OnlyACursorOfAnotherClusterHasExpired) {
  constexpr WallMs kTime = 1'798'597'308'114;
  const std::uint64_t cursor = TaggedCursor(kTime, {7042});
  EXPECT_EQ(cursor, 1'798'597'308'114'042U);
  EXPECT_EQ(TimeOfCursor(cursor, {7042}), kTime);
  EXPECT_EQ(TimeOfCursor(cursor, {7043}), kExpiredCursor);
  EXPECT_EQ(TimeOfCursor(kTime, {7043}), kTime) << "as earlier releases gave it out";
  EXPECT_EQ(TaggedCursor(kExpiredCursor, {7042}), kExpiredCursor);
}

}  // namespace
}  // namespace decree
