// What the monitor makes of reports: usable voters, health and steady estimates.
#include "rebalance/monitor/cluster_monitor.h"

#include <gmock/gmock.h>

#include "rebalance/monitor/quorum.h"
#include "rebalance/planner/split_planner.h"
#include "tests/rebalance/placement_fixture.h"

namespace decree::rebalance {
namespace {

using Health = NodeHealth::State;

// Three nodes, each with a voter of the one shard.
class ClusterMonitorTest : public testing::Test {
 protected:
  ClusterMonitorTest() {
    state_.Apply(
        Slot{1}, 1,
        {NodeId{1}, Founding{{1}, 1, 3, kOldestLevel, {MakeNode(1), MakeNode(2), MakeNode(3)}}});
    for (const ReplicaPlace& place : state_.shards()[0].entry.replicas) {
      NodeReport& report = reports_[place.node.value];
      report.node = *state_.Node(place.node);
      report.disks = {{place.disk, 1000, 100}};
      report.replicas = {{.key = {{0}, place.replica},
                          .disk = place.disk,
                          .voter = true,
                          .vitals = ReplicaVitals()}};
      Set(place.node.value, 1ms);
    }
  }
  void Set(std::uint32_t node, Duration latency, LatencyKind kind = LatencyKind::kSync) {
    reports_[node].vitals.latencies_us[kind] = latency / 1us;
  }
  ReplicaReport& Replica(std::uint32_t node) { return reports_[node].replicas[0]; }
  ClusterView Run(Duration time, const std::set<std::uint32_t>& silent = {}) {
    for (const Instant end = now_ + time; now_ < end;) {
      now_ = now_ + 500ms;
      monitor_.Tick(state_, now_, 1);
      for (const auto& [id, report] : reports_) {
        if (!silent.contains(id)) monitor_.OnReport(state_, report, now_);
      }
      monitor_.SmoothLoads(monitor_.View(state_, now_, 1), now_);
    }
    return monitor_.View(state_, now_, 1);
  }
  Health ThirdAfter(Duration time) { return Run(time).HealthOf({3}).state; }
  int Margin() { return MarginOf(Run(1s), {0}); }

  PlacementState state_;
  std::map<std::uint32_t, NodeReport> reports_;
  Instant now_;
  ClusterMonitor monitor_{{}, now_};
};

TEST_F(ClusterMonitorTest, HousekeepingOfAnIdleShardIsNoChange) {
  const auto changed = [this] {
    Run(1s);
    return monitor_.TakeChanged();
  };
  EXPECT_TRUE(changed());
  Replica(1).applied = Slot{7};
  Replica(2).vitals = ReplicaVitals{.file_bytes = 900, .unflushed_bytes = 100};
  EXPECT_FALSE(changed());
  Replica(1).bytes = 1;
  EXPECT_TRUE(changed());
  Replica(2).ops_per_s = 1;
  EXPECT_TRUE(changed());
  Replica(3).behind = true;
  EXPECT_TRUE(changed());
}

TEST_F(ClusterMonitorTest, AVoterIsUsableOnlyIfItCanVoteNow) {
  const NodeReport healthy = reports_[3];
  EXPECT_EQ(Margin(), 1);
  EXPECT_EQ(MarginOf(Run(4s, {3}), {0}, {{2}}), -1);
  Replica(3).behind = true;
  EXPECT_EQ(Margin(), 0);
  (reports_[3] = healthy).disks[0].used_bytes = 1000;
  EXPECT_EQ(Margin(), 0);
  (reports_[3] = healthy).replicas.clear();
  EXPECT_EQ(Margin(), 0);
  (reports_[3] = healthy).replicas[0].vitals->unconfirmed = true;
  EXPECT_EQ(Margin(), 1);
  Replica(1).applied = Slot{9};
  EXPECT_EQ(Margin(), 0) << "it has just started, and has missed writes";
}

TEST_F(ClusterMonitorTest, AFollowersReadsAreNotTheLeadersAndMayRevealAHotKey) {
  Replica(1).leader = true;
  Replica(1).ops_per_s = 500;
  Replica(2).ops_per_s = Replica(2).vitals->local_reads_per_s = 50'000;
  Replica(2).split.hot_tag = true;
  const ShardLoad load = Run(5s).loads.at({0});
  EXPECT_EQ(load.steady_led_per_s, 500);
  EXPECT_TRUE(load.hot_tag);
}

TEST_F(ClusterMonitorTest, ARestartCutsNoLink) {
  reports_[1].health.unreachable = reports_[2].health.unreachable = {{3}};
  EXPECT_TRUE(Run(20s, {3}).cut_links.empty());
  EXPECT_TRUE(Run(3s).cut_links.empty());
  EXPECT_EQ(Run(2s).unreachable, std::set<NodeId>{{3}}) << "its peers still cannot call it";
}

TEST_F(ClusterMonitorTest, AQuorumMustBeConnected) {
  Replica(1).leader = true;
  reports_[2].health.unreachable = {{3}};
  const ClusterView view = Run(5s);
  EXPECT_TRUE(view.unreachable.empty()) << "the link is to blame";
  EXPECT_EQ(MarginOf(view, {0}), 0);
  EXPECT_EQ(MarginOf(view, {0}, {{1}}), -1);
  EXPECT_EQ(MarginOf(view, {0}, {{2}}), 0);
}

TEST_F(ClusterMonitorTest, ANodeThatComplainsAboutAllIsToBlameButAMajorityNever) {
  reports_[2].health.unreachable = {{1}, {3}};
  EXPECT_EQ(Run(5s).unreachable, std::set<NodeId>{{2}});
  reports_[1].health.unreachable = {{3}};
  EXPECT_TRUE(Run(5s).unreachable.empty());
}

TEST_F(ClusterMonitorTest, ALinkThatFailsAgainStaysCutForLonger) {
  for (const Duration hold : {0s, 2s, 4s}) {
    reports_[2].health.unreachable = {{3}};
    Run(5s);
    reports_[2].health.unreachable = {};
    EXPECT_FALSE(Run(hold).Linked({3}, {2}));
    EXPECT_TRUE(Run(500ms).Linked({3}, {2}));
  }
}

TEST_F(ClusterMonitorTest, DirectReadsAreNoCauseForASplit) {
  state_.Apply(Slot{2}, 1, {NodeId{1}, ChangeLevel3Settings{.split = {{true}}}});
  state_.Apply(Slot{3}, 1, {NodeId{1}, JoinAtLevel{{MakeNode(4)}, kOldestLevel}});
  reports_[4].node = *state_.Node({4});
  const auto causes = [this] {
    ClusterView view = Run(120s);
    view.workers = 4;
    SplitPlanner planner;
    planner.Observe(view);
    return planner.waits().size();
  };
  Replica(1).leader = true;
  Replica(1).ops_per_s = Replica(1).vitals->direct_reads_per_s = 20'000;
  EXPECT_EQ(causes(), 0U);
  Replica(1).vitals->direct_reads_per_s = 0;
  EXPECT_EQ(causes(), 2U) << "its load, and the fourth disk";
}

TEST_F(ClusterMonitorTest, DirectReadsDoNotMakeANodeLookFast) {
  reports_[1].vitals.busy_percents = {90};
  reports_[2].vitals.busy_percents = {30};
  Replica(1).ops_per_s = 30'000;
  Replica(2).ops_per_s = 1'010'000;
  Replica(2).vitals->direct_reads_per_s = 1'000'000;
  EXPECT_EQ(Run(1min).SpeedOf({1}), 1);
}

TEST_F(ClusterMonitorTest, ASlowDiskCostsANodeItsReadLeases) {
  Set(3, 100ms);
  Run(10s);
  EXPECT_TRUE(monitor_.IsUnhealthy({3}));
  EXPECT_FALSE(monitor_.IsUnhealthy({2}));
}

TEST_F(ClusterMonitorTest, AQueueAtASaturatedNodeIsNoDistance) {
  reports_[1].latencies.peers = {{{2}, 36'000}, {{3}, 36'000}};
  Set(2, 20ms, LatencyKind::kEventLoop);
  Set(3, 1ms, LatencyKind::kEventLoop);
  const ClusterView view = Run(1s);
  EXPECT_EQ(view.round_trips.at({{1}, {2}}), 0ms);
  EXPECT_EQ(view.round_trips.at({{1}, {3}}), 36ms);
}

TEST_F(ClusterMonitorTest, TheProbationOfASlowNodeDoublesAfterARelapse) {
  for (const Duration probation : {30s, 60s, 120s}) {
    Set(3, 100ms);
    EXPECT_EQ(ThirdAfter(3s), Health::kDoubtful);
    EXPECT_EQ(Describe({3}, Run(4s).HealthOf({3})),
              "node 3 is slow: a sync took 100 ms, against 1.00 ms on its peers");
    Set(3, 1ms);
    EXPECT_EQ(ThirdAfter(probation - 2s), Health::kSlow);
    EXPECT_EQ(ThirdAfter(4s), Health::kHealthy);
  }
}

TEST_F(ClusterMonitorTest, SlownessIsRelativeAndNotTiny) {
  Set(3, 15ms);
  EXPECT_TRUE(Run(20s).health.empty());
  for (const std::uint32_t node : {1, 2, 3}) Set(node, node * 100ms);
  EXPECT_TRUE(Run(20s).health.empty());
}

TEST_F(ClusterMonitorTest, TheOnlyBusyNodeIsNotSlowForItsEventLoop) {
  for (const std::uint32_t node : {1, 2, 3})
    Set(node, node == 3 ? 50ms : 1ms, LatencyKind::kEventLoop);
  Replica(3).ops_per_s = 9000;
  EXPECT_EQ(ThirdAfter(20s), Health::kHealthy);
  Replica(1).ops_per_s = 9000;
  EXPECT_EQ(ThirdAfter(20s), Health::kSlow);
}

TEST_F(ClusterMonitorTest, TheQueueOfTheOnlyBusyDiskIsLoad) {
  for (const std::uint32_t node : {1, 2, 3})
    Set(node, node == 3 ? 161ms : 11ms, LatencyKind::kRead);
  reports_[3].health.disk_reads_per_s = 100;
  EXPECT_EQ(ThirdAfter(20s), Health::kHealthy);
  reports_[1].health.disk_reads_per_s = 80;
  EXPECT_EQ(ThirdAfter(20s), Health::kSlow);
}

TEST_F(ClusterMonitorTest, OnlyAMinorityIsEverSlow) {
  for (const std::uint32_t node : {1, 2, 3}) {
    Set(node, 100ms);
    EXPECT_THAT(Run(8s).health, testing::ElementsAre(testing::Key(NodeId{node})));
    Set(node, 1ms);
  }
  for (auto& [node, report] : reports_)
    report.health.stalled_disks = {{report.disks[0].incarnation}};
  EXPECT_LE(Run(8s).stalled_disks.size(), 1U);
}

TEST_F(ClusterMonitorTest, ALinkIsSlowOnlyIfADetourIsMuchFaster) {
  const auto slow_links = [this](std::uint64_t one_to_three_us, Duration time) {
    reports_[1].latencies.peers = {{{2}, 200}, {{3}, one_to_three_us}};
    reports_[2].latencies.peers = {{{1}, 200}, {{3}, 40'000}};
    reports_[3].latencies.peers = {{{1}, one_to_three_us}, {{2}, 40'000}};
    return Run(time).slow_links;
  };
  EXPECT_THAT(slow_links(200, 2s), testing::IsEmpty());
  EXPECT_THAT(slow_links(30'000, 20s), testing::IsEmpty()) << "node 3 is merely far away";
  EXPECT_THAT(slow_links(200, 6s), testing::ElementsAre(testing::Pair(NodeId{2}, NodeId{3})));
}

TEST_F(ClusterMonitorTest, SilentNodesAreNoWitnesses) {
  for (const std::uint32_t id : {4, 5, 6}) {
    state_.Apply(Slot{id}, 1, {NodeId{1}, RegisterNode{MakeNode(id)}});
    reports_[id].node = MakeNode(id);
  }
  Run(1s);
  reports_[1].health.late = reports_[2].health.late = {{3}};
  EXPECT_EQ(Run(8s, {4, 5, 6}).HealthOf({3}).state, Health::kSlow);
}

TEST_F(ClusterMonitorTest, LateAnswersBlameALinkOrANodeThatHasTimeToSpare) {
  reports_[2].health.late = {{3}};
  EXPECT_TRUE(Run(5s).slow_links.empty());
  reports_[3].health.late = {{2}};
  EXPECT_THAT(Run(5s).slow_links, testing::ElementsAre(testing::Pair(NodeId{2}, NodeId{3})));
  reports_[1].health.late = {{3}};
  reports_[3].vitals.busy_percents = {95};
  EXPECT_EQ(ThirdAfter(20s), Health::kHealthy);
  reports_[3].vitals.busy_percents = {20};
  EXPECT_EQ(ThirdAfter(20s), Health::kSlow);
  EXPECT_TRUE(Run(1s).slow_links.empty());
}

TEST_F(ClusterMonitorTest, OnlyItsOwnUnplannedSilencesMakeANodeUnsteady) {
  for (int i = 0; i < 3; ++i) {
    now_ = now_ + 5s;  // the monitor's own node was paused
    Run(1s, {3});
    Run(2s);
    Run(5s, {2, 3});
    EXPECT_EQ(ThirdAfter(2s), Health::kHealthy);
  }
  state_.Apply(Slot{2}, 1, {NodeId{1}, Maintain{{2}, 1000}});
  for (const std::uint32_t node : {2, 3, 2, 3}) {
    EXPECT_TRUE(Run(2s).health.empty());
    Run(4s, {node});
  }
  EXPECT_EQ(ThirdAfter(2s), Health::kUnsteady);
}

TEST_F(ClusterMonitorTest, SizesAreThoseOnDiskAndIgnoreFluctuations) {
  const auto load_at = [&](std::uint64_t file_mib) {
    for (const std::uint32_t node : {1, 2, 3}) {
      Replica(node).bytes = 1000 << 20;
      Replica(node).vitals->file_bytes = file_mib << 20;
    }
    return Run(2s).loads.at({0});
  };
  EXPECT_EQ(load_at(100).space(), 100U << 20);
  EXPECT_EQ(load_at(90).space(), 100U << 20);
  EXPECT_EQ(load_at(110).space(), 110U << 20);
  EXPECT_DOUBLE_EQ(load_at(110).compression, 0.1);
  EXPECT_DOUBLE_EQ(load_at(50).compression, 0.05);
  EXPECT_DOUBLE_EQ(load_at(1900).compression, 1) << "garbage is no reason to balance";
}

TEST_F(ClusterMonitorTest, TheReserveCountsTowardsTheHighMark) {
  EXPECT_TRUE(Run(1s).recently_high_disks.empty());
  reports_[3].vitals.disks[{300}].reserved_bytes = 801;
  EXPECT_THAT(Run(1s).recently_high_disks, testing::ElementsAre(Incarnation{300}));
}

}  // namespace
}  // namespace decree::rebalance
