#include "tests/sim/checkers/sick_node.h"

#include <gtest/gtest.h>

#include "tests/base/scale.h"

namespace decree::sim {
namespace {

// The random seeds draw the other roles and sizes.
class SickNodeTest : public testing::TestWithParam<int> {};

INSTANTIATE_TEST_SUITE_P(Each, SickNodeTest, testing::Range(0, kSicknesses), [](const auto& test) {
  return NameOf(static_cast<Sickness>(test.param));
});

TEST_P(SickNodeTest, DoesNoMoreHarmThanANodeThatIsOff) {
  const auto sickness = static_cast<Sickness>(GetParam());
  const bool small = HarmsFiles(sickness) || test::Scaled(100) < 15;
  EXPECT_EQ(CheckSickNode({.sickness = sickness, .shards = small ? 1U : 8U}), "");
}

// Its answers to reads once kept a client's leader hint on it.
TEST(SickHolderAtASlowLinkTest, ClientsFindTheNewLeader) {
  EXPECT_EQ(CheckSickNode({1101, Sickness::kSlowLink, SickRole::kPlacementLeader, 5, 1, true}), "");
}

}  // namespace
}  // namespace decree::sim
