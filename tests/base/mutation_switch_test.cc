#include <gtest/gtest.h>

#include <string>

#include "tests/mutation/switch.h"

namespace decree::mutation {
namespace {

TEST(MutationSwitchTest, ChangesOnlyTheChosenCondition) {
  for (const bool value : {false, true}) {
    EXPECT_EQ((Switch{1, 'n'}.Apply(1, value)), !value);
    EXPECT_TRUE((Switch{1, 't'}.Apply(1, value)));
    EXPECT_FALSE((Switch{1, 'f'}.Apply(1, value)));
    EXPECT_EQ((Switch{1, 'n'}.Apply(2, value)), value);
  }
}

TEST(MutationSwitchTest, RecordsEachValue) {
  std::string coverage(4, '\0');
  EXPECT_TRUE(Switch{.coverage = coverage.data()}.Apply(1, true));
  EXPECT_EQ(coverage, std::string("\0\0\0\1", 4));
}

}  // namespace
}  // namespace decree::mutation
