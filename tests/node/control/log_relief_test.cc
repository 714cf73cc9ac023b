// What a node leaves in its log for the next start.
#include <gtest/gtest.h>

#include <cstddef>
#include <string>

#include "tests/node/node_world.h"

namespace decree::node {
namespace {

class LogReliefTest : public testing::Test {
 protected:
  LogReliefTest() { node_.config.shards = 1; }

  void Restart() {
    node_.Restart();
    ASSERT_TRUE(world_.RunUntilReady());
    world_.Get(node_, "key");  // waits for the barrier
  }
  void Put(std::size_t bytes) {
    ASSERT_EQ(world_.Put(node_, "key", std::string(bytes, 'v')).code, Errc::kOk);
  }
  consensus::Recovered ShardLog() {
    store::Log& log = node_.disk(0).log();
    for (const ReplicaKey& key : log.Replicas()) {
      if (key.shard != kPlacementShard) return log.Recover(key).value();
    }
    ADD_FAILURE() << "the shard has no log";
    return {};
  }
  NodeWorld& world() { return world_; }
  WorldNode& node() { return node_; }

 private:
  NodeWorld world_;
  WorldNode& node_ = world_.Add("a:1");
};

TEST_F(LogReliefTest, AStartDoesNotVoteAgainForEarlierBarriers) {
  for (int run = 0; run < 5; ++run) Restart();
  const consensus::Recovered log = ShardLog();
  ASSERT_EQ(log.votes.size(), 5U);
  for (const consensus::Vote& vote : log.votes) EXPECT_EQ(vote.ballot.round, vote.slot.value);
}

TEST_F(LogReliefTest, AStopFlushesOnlyALongLog) {
  Restart();
  Put(1000);
  node().Stop();
  EXPECT_FALSE(ShardLog().trimmed);
  Restart();
  Put(200'000);
  node().Stop();
  EXPECT_EQ(ShardLog().votes.size(), 0U);
  Restart();
  EXPECT_EQ(world().Get(node(), "key").code, Errc::kOk);
}

TEST_F(LogReliefTest, BarriersDoNotAccumulate) {
  for (int run = 0; run < 700; ++run) {
    Restart();
    node().Stop();
  }
  EXPECT_LE(ShardLog().votes.size(), 128U);
}

TEST_F(LogReliefTest, AStopTrimsTheTailThatAnEarlierRunKept) {
  node().config.flush_bytes = 4096;
  Restart();
  Put(5000);
  world().clock().RunFor(1s);
  Restart();
  ASSERT_FALSE(ShardLog().trimmed);
  node().Stop();
  EXPECT_TRUE(ShardLog().trimmed);
}

TEST_F(LogReliefTest, AStopWaitsForTheEndOfAWriteStall) {
  Restart();
  node().disk(0).SetStalled(true);
  const Instant end = world().clock().Now() + 3s;
  world().clock().RunAt(end, [this] { node().disk(0).SetStalled(false); });
  node().Stop();
  EXPECT_GE(world().clock().Now(), end);
  EXPECT_LT(world().clock().Now(), end + 1s);
}

TEST_F(LogReliefTest, AStopGivesUpOnAFlushThatHangs) {
  Restart();
  Put(200'000);
  node().disk_takes = 3600s;
  node().Stop();
  EXPECT_FALSE(ShardLog().trimmed);
}

}  // namespace
}  // namespace decree::node
