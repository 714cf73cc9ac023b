#include "server/node/control/startup/missing_disk_check.h"

#include <gmock/gmock.h>

#include "server/node/control/state/catalog.h"
#include "tests/node/node_world.h"

namespace decree::node {
namespace {

// A single node with four shards on two disks. The first disk also has the placement group.
class MissingDiskCheckTest : public ::testing::Test {
 protected:
  void SetUp() override {
    node_.Start();
    ASSERT_TRUE(world_.RunUntilReady());
  }
  // Empty if the node may take a new disk beside these.
  static std::string Refusal(const std::vector<store::Disk*>& disks) {
    const Status allowed = CheckNoOnlyCopyIsMissing(disks, "/mnt/b");
    return allowed ? "" : allowed.error().detail();
  }
  // Returns as soon as the disk has no replica, which is before the map is saved by its timer.
  void Drain(std::size_t disk) {
    const std::string body = R"({"disk":)" + std::to_string(disk) + "}";
    ASSERT_LT(world_.Admin(node_, "POST", "nodes/1:drain-disk", body).status, 300u);
    ASSERT_TRUE(world_.clock().RunUntil(
        [&] { return Catalog(node_.disk(disk)).LoadShells().value().empty(); }, 120s));
  }
  ShardMap SavedMap() { return Catalog(node_.disk(0)).LoadMap().value().value_or(ShardMap()); }

  NodeWorld world_;
  WorldNode& node_ = world_.Add("a:1", 2);
};

TEST_F(MissingDiskCheckTest, ANewDiskIsRefusedWhileEitherDiskIsMissing) {
  node_.Kill();
  EXPECT_EQ(Refusal({&node_.disk(0), &node_.disk(1)}), "");
  EXPECT_THAT(Refusal({&node_.disk(0)}), ::testing::HasSubstr("only copy of 2 shards is"));
  EXPECT_THAT(Refusal({&node_.disk(1)}), ::testing::HasSubstr("2 shards and the placement group"));
}

TEST_F(MissingDiskCheckTest, OnlyAVoterOnAnotherNodeIsAnotherCopy) {
  node_.Kill();
  const ShardMap alone = SavedMap();
  for (const bool voter : {false, true}) {
    ShardMap map = alone;
    for (ShardEntry& shard : map.shards) {
      shard.replicas.push_back({ReplicaId{9}, NodeId{2}, Incarnation{9}, voter});
    }
    ASSERT_TRUE(Catalog(node_.disk(0)).SaveMap(map));
    EXPECT_EQ(Refusal({&node_.disk(0)}).empty(), voter);
  }
}

TEST_F(MissingDiskCheckTest, ADrainedDiskMayBeReplacedRightAfterAStop) {
  Drain(1);
  node_.Stop();
  world_.clock().RunFor(10ms);
  node_.Kill();
  EXPECT_EQ(Refusal({&node_.disk(0)}), "");
}

TEST_F(MissingDiskCheckTest, AMapFromBeforeAMoveDoesNotHideTheMissingDisk) {
  Drain(1);
  world_.clock().RunFor(5s);
  const ShardMap all_on_the_first = SavedMap();
  ASSERT_LT(world_.Admin(node_, "POST", "nodes/1:undrain-disk", R"({"disk":1})").status, 300u);
  Drain(0);
  node_.Kill();
  ASSERT_TRUE(Catalog(node_.disk(0)).SaveMap(all_on_the_first));
  EXPECT_THAT(Refusal({&node_.disk(0)}), ::testing::HasSubstr("4 shards and the placement group"));
}

}  // namespace
}  // namespace decree::node
