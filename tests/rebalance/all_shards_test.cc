// The goal all_shards, on modelled clusters.
#include <gmock/gmock.h>

#include "rebalance/monitor/quorum.h"
#include "rebalance/placement/zones.h"
#include "rebalance/tools/cluster_model.h"
#include "tests/rebalance/planner_fixture.h"

namespace decree::rebalance {
namespace {

using testing::HasSubstr;

class ReaderCluster : public ClusterModel {
 public:
  ReaderCluster(const std::string& zones, std::uint32_t replicas)
      : ClusterModel(Found(zones, replicas), 1) {
    for (std::uint32_t i = 0; i < 32; ++i) truth.shards[{i}] = {1e8, 1, 0};
    Rest();
  }

  void Want(std::uint32_t node) { truth.nodes.at({node}).profile.all_shards = true; }
  void Rest() {
    for (int quiet = 0; quiet < 10; quiet = truth.state.Moving() ? 0 : quiet + 1) Step(10s);
  }
  std::ptrdiff_t Voters(std::uint32_t node) const {
    return std::ranges::count_if(truth.state.shards(), [&](const ShardRecord& shard) {
      return std::ranges::any_of(shard.entry.replicas, [&](const ReplicaPlace& place) {
        return place.voter && place.node == NodeId{node};
      });
    });
  }
  std::string Alarm(std::uint32_t node) const {
    ClusterView view{.state = &truth.state, .all_shards = truth.AllShardsNodes()};
    for (const auto& [id, modelled] : truth.nodes) view.alive[id] = true;
    for (const auto& [disk, used] : truth.UsedBytes())
      view.disk_used_bytes[disk] = static_cast<std::uint64_t>(used);
    return UnmetAllShards(view)[{node}];
  }

 private:
  // A letter for each node; a space is no zone.
  static Founding Found(const std::string& zones, std::uint32_t replicas) {
    Founding founding{{1}, 32, replicas, kNewestFormatLevel};
    for (std::size_t i = 0; i < zones.size(); ++i)
      founding.nodes.push_back(MakeNode(i + 1, 1, zones[i] == ' ' ? "" : zones.substr(i, 1)));
    return founding;
  }
};

TEST(AllShardsTest, TheyHoldAMajorityOnlyIfOtherNodesCannot) {
  struct Case {
    std::size_t nodes;
    std::uint32_t replicas;
    std::uint32_t readers;
    int votes;           // of the readers, in each shard
    std::size_t shards;  // that are reported
  };
  for (const Case& with :
       {Case{5, 3, 1, 1, 0}, Case{5, 3, 2, 1, 0}, Case{5, 3, 3, 1, 0}, Case{4, 3, 3, 3, 0},
        Case{3, 3, 2, 2, 0}, Case{5, 5, 2, 2, 0}, Case{7, 5, 4, 2, 0}, Case{3, 1, 1, 1, 32}}) {
    ReaderCluster cluster(std::string(with.nodes, ' '), with.replicas);
    for (std::uint32_t node = 1; node <= with.readers; ++node) cluster.Want(node);
    cluster.Rest();
    std::ptrdiff_t votes = 0;
    for (std::uint32_t node = 1; node <= with.readers; ++node) votes += cluster.Voters(node);
    EXPECT_EQ(votes, 32 * with.votes) << with.readers << " of " << with.nodes << " nodes";
    const ClusterView view{.state = &cluster.truth.state,
                           .all_shards = cluster.truth.AllShardsNodes()};
    EXPECT_EQ(AvoidableAllShardsMajorities(view).size(), with.shards)
        << with.readers << " of " << with.nodes << " nodes, " << with.replicas << " replicas";
  }
}

TEST(AllShardsTest, TheNodeKeepsItsReplicasWhileTheOthersBalance) {
  ReaderCluster cluster("   ", 3);
  cluster.Want(1);
  for (std::uint64_t node = 4; node <= 6; ++node) cluster.Join(MakeNode(node));
  for (int step = 0; step < 100; ++step) {
    cluster.Step(5s);
    ASSERT_EQ(cluster.Voters(1), 32);
  }
  for (std::uint32_t node = 2; node <= 6; ++node)
    EXPECT_THAT(cluster.Voters(node), testing::AnyOf(12, 13));
}

TEST(AllShardsTest, ItGetsAVoterWithAnyNumberOfReplicas) {
  for (const std::string zones : {"      ", "aabbcc"}) {
    for (std::uint32_t replicas = 1; replicas <= 5; ++replicas) {
      ReaderCluster cluster(zones, replicas);
      cluster.Want(6);
      EXPECT_EQ(cluster.Alarm(6), "") << "it only waits for its moves";
      cluster.Rest();
      EXPECT_EQ(cluster.Voters(6), 32) << zones << replicas;
      EXPECT_TRUE(AvoidableZoneMajorities(cluster.truth.state).empty()) << replicas;
    }
  }
}

TEST(AllShardsTest, SplitsKeepTheProperty) {
  ReaderCluster cluster("     ", 3);
  cluster.Want(2);
  ChangeLevel5Settings settings;
  *settings.others.split = {true, 60'000'000};
  cluster.Apply(settings);
  for (int step = 0; step < 300; ++step) cluster.Step(5s);
  EXPECT_EQ(cluster.truth.state.shards().size(), 64U);
  EXPECT_EQ(cluster.Voters(2), 64);
}

TEST(AllShardsTest, ZonesReplicasSpaceAndDrainsComeFirst) {
  ReaderCluster crowd("     ", 3);
  for (const std::uint32_t node : {1, 2}) crowd.Want(node);
  crowd.Rest();
  EXPECT_THAT(crowd.Alarm(1) + crowd.Alarm(2), HasSubstr("only a minority"));

  ReaderCluster zoned("aabcde", 5);
  for (const std::uint32_t node : {1, 2}) zoned.Want(node);
  zoned.Rest();
  EXPECT_EQ(zoned.Voters(1) + zoned.Voters(2), 32);
  EXPECT_THAT(zoned.Alarm(1), HasSubstr("zone a has a copy already"));

  ReaderCluster few("   ", 1);
  for (const std::uint32_t node : {1, 2}) few.Want(node);
  few.Rest();
  EXPECT_NEAR(static_cast<double>(few.Voters(1)), 16, 1);
  EXPECT_THAT(few.Alarm(1), HasSubstr("raise replicas"));

  ReaderCluster full("     ", 3);
  full.Want(1);
  full.truth.foreign_bytes[{100}] = 0x1p40 - 10 * 0x1p30 - 1e9;
  full.Rest();
  EXPECT_LT(full.Voters(1), 10);
  EXPECT_THAT(full.Alarm(1), HasSubstr("full, the limit is"));
  full.Apply(SetNodeState{{1}, NodeState::kDraining});
  full.Rest();
  EXPECT_EQ(full.Voters(1), 0);
  EXPECT_EQ(full.Alarm(1), "");
}

// Nodes 1 to 4 hold one shard, and node 4 has a second, empty disk.
PlannedCluster ReaderWithTwoDisks() {
  PlannedCluster cluster(1, 4);
  for (std::uint64_t node = 2; node <= 4; ++node) cluster.Join(node, node == 4 ? 2 : 1);
  cluster.Settle();
  cluster.view.all_shards = {NodeId{4}};
  return cluster;
}

TEST(AllShardsTest, ASurplusReplicaStillLeavesItsDrainingDisk) {
  PlannedCluster cluster = ReaderWithTwoDisks();
  cluster.Do(ChangeSettings{.replicas = 3});
  cluster.Do(SetDiskUse{{4}, 0, DiskUse::kDraining});
  EXPECT_EQ(cluster.MakeIt().moves.at(0).from, NodeId{4});
  EXPECT_GE(cluster.Settle(), 0);
  EXPECT_EQ(cluster.CopiesOn({4}), 1U);
}

TEST(AllShardsTest, ARepairDoesNotGoWhereTheLastMoveFailed) {
  PlannedCluster cluster(1, 3);
  for (std::uint64_t node = 2; node <= 3; ++node) cluster.Join(node);
  cluster.Settle();
  for (std::uint64_t node = 4; node <= 5; ++node) cluster.Join(node);
  cluster.view.all_shards = {NodeId{4}};
  cluster.Fail(cluster.MakeIt().moves.at(0), "its disk is broken");
  cluster.view.dead_for_good[{3}] = true;
  for (const PlannedMove& move : cluster.MakeIt().moves) {
    if (move.start.shard == ShardId{0} && move.from == NodeId{3}) {
      EXPECT_EQ(move.start.to, NodeId{5});
    }
  }
}

TEST(AllShardsTest, AReplicaThatMovesAnywayGoesThere) {
  ReaderCluster cluster("     ", 3);
  const auto lacking = static_cast<double>(32 - cluster.Voters(1));
  const auto draining = static_cast<double>(cluster.Voters(5));
  const double before = cluster.counts().bytes;
  cluster.Want(1);
  cluster.Apply(SetNodeState{{5}, NodeState::kDraining});
  cluster.Rest();
  EXPECT_EQ(cluster.Voters(1), 32);
  EXPECT_LT((cluster.counts().bytes - before) / 1e8, lacking + draining - 2);
}

}  // namespace
}  // namespace decree::rebalance
