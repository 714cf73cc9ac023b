// What the placement manager does about busy nodes, on modelled clusters.
#include "rebalance/monitor/load_tracker.h"

#include <gtest/gtest.h>

#include "rebalance/tools/cluster_model.h"
#include "tests/rebalance/placement_fixture.h"

namespace decree::rebalance {
namespace {

// A modelled node can lead 10,000 requests/s, and following costs it a quarter of leading.
class BusyCluster : public ClusterModel {
 public:
  BusyCluster(std::uint64_t nodes, std::uint32_t shards, double ops_per_s)
      : ClusterModel(Found(nodes, shards), 1) {
    for (std::uint32_t i = 0; i < shards; ++i) truth.shards[{i}] = {1e8, 1, ops_per_s / shards};
  }

  void AllowSplits() {
    ChangeLevel5Settings settings{90};
    settings.others.split->automatic = true;
    Apply(settings);
  }
  void Run(Duration length) {
    for (const Instant end = now() + length; now() < end;) Step(1s);
  }
  std::size_t shards() const { return truth.state.shards().size(); }
  std::ptrdiff_t Leaders(NodeId node) const {
    return std::ranges::count_if(truth.state.shards(), [&](const ShardRecord& shard) {
      return truth.shards.at(shard.id).leader == node;
    });
  }
  std::ptrdiff_t Replicas(NodeId node) const {
    return std::ranges::count_if(truth.state.shards(), [&](const ShardRecord& shard) {
      return std::ranges::count(shard.entry.replicas, node, &ReplicaPlace::node) > 0;
    });
  }
  void ExpectRestBelowSaturation() {
    const Counts before = counts();
    Run(20min);
    EXPECT_EQ(counts().transfers, before.transfers);
    EXPECT_EQ(counts().moves, before.moves) << counts().last_reason;
    for (const auto& [node, loads] : truth.WorkerLoads())
      EXPECT_LT(std::ranges::max(loads), 1) << node.value;
  }

 private:
  static Founding Found(std::uint64_t nodes, std::uint32_t shards) {
    Founding founding{{1}, shards, 3, kNewestFormatLevel};
    for (std::uint64_t node = 1; node <= nodes; ++node) founding.nodes.push_back(MakeNode(node));
    return founding;
  }
};

TEST(LoadTrackerTest, AWeakNodeLeadsLessUntilItIsRepaired) {
  BusyCluster cluster(3, 32, 12'000);
  cluster.truth.nodes[{3}].max_ops_per_s = 5'000;
  cluster.Run(10min);
  EXPECT_LE(cluster.Leaders({3}), 6);
  cluster.ExpectRestBelowSaturation();
  cluster.truth.nodes[{3}].max_ops_per_s = 10'000;
  for (auto& [id, shard] : cluster.truth.shards) shard.ops_per_s *= 1.3;
  cluster.Run(5min);
  EXPECT_GE(cluster.Leaders({3}), 8);
}

TEST(LoadTrackerTest, ANodeThatFollowingSaturatesLosesReplicas) {
  for (const std::uint32_t shards : {32, 256}) {
    BusyCluster cluster(4, shards, 12'000);
    cluster.truth.nodes[{4}].max_ops_per_s = 1'500;
    cluster.Run(15min);
    EXPECT_LT(cluster.Replicas({4}), shards / 2);
    EXPECT_GT(cluster.Replicas({4}), 0);
    cluster.ExpectRestBelowSaturation();
  }
}

TEST(LoadTrackerTest, ASpeedSurvivesAChangeOfThePlacementLeader) {
  BusyCluster cluster(4, 32, 12'000);
  cluster.truth.nodes[{4}].max_ops_per_s = 1'500;
  cluster.Run(15min);
  const std::ptrdiff_t before = cluster.Replicas({4});
  cluster.ChangePlacementLeader();
  for (int second = 0; second < 120; ++second) {
    cluster.Step(1s);
    ASSERT_LE(cluster.Replicas({4}), before + 1) << "the new averages may differ a little";
  }
}

TEST(LoadTrackerTest, AJoinerWithASmallQuotaIsNeverSaturated) {
  BusyCluster cluster(3, 32, 15'000);
  for (auto& [id, node] : cluster.truth.nodes) node.profile = {false, 1000, true};
  cluster.Run(1min);
  ModelledNode& weak = cluster.truth.nodes[cluster.Join(MakeNode(4))];
  weak.max_ops_per_s = 4'000;
  weak.profile = {false, 400, true};
  for (int second = 0; second < 300; ++second) {
    cluster.Step(1s);
    ASSERT_LT(cluster.truth.WorkerLoads().at({4}).front(), 1) << second;
  }
  EXPECT_GT(cluster.Replicas({4}), 0);
}

TEST(LoadTrackerTest, AWeakJoinerWithoutAQuotaGetsNoLeadersOnceItIsBusy) {
  BusyCluster cluster(3, 64, 15'000);
  cluster.Run(1min);
  cluster.truth.nodes[cluster.Join(MakeNode(4))].max_ops_per_s = 3'000;
  for (int second = 0; second < 60; ++second) {
    const std::ptrdiff_t before = cluster.Leaders({4});
    const bool busy = cluster.truth.WorkerLoads().at({4}).front() > 1;
    cluster.Step(1s);
    ASSERT_LE(cluster.Leaders({4}), before + (busy ? 0 : 4)) << "its share is 16";
  }
}

TEST(LoadTrackerTest, SpeedsDoNotMatterUnderALightLoad) {
  BusyCluster cluster(4, 32, 3'000);
  cluster.truth.nodes[{4}].max_ops_per_s = 3'000;
  cluster.Run(5min);
  EXPECT_GE(cluster.Leaders({4}), 7);
  EXPECT_EQ(cluster.counts().moves, 0U);
}

TEST(LoadTrackerTest, LeadersFollowTheMovesThatHaveEnded) {
  for (const double ops_per_s : {0, 18'000}) {
    BusyCluster cluster(3, 64, ops_per_s);
    cluster.Run(1min);
    const NodeId node = cluster.Join(MakeNode(4));
    const std::size_t before = cluster.counts().transfers;
    for (int i = 0; i < 100 && cluster.Replicas(node) < 24; ++i) cluster.Step(1s);
    EXPECT_GE(cluster.Leaders(node), 12) << ops_per_s;
    cluster.Run(5min);
    EXPECT_LE(cluster.counts().transfers - before, 20U) << ops_per_s;
  }
}

TEST(LoadTrackerTest, ASaturatedWorkerSplitsItsShardForOtherNodesOrWorkers) {
  for (const auto& [nodes, workers, shards] : {std::tuple(3U, 1U, 4U), {1, 2, 2}, {1, 1, 1}}) {
    BusyCluster cluster(nodes, 1, 9'000);
    for (auto& [id, node] : cluster.truth.nodes) {
      node.workers = workers;
      node.max_ops_per_s = 6'000;
    }
    cluster.AllowSplits();
    cluster.Run(10s);
    EXPECT_EQ(cluster.shards(), 1U) << "for a short peak";
    cluster.Run(80s);
    EXPECT_EQ(cluster.shards(), shards);
    cluster.Run(10min);
    EXPECT_EQ(cluster.shards(), shards);
  }
}

TEST(LoadTrackerTest, AShardWithBusyFollowersSplitsOnlyForAnIdleWorker) {
  for (const std::uint32_t workers : {1, 2}) {
    BusyCluster cluster(3, 1, 9'000);
    for (auto& [id, node] : cluster.truth.nodes) {
      node.workers = workers;
      node.max_ops_per_s = 3'500;
    }
    cluster.AllowSplits();
    cluster.Run(4min);
    EXPECT_EQ(cluster.shards() > 1, workers > 1) << cluster.counts().last_reason;
  }
}

TEST(LoadTrackerTest, ALongSaturatedShardSplitsOnceThatIsAllowed) {
  BusyCluster cluster(3, 1, 12'000);
  cluster.Run(30min);
  cluster.AllowSplits();
  cluster.Run(1min);
  EXPECT_GT(cluster.shards(), 1U);
}

TEST(LoadTrackerTest, NeitherAHotKeyNorALightLoadSplitsAShard) {
  for (const bool hot : {false, true}) {
    BusyCluster cluster(3, 1, hot ? 9'500 : 4'000);
    cluster.truth.shards[{0}].hot_tag = hot;
    cluster.AllowSplits();
    cluster.Run(20min);
    EXPECT_EQ(cluster.shards(), 1U);
    EXPECT_EQ(cluster.counts().transfers, 0U);
  }
}

TEST(LoadTrackerTest, NewNodesGetHalvesAndSplitThemThemselves) {
  for (const std::uint32_t nodes : {4, 6}) {
    BusyCluster cluster(3, 1, 1'000);
    cluster.AllowSplits();
    for (std::uint64_t node = 4; node <= nodes; ++node) cluster.Join(MakeNode(node));
    cluster.Run(2min);
    EXPECT_EQ(cluster.shards(), 8U);
    // Eighths would take 6 or 12 moves.
    EXPECT_LE(cluster.counts().moves - cluster.counts().splits, 4U);
    for (std::uint32_t node = 1; node <= nodes; ++node)
      EXPECT_EQ(cluster.Replicas({node}), 24 / nodes);
  }
}

}  // namespace
}  // namespace decree::rebalance
