#include "server/node/placement/move_slots.h"

#include <gmock/gmock.h>

#include "tests/node/replica/host_cluster.h"

namespace decree::node {
namespace {

class MoveSlotsTest : public ::testing::Test {
 protected:
  bool Acquire(std::uint64_t move, std::uint32_t node = 1, MoveStep step = MoveStep::kCutover,
               Duration max_wait = 10s) {
    return slots_.Acquire(clock_, MoveId{move}, {NodeId{node}, step}, max_wait,
                          [this, move] { resumed_.push_back(move); });
  }
  void Release(std::uint64_t move) {
    slots_.Release(clock_, MoveId{move});
    clock_.RunFor(1ms);
  }

  VirtualExecutor clock_;
  MoveSlots slots_;
  std::vector<std::uint64_t> resumed_;
};

TEST_F(MoveSlotsTest, GrantsInOrderOfArrival) {
  EXPECT_TRUE(Acquire(1));
  EXPECT_FALSE(Acquire(3));
  EXPECT_FALSE(Acquire(2));
  Release(1);
  EXPECT_THAT(resumed_, ::testing::ElementsAre(3));
  EXPECT_TRUE(Acquire(3));
  EXPECT_FALSE(Acquire(4));
  Release(3);
  EXPECT_THAT(resumed_, ::testing::ElementsAre(3, 2));
}

TEST_F(MoveSlotsTest, NodesAndStepsAreIndependent) {
  EXPECT_TRUE(Acquire(1));
  EXPECT_TRUE(Acquire(2, 2));
  EXPECT_TRUE(Acquire(3, 1, MoveStep::kCreate));
}

TEST_F(MoveSlotsTest, TheNextStepGivesUpTheSlot) {
  EXPECT_TRUE(Acquire(1));
  EXPECT_TRUE(Acquire(1, 1, MoveStep::kCleanUp));
  EXPECT_TRUE(Acquire(2));
}

TEST_F(MoveSlotsTest, ASlowHolderStopsCounting) {
  EXPECT_TRUE(Acquire(1));
  EXPECT_FALSE(Acquire(2));
  EXPECT_FALSE(Acquire(3));
  clock_.RunFor(MoveSlots::kMaxHold);
  EXPECT_THAT(resumed_, ::testing::ElementsAre(2));
  EXPECT_TRUE(Acquire(1)) << "it does not queue again";
}

TEST_F(MoveSlotsTest, AWaitIsBoundedAndCanBeEnded) {
  EXPECT_TRUE(Acquire(1));
  EXPECT_FALSE(Acquire(2, 1, MoveStep::kCutover, 10ms));
  EXPECT_FALSE(Acquire(3));
  clock_.RunFor(10ms);
  EXPECT_THAT(resumed_, ::testing::ElementsAre(2));
  Release(3);
  EXPECT_THAT(resumed_, ::testing::ElementsAre(2, 3));
}

}  // namespace
}  // namespace decree::node
