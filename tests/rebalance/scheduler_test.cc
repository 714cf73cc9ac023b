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

}  // namespace
}  // namespace decree::rebalance
