#include "rebalance/placement/founding.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace decree::rebalance {
namespace {

// One node for each letter, which is its zone.
Founding FoundingIn(std::string_view zones, std::uint32_t replicas = 3, std::size_t disks = 1) {
  Founding founding{ClusterId{7}, 64, replicas, kOldestLevel, {}};
  Incarnation last;
  for (const char zone : zones) {
    NodeRecord& node = founding.nodes.emplace_back();
    node.zone = zone;
    node.disks.resize(disks);
    for (DiskRecord& disk : node.disks) disk.incarnation = last = last.Next();
  }
  return founding;
}

TEST(FoundingTest, AShardHasAnOddNumberOfVotersOnDifferentNodes) {
  constexpr std::size_t kVoters[] = {0, 1, 1, 3, 3, 5};
  for (std::uint32_t nodes = 1; nodes <= 7; ++nodes) {
    for (std::uint32_t replicas = 1; replicas <= 5; ++replicas) {
      const ShardMap map = FirstMap(FoundingIn(std::string(nodes, 'a'), replicas, 2)).value();
      EXPECT_EQ(map.placement.replicas.size(), nodes < 3                       ? 1U
                                               : std::min(nodes, replicas) < 5 ? 3U
                                                                               : 5U);
      std::map<Incarnation, int> on_disk;
      for (const ShardEntry& shard : map.shards) {
        std::set<NodeId> homes;
        for (const ReplicaPlace& place : shard.replicas) {
          EXPECT_TRUE(place.voter && homes.insert(place.node).second);
          ++on_disk[place.disk];
        }
        EXPECT_EQ(homes.size(), kVoters[std::min(nodes, replicas)]);
      }
      const double mean = 64.0 * static_cast<double>(map.shards[0].replicas.size()) / nodes / 2;
      for (const auto& [disk, count] : on_disk) EXPECT_NEAR(count, mean, 0.99);
    }
  }
}

TEST(FoundingTest, VotersLieInDifferentZones) {
  const Founding founding = FoundingIn("aaabbc");
  ShardMap map = FirstMap(founding).value();
  map.shards.push_back(map.placement);
  for (const ShardEntry& shard : map.shards) {
    std::set<std::string> zones;
    for (const ReplicaPlace& place : shard.replicas) {
      zones.insert(founding.nodes.at(place.node.value - 1).zone);
    }
    EXPECT_EQ(zones.size(), 3U);
  }
}

TEST(FoundingTest, TheDecreeYieldsTheFirstMapAndARepeatChangesNothing) {
  const Founding founding = FoundingIn("abcd");
  ShardMap expected = FirstMap(founding).value();
  expected.version = 2;
  PlacementState state;
  for (const Slot slot : {Slot{2}, Slot{3}}) {
    EXPECT_EQ(state.Apply(slot, 1, {NodeId{2}, founding}).code, Errc::kOk);
    EXPECT_EQ(Encode(state.Map()), Encode(expected));
  }
  EXPECT_EQ(state.placement().last_replica, ReplicaId{3});
}

TEST(FoundingTest, AnInvalidFoundingIsRefused) {
  for (const Founding& founding : {FoundingIn(""), FoundingIn("abc", 0), FoundingIn("abc", 3, 0)}) {
    EXPECT_EQ(FirstMap(founding).error(), Errc::kInvalidArgument);
  }
}

}  // namespace
}  // namespace decree::rebalance
