#include "tests/sim/checkers/batch_judge.h"

#include <gtest/gtest.h>

namespace decree::sim {
namespace {

class BatchJudgeTest : public testing::Test {
 protected:
  std::size_t Failures(std::vector<ScanRow> rows, bool complete = true) {
    Operation scan;
    scan.kind = OperationKind::kScan;
    scan.scan.prefix = BatchJudge::TagOf(3);
    OperationResult page;
    page.scan = {std::move(rows), complete};
    judge_.Answered(scan, page);
    return world_.failures().size();
  }
  World world_{1};
  BatchJudge judge_{world_};
};

TEST_F(BatchJudgeTest, EqualOrBothAbsentIsWhatABatchLeaves) {
  EXPECT_EQ(Failures({}), 0u);
  EXPECT_EQ(Failures({{"{pair3}a", "x", 7}, {"{pair3}b", "x", 8}}), 0u);
  EXPECT_EQ(judge_.judged(), 2u);
}

TEST_F(BatchJudgeTest, OneWithoutTheOtherIsTorn) {
  EXPECT_EQ(Failures({{"{pair3}a", "x", 7}}), 1u);
  EXPECT_EQ(Failures({{"{pair3}b", "x", 7}}), 2u);
  EXPECT_EQ(Failures({{"{pair3}a", "x", 7}, {"{pair3}b", "y", 6}}), 3u);
}

TEST_F(BatchJudgeTest, WhatIsNotAWholePageSaysNothing) {
  EXPECT_EQ(Failures({{"{pair3}a", "x", 7}}, false), 0u);
  EXPECT_EQ(judge_.judged(), 0u);
}

}  // namespace
}  // namespace decree::sim
