// The real monitor, planner and scheduler on modelled clusters.
#include "rebalance/tools/generated_cluster.h"

#include <gmock/gmock.h>

#include "rebalance/tools/layout_checker.h"
#include "tests/base/scale.h"
#include "tests/rebalance/placement_fixture.h"

namespace decree::rebalance {
namespace {

ClusterModel EvenCluster(std::uint32_t shards, std::uint64_t nodes) {
  Founding founding{{1}, shards, 3, kNewestFormatLevel};
  for (std::uint64_t node = 1; node <= nodes; ++node) founding.nodes.push_back(MakeNode(node));
  ClusterModel model(founding, nodes);
  for (std::uint32_t i = 0; i < shards; ++i) model.truth.shards[{i}] = {1e8, 1, 20};
  return model;
}

double ReplicasMovedUntilRest(ClusterModel& model) {
  const double before = model.counts().bytes;
  for (int quiet = 0; quiet < 10; quiet = model.truth.state.Moving() ? 0 : quiet + 1)
    model.Step(10s);
  return (model.counts().bytes - before) / 1e8;
}

TEST(GeneratedClusterTest, ClustersSettleWellAndStaySo) {
  for (std::uint64_t seed = 1; seed <= test::Scaled(30); ++seed) {
    EXPECT_EQ(RunGeneratedCluster(seed, 20min).fault.value_or(""), "")
        << "decree-plan-sim --generate 1 --interval 1200 --moves --seed " << seed;
  }
}

TEST(GeneratedClusterTest, LoadsNearAThresholdMoveNothingLateOrInCircles) {
  for (const std::uint64_t seed : {89, 361, 1833, 3131, 4387, 6450}) {
    EXPECT_EQ(RunGeneratedCluster(seed, 5min).fault.value_or(""), "") << seed;
  }
}

TEST(GeneratedClusterTest, ALearnerDoesNotMoveInPlaceOfAVoter) {
  EXPECT_EQ(RunGeneratedCluster(1044, 5min).fault.value_or(""), "");
}

TEST(GeneratedClusterTest, ASwapEndsAlthoughItsSecondHalfOnceFailed) {
  EXPECT_EQ(RunGeneratedCluster(6758, 5min).fault.value_or(""), "");
}

TEST(GeneratedClusterTest, NoSwapBeginsWhoseSecondHalfWouldBarelyFit) {
  EXPECT_EQ(RunGeneratedCluster(3873, 5min).fault.value_or(""), "");
}

TEST(GeneratedClusterTest, RevisionsOfSpeedsDoNotProlongTheLearning) {
  EXPECT_EQ(RunGeneratedCluster(5135, 5min).fault.value_or(""), "");
}

TEST(GeneratedClusterTest, NoisyFileSizesMoveNothingLate) {
  EXPECT_EQ(RunGeneratedCluster(7804, 5min).fault.value_or(""), "");
}

TEST(GeneratedClusterTest, AJoinOrDrainMovesLittleMoreThanItMust) {
  for (const std::uint32_t nodes : {3, 4, 7, 12}) {
    ClusterModel model = EvenCluster(64, nodes);
    const auto replicas_on = [&](NodeId node) {
      return static_cast<double>(
          std::ranges::count_if(model.truth.state.shards(), [&](const ShardRecord& shard) {
            return std::ranges::count(shard.entry.replicas, node, &ReplicaPlace::node) > 0;
          }));
    };
    EXPECT_EQ(ReplicasMovedUntilRest(model), 0);
    const NodeId joined = model.Join(MakeNode(99));
    const double moved = ReplicasMovedUntilRest(model);
    EXPECT_GE(replicas_on(joined), 0.9 * 3 * 64 / (nodes + 1));
    EXPECT_LE(moved, 1.2 * replicas_on(joined));
    const double held = replicas_on({2});
    model.Apply(SetNodeState{{2}, NodeState::kDraining});
    EXPECT_LE(ReplicasMovedUntilRest(model), 1.2 * held);
    EXPECT_EQ(replicas_on({2}), 0);
  }
}

TEST(GeneratedClusterTest, ASlowNodeWhoseDiskCannotBeDrainedLeadsNothing) {
  ClusterModel model = EvenCluster(8, 3);
  ReplicasMovedUntilRest(model);
  model.Apply(SetDiskUse{{2}, 0, DiskUse::kDraining});
  model.truth.nodes[{2}].sync = 100ms;
  EXPECT_EQ(ReplicasMovedUntilRest(model), 0);
  for (std::uint32_t i = 0; i < 8; ++i) EXPECT_NE(model.truth.shards[{i}].leader, NodeId{2});
}

TEST(GeneratedClusterTest, TheCheckerFindsWhatIsLeftUndone) {
  ClusterModel model = EvenCluster(4, 4);
  const auto expect_fault_until_rest = [&](const char* fault) {
    EXPECT_THAT(FindLayoutFault(model.truth).value_or(""), testing::HasSubstr(fault));
    ReplicasMovedUntilRest(model);
    EXPECT_EQ(FindLayoutFault(model.truth).value_or(""), "");
  };
  model.truth.foreign_bytes[{100}] = 0x1p40 - 10 * 0x1p30 - 2.5e8;
  EXPECT_EQ(HasFewestHighDisks(model.truth), false);
  expect_fault_until_rest("a move would relieve");
  EXPECT_EQ(HasFewestHighDisks(model.truth), true);
  const ClusterTruth calm = model.truth;
  model.truth.nodes[model.truth.shards[{0}].leader].max_ops_per_s = 21;
  EXPECT_THAT(FindLayoutFault(model.truth).value_or(""), testing::HasSubstr("overloaded"));
  model.truth = calm;
  model.truth.nodes[model.truth.shards[{0}].leader].sync = 100ms;
  expect_fault_until_rest("a slow node leads");
  model.Apply(SetDiskUse{{1}, 0, DiskUse::kDraining});
  expect_fault_until_rest("draining");
}

}  // namespace
}  // namespace decree::rebalance
