#include "kv/api/hello.h"

#include <gtest/gtest.h>

namespace decree {
namespace {

TEST(HelloTest, AConnectionSpeaksTheLowerOfTheNewestProtocols) {
  const Hello old{.newest = 4, .oldest = 3}, young{.newest = 5, .oldest = 4};
  EXPECT_EQ(CommonProtocol(old, young).value(), 4u);
  EXPECT_EQ(CommonProtocol(young, old).value(), 4u);
  EXPECT_EQ(CommonProtocol(young, young).value(), 5u);
}

TEST(HelloTest, WithoutACommonOneBothRangesAreNamedAndWhoIsTooOld) {
  const Hello old{.newest = 3, .oldest = 3}, young{.newest = 5, .oldest = 4};
  const auto here = CommonProtocol(old, young);
  ASSERT_FALSE(here);
  EXPECT_EQ(here.error(), Errc::kImpossible);
  EXPECT_EQ(
      here.error().detail(),
      "the peer supports protocols 4 to 5, this build supports protocol 3; upgrade this build");
  EXPECT_EQ(CommonProtocol(young, old).error().detail(),
            "the peer supports protocol 3, this build supports protocols 4 to 5; upgrade the peer");
}

TEST(HelloTest, ARangeThatMakesNoSenseIsNotSpoken) {
  EXPECT_FALSE(CommonProtocol({}, {.newest = 0, .oldest = 0}));
  EXPECT_FALSE(CommonProtocol({}, {.newest = 1, .oldest = 9}));
}

}  // namespace
}  // namespace decree
