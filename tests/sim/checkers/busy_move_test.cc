#include "tests/sim/checkers/busy_move.h"

#include <gtest/gtest.h>

namespace decree::sim {
namespace {

TEST(BusyMoveTest, EveryKindOfCopyEndsBesideSteadyWriters) {
  for (std::uint64_t kind = 0; kind < kBusyMoveKinds; ++kind) {
    EXPECT_EQ(CheckBusyMove(kind + 1, static_cast<BusyMoveKind>(kind)), "");
  }
}

TEST(BusyMoveTest, OneWindowWithFewWritesDoesNotLiftTheLimit) {
  EXPECT_EQ(CheckBusyMove(2880191604, BusyMoveKind::kThrottledDrain), "");
}

}  // namespace
}  // namespace decree::sim
