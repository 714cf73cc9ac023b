#include "rebalance/scheduler/scheduler.h"

#include <gtest/gtest.h>

#include "planner_fixture.h"

namespace decree::rebalance {
namespace {

TEST(SchedulerTest, ManyIdleShardsArePlannedLessOftenUntilSomethingChanges) {
  for (const auto& [shards, interval] : {std::pair{16u, 10s}, {1024u, 31s}, {4096u, 60s}}) {
    SCOPED_TRACE(shards);
    PlannedCluster cluster(shards, 1);
    Scheduler scheduler;
    const Instant start = Instant{} + 1h;
    scheduler.Annotate(cluster.Look(), start);
    ASSERT_TRUE(scheduler.Run(cluster.Look(), start).proposals.empty());
    EXPECT_FALSE(scheduler.IsDue(cluster.state, start + (interval - 1s)));
    EXPECT_TRUE(scheduler.IsDue(cluster.state, start + interval));
    scheduler.OnViewChanged();
    EXPECT_TRUE(scheduler.IsDue(cluster.state, start + 1s));
  }
}

TEST(SchedulerTest, AClusterIsNotIdleWhileAMoveWaitsForItsRetry) {
  PlannedCluster cluster(2, 1);
  cluster.Join(2);
  cluster.Join(3);
  cluster.Settle();
  cluster.Elect();
  PlannedCluster draining = cluster;
  draining.Do(SetNodeState{NodeId{2}, NodeState::kDraining, ""});
  for (PlannedMove move : draining.MakeIt().moves) {
    move.start.cause = MoveCause::kBalance;
    if (move.start.shard != kPlacementShard) cluster.Fail(move, "its disk is full");
  }
  const auto plans_again_soon = [&cluster](WallMs time_ms) {
    cluster.view.time_ms = time_ms;
    Scheduler scheduler;
    const Instant start = Instant{} + 1h;
    EXPECT_TRUE(scheduler.Run(cluster.Look(), start).proposals.empty());
    return scheduler.IsDue(cluster.state, start + 1s);
  };
  EXPECT_TRUE(plans_again_soon(1'500));
  EXPECT_FALSE(plans_again_soon(100'000));
}

TEST(SchedulerTest, ANodeThatDoesNotTakeOverWaitsLongerEachTime) {
  PlannedCluster cluster(8, 1);
  cluster.Join(2);
  cluster.Join(3);
  cluster.Settle();
  cluster.Elect();
  for (auto& [shard, load] : cluster.view.loads) load.leader = NodeId{1};
  Scheduler scheduler;
  std::vector<int> attempts_at;
  for (int second = 0; second < 20; ++second) {
    const Instant now = Instant{} + 1h + std::chrono::seconds(second);
    for (const PlannedTransfer& transfer : scheduler.Run(cluster.Look(), now).transfers) {
      if (transfer.to != NodeId{3}) continue;
      scheduler.OnTransferEnded(transfer.to, /*taken=*/false, now);
      if (attempts_at.empty() || attempts_at.back() != second) attempts_at.push_back(second);
    }
  }
  EXPECT_EQ(attempts_at, (std::vector{0, 1, 3, 7, 15}));
}

}  // namespace
}  // namespace decree::rebalance
