#include "server/node/group/shard_options.h"

#include <gtest/gtest.h>

namespace decree::node {
namespace {

TEST(ShardOptionsTest, OnlyThePlacementGroupHalvesItsHeartbeatsAndOnlyIfTheTimeoutsAllow) {
  EXPECT_EQ(OptionsOfShard(ShardId{0}, {}).heartbeat, 50ms);
  EXPECT_EQ(OptionsOfShard(kPlacementShard, {}).heartbeat, 100ms);
  EXPECT_EQ(OptionsOfShard(kPlacementShard, {.election_min = 240ms}).heartbeat, 50ms);
  EXPECT_EQ(OptionsOfShard(kPlacementShard, {.lease = 100ms}).heartbeat, 50ms);
  EXPECT_EQ(OptionsOfShard(kPlacementShard, {.leases = false, .lease = 100ms}).heartbeat, 100ms);
}

TEST(ShardOptionsTest, OnlyThePlacementGroupAnnouncesCommandsBetweenHeartbeats) {
  EXPECT_EQ(OptionsOfShard(ShardId{0}, {}).announce_after, 50ms);
  EXPECT_EQ(OptionsOfShard(ShardId{0}, {.heartbeat = 1s}).announce_after, 50ms);
  EXPECT_EQ(OptionsOfShard(kPlacementShard, {}).announce_after, 10ms);
}

}  // namespace
}  // namespace decree::node
