#include "tests/sim/checkers/first_writes.h"

#include <gtest/gtest.h>

namespace decree::sim {
namespace {

TEST(FirstWritesTest, TheFirstWriteSurvivesTheLossOfAnyNode) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) EXPECT_EQ(CheckFirstWrites(seed), "") << seed;
}

}  // namespace
}  // namespace decree::sim
