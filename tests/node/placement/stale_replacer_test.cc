#include "tests/node/control/restore_fixture.h"

namespace decree::node {
namespace {

class StaleReplacerTest : public RestoreFixture {};

TEST_F(StaleReplacerTest, WaitsForRepairToBeOnAndThenReplacesInPlace) {
  Form(3);
  ASSERT_EQ(world_.Admin(N(1), "PATCH", "settings", R"({"repair":"off"})").status, 200u);
  const DiskSnapshot snapshot = Snapshot(3);
  const std::set<ReplicaKey> old = ReplicasOn(3);
  Write(1, "k", "v");
  Restore(3, snapshot);
  N(3).Start();
  world_.clock().RunFor(5s);
  EXPECT_TRUE(Shows("replicas_stale", 3));
  EXPECT_TRUE(Shows("shards_healthy", 0));
  EXPECT_TRUE(HasAlarm("node 3 was restored"));
  for (const ReplicaKey& key : old) EXPECT_FALSE(IsOpen(N(3), key));
  ASSERT_EQ(world_.Admin(N(1), "PATCH", "settings", R"({"repair":"on"})").status, 200u);
  EXPECT_TRUE(Eventually([&] { return AllReplaced(3, old) && Healthy(); }));
  EXPECT_FALSE(HasAlarm("restored"));
}

TEST_F(StaleReplacerTest, TheSameSnapshotTwiceLosesReplicasThatAreReplacedToo) {
  Form(3);
  const DiskSnapshot snapshot = Snapshot(3);
  for (int round = 0; round < 2; ++round) {
    Write(1, "k", "v");
    const std::set<ReplicaKey> old = ReplicasOn(3);
    Restore(3, snapshot);
    N(3).Start();
    ASSERT_TRUE(Eventually([&] { return Detected(3) && !HasAlarm("restored") && Healthy(); }));
    EXPECT_TRUE(Eventually([&] { return AllReplaced(3, old) && Healthy(); })) << round;
  }
}

TEST_F(StaleReplacerTest, KeepsEveryReplicaOfAShardWhoseHistoriesDiverged) {
  Form(3);
  N(2).Kill();
  Write(1, "{a}0", "both");
  const DiskSnapshot snapshot = Snapshot(3);
  Write(1, "{a}1", "first history");
  Write(1, "{a}0", "stores that the previous write was chosen");
  N(1).Kill();
  Restore(3, snapshot);
  N(2).Start();
  N(3).Start();
  Write(2, "{a}2", "second history");
  ASSERT_FALSE(Detected(3)) << "node 2 has seen nothing after the snapshot";
  const ShardId shard = ShardOf("{a}", 2);
  const auto of_shard = [&] {
    std::vector<ReplicaKey> keys;
    for (const std::size_t id : {1, 2, 3}) {
      std::ranges::copy_if(ReplicasOn(id), std::back_inserter(keys),
                           [&](const ReplicaKey& key) { return key.shard == shard; });
    }
    return keys;
  };
  const std::vector<ReplicaKey> before = of_shard();
  N(1).Start();
  ASSERT_TRUE(Eventually([&] { return HasAlarm("the replicas differ"); }));
  world_.clock().RunFor(20s);
  EXPECT_TRUE(HasAlarm("was in service before that was detected"));
  EXPECT_TRUE(HasAlarm("the replicas differ"));
  EXPECT_FALSE(Shows("shards_diverged", 0));
  EXPECT_EQ(of_shard(), before);
  EXPECT_FALSE(IsOpen(N(3), before.back()));
}

}  // namespace
}  // namespace decree::node
