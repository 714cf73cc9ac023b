#include "tests/sim/checkers/watch_resume.h"

#include <gtest/gtest.h>

namespace decree::sim {
namespace {

TEST(WatchResumeTest, ACaughtUpWatchRepeatsAtMostASecond) {
  for (std::uint64_t seed = 0; seed < 2 * kBeforeResumeKinds; ++seed) {
    const auto before = static_cast<BeforeResume>(seed % kBeforeResumeKinds);
    EXPECT_EQ(CheckCaughtUpResume(seed, before), "") << seed;
  }
}

}  // namespace
}  // namespace decree::sim
