#include "tests/sim/checkers/damaged_move.h"

#include <gtest/gtest.h>

namespace decree::sim {
namespace {

class DamagedMoveTest : public testing::TestWithParam<rebalance::MoveVerify> {
 protected:
  static std::string Check(MoveDamage damage) { return CheckDamagedMove(42, damage, GetParam()); }
};

TEST_P(DamagedMoveTest, ATableThatIsDamagedOnTheSendersDiskIsNotInstalled) {
  EXPECT_EQ(Check(MoveDamage::kBitOnSendersDisk), "");
}

TEST_P(DamagedMoveTest, AChunkThatIsDamagedInTransitIsFetchedAgain) {
  EXPECT_EQ(Check(MoveDamage::kBitInTransit), "");
}

TEST_P(DamagedMoveTest, ASnapshotThatLacksATableIsNotInstalled) {
  EXPECT_EQ(Check(MoveDamage::kMissingFile), "");
}

TEST_P(DamagedMoveTest, AWronglyAppliedSlotRollsTheMoveBack) {
  EXPECT_EQ(Check(MoveDamage::kWrongSlot), "");
}

TEST_P(DamagedMoveTest, ADivergedSenderRollsTheMoveBack) {
  EXPECT_EQ(Check(MoveDamage::kDivergedSender), "");
}

INSTANTIATE_TEST_SUITE_P(Verify, DamagedMoveTest,
                         testing::Values(rebalance::MoveVerify::kChecksums,
                                         rebalance::MoveVerify::kFull),
                         [](const auto& info) { return std::string(MoveVerifyName(info.param)); });

}  // namespace
}  // namespace decree::sim
