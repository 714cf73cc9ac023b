// How much free space placement demands, on disks of 1 TiB.
#include <gmock/gmock.h>

#include "tests/rebalance/planner_fixture.h"

namespace decree::rebalance {
namespace {

class HeadroomTest : public testing::Test, protected PlannedCluster {
 protected:
  HeadroomTest() : PlannedCluster(8, 3) {
    Join(2);
    Join(3);
  }
  void SetFree(std::uint64_t node, std::uint64_t gib) {
    view.disk_used_bytes[{node * 100}] = (1024 - gib) << 30;
  }
  std::ptrdiff_t MovesTo(std::uint32_t node) {
    return std::ranges::count_if(
        MakeIt().moves, [node](const PlannedMove& move) { return move.start.to == NodeId{node}; });
  }
  void AddFourthNode(std::uint64_t free_gib) {
    Settle();
    SetFree(Join(4).value, free_gib);
  }
};

TEST_F(HeadroomTest, ByDefaultATargetKeeps15GiBFree) {
  AddFourthNode(16);
  EXPECT_GT(MovesTo(4), 0);
  SetFree(4, 15);
  EXPECT_EQ(MovesTo(4), 0);
  EXPECT_THAT(MakeIt().rejected.at(0).reason, testing::HasSubstr("the limit is 98.54 %"));
}

TEST_F(HeadroomTest, ByDefaultReplicasLeaveBelow10GiB) {
  AddFourthNode(500);
  Settle();
  SetFree(2, 11);
  EXPECT_TRUE(MakeIt().moves.empty());
  SetFree(2, 9);
  EXPECT_EQ(MakeIt().moves.at(0).goal, Goal::kSpace);
}

TEST_F(HeadroomTest, OnlyAMarkThatWasSetHoldsForAnySize) {
  AddFourthNode(130);
  Do(RaiseFormatLevel{kNewestFormatLevel, state.Members()});
  Do(ChangeLevel5Settings{.follower_reads = false});
  EXPECT_GT(MovesTo(4), 0);
  Do(ChangeLevel5Settings{90});
  EXPECT_EQ(MovesTo(4), 0);
  EXPECT_EQ(PlacementState::FromRows({rows.begin(), rows.end()}).value().settings(),
            state.settings());
  Do(ChangeLevel5Settings{0});
  EXPECT_GT(MovesTo(4), 0);
  EXPECT_FALSE(rows.contains("ph"));
}

TEST_F(HeadroomTest, MissingReplicasGoAboveTheMarkButLeaveTheReserve) {
  Do(ChangeLevel5Settings{50});
  SetFree(2, 8);
  SetFree(3, 7);
  EXPECT_EQ(MovesTo(2), 9);
  EXPECT_LE(MovesTo(3), 1) << "only the empty placement group fits";
  view.disk_vitals[{200}].reserved_bytes = std::uint64_t{2} << 30;
  EXPECT_EQ(MovesTo(2), 0);
}

TEST_F(HeadroomTest, ARepairGoesAboveTheMarkOnlyIfItMustAndADrainNever) {
  AddFourthNode(8);
  view.also_draining = {NodeId{3}};
  EXPECT_EQ(MovesTo(4), 0);
  view.also_draining = {};
  view.alive[{3}] = false;
  view.dead_for_good[{3}] = true;
  EXPECT_EQ(MovesTo(4), 9);
  Join(5);
  EXPECT_EQ(MovesTo(4), 0);
}

}  // namespace
}  // namespace decree::rebalance
