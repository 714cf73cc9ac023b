// When the shard map of a whole node reaches its disks.
#include "server/node/control/state/map_cache.h"

#include "server/node/control/placement/cluster_search.h"
#include "tests/node/node_world.h"

namespace decree::node {
namespace {

class MapCacheTest : public ::testing::Test {
 protected:
  void Start() {
    node_.Start();
    ASSERT_TRUE(world_.RunUntilReady());
    world_.clock().RunFor(3s);
    map_ = *Decode<ShardMap>(world_.Ask(node_, Method::kGetMap, kPlacementShard, "").body);
  }
  // Returns the version of the map that a peer has offered.
  std::uint64_t OfferNext() {
    map_.version += 1000;
    world_.Ask(node_, Method::kGetMap, kPlacementShard, Encode(SearchCall{"", map_}), NodeId{1});
    return map_.version;
  }
  std::uint64_t SavedVersion(std::size_t disk) {
    const auto map = Catalog(node_.disk(disk)).LoadMap();
    return map && *map ? (*map)->version : 0;
  }

  NodeWorld world_;
  WorldNode& node_ = world_.Add("a:1", 2);
  ShardMap map_;
};

TEST_F(MapCacheTest, ANodeServesOnlyWhenEveryDiskHasAMap) {
  node_.disk(1).HoldMetadataJobs(true);
  node_.Start();
  world_.clock().RunFor(5s);
  EXPECT_NE(SavedVersion(0), 0U);
  EXPECT_FALSE(node_.core().ready());
  node_.disk(1).HoldMetadataJobs(false);
  EXPECT_TRUE(world_.RunUntilReady());
}

TEST_F(MapCacheTest, AddressesAreSavedAtOnceAndShardsLater) {
  Start();
  map_.nodes.push_back({NodeId{7}, "b:1", ""});
  const std::uint64_t with_address = OfferNext();
  OfferNext();
  const std::uint64_t last = OfferNext();
  world_.clock().RunFor(100ms);
  EXPECT_EQ(SavedVersion(0), with_address);
  world_.clock().RunFor(1s);
  EXPECT_EQ(SavedVersion(0), last);
}

TEST_F(MapCacheTest, MapsDoNotPileUpBehindAHangingSync) {
  Start();
  node_.disk(1).HoldMetadataJobs(true);
  const std::uint64_t first = OfferNext();
  for (int i = 0; i < 5; ++i) {
    world_.clock().RunFor(1100ms);
    EXPECT_EQ(SavedVersion(0), map_.version) << "the other disk goes on";
    OfferNext();
  }
  std::uint64_t after_queue = 0;
  node_.disk(1).RunMetadataJob([&] { after_queue = SavedVersion(1); });
  node_.disk(1).HoldMetadataJobs(false);
  world_.clock().RunFor(2s);
  EXPECT_EQ(after_queue, first);
  EXPECT_EQ(SavedVersion(1), map_.version);
}

}  // namespace
}  // namespace decree::node
