#include "tests/sim/checkers/range_judge.h"

#include <gtest/gtest.h>

namespace decree::sim {
namespace {

class RangeJudgeTest : public ::testing::Test {
 protected:
  RangeJudgeTest() {
    judge_.Put("a", "1", Errc::kOk);
    judge_.Put("b", "2", Errc::kOk);
    judge_.Put("c", "3", Errc::kOutcomeUnknown);
    judge_.Put("d", "4", Errc::kBusy);
  }

  World world_{1};
  RangeJudge judge_{world_};
};

TEST_F(RangeJudgeTest, AnUncertainKeyMayBeThereOrNot) {
  judge_.Scanned({}, {{"a", "1"}, {"b", "2"}});
  judge_.Scanned({.start = "b"}, {{"b", "2"}, {"c", "3"}});
  judge_.Counted({}, {.count = 2});
  judge_.Counted({}, {.count = 3});
  judge_.Deleted({.end = "b"}, {.count = 1});
  judge_.Scanned({}, {{"b", "2"}});
  EXPECT_TRUE(world_.failures().empty());
}

TEST_F(RangeJudgeTest, NoticesWrongRowsAndCounts) {
  judge_.Scanned({}, {{"a", "1"}});
  judge_.Scanned({}, {{"a", "1"}, {"b", "1"}});
  judge_.Scanned({}, {{"a", "1"}, {"b", "2"}, {"d", "4"}});
  judge_.Counted({}, {.count = 1});
  judge_.Deleted({}, {.count = 4});
  judge_.Scanned({}, {{"a", "1"}});
  EXPECT_EQ(world_.failures().size(), 6U);
}

TEST_F(RangeJudgeTest, NoticesInvalidPages) {
  const ScanResult page{{{"a", "1"}, {"b", "2"}}, false};
  EXPECT_TRUE(judge_.IsValidPage({}, page));
  EXPECT_FALSE(judge_.IsValidPage({.reverse = true}, page));
  EXPECT_FALSE(judge_.IsValidPage({.after = "a"}, page));
  EXPECT_FALSE(judge_.IsValidPage({.end = "b"}, page));
  EXPECT_FALSE(judge_.IsValidPage({.limit = 1}, page));
  EXPECT_FALSE(judge_.IsValidPage({.max_bytes = 1}, page));
  EXPECT_FALSE(judge_.IsValidPage({}, {}));
}

}  // namespace
}  // namespace decree::sim
