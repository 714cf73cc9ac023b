// One link is broken for good, and everybody has a majority: leaders stay, and two of them that
// need each other cannot speak. What they ask goes round (server/node/control/placement/relay.h).
#include <algorithm>

#include "server/node/common/node_rpc.h"
#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

class BrokenLinkTest : public ScenarioTest {
 protected:
  void FormAndChoose(ClusterOptions options = {}) {
    options.shards = 8;
    Form(5, options);
    placement_ = AwaitLeader(kPlacementShard.value);
    // Leaderships are evened out once nothing moves any more.
    ASSERT_TRUE(WaitUntil([&] { return Choose(); }, 60 * kSeconds));
  }
  bool Choose(bool leader_may_place = true) {
    for (const auto& [shard, leader] : Leaders()) {
      if (!leader_may_place && ReplicaOn(leader, kPlacementShard.value)) continue;
      if (leader == placement_ || MachineWithout(shard) == placement_) continue;
      shard_ = shard;
      leader_ = leader;
    }
    return leader_ != 0;
  }
  void BreakTheLink(bool there, bool back) {
    if (there) cluster_->network().CutForGood({{placement_, leader_}});
    if (back) cluster_->network().CutForGood({{leader_, placement_}});
  }
  // Some voter that does not lead.
  MachineId Source() {
    for (const consensus::Member& voter : VotersOf(shard_)) {
      const MachineId at = voter.node.value;
      if (at != leader_ && at != placement_) return at;
    }
    return 0;
  }
  void ExpectDone(const std::string& move) {
    EXPECT_TRUE(WaitUntil([&] { return StageOf(move) == "done"; }, 60 * kSeconds)) << StageOf(move);
    EXPECT_EQ(AwaitLeader(kPlacementShard.value), placement_);
    cluster_->network().HealForGood();
    ExpectAllIsWell();
  }

  MachineId placement_ = 0;
  MachineId leader_ = 0;
  std::uint32_t shard_ = 0;
};

TEST_F(BrokenLinkTest, AMoveEndsThoughWhoDrivesItDoesNotReachTheShardsLeader) {
  FormAndChoose();
  StartLoad();
  const std::string move = StartMove(shard_, Source(), MachineWithout(shard_));
  BreakTheLink(true, true);
  world_.RunFor(2 * kSeconds);
  StopLoad();
  ExpectDone(move);
}

TEST_F(BrokenLinkTest, AMoveEndsThoughNoAnswerOfTheShardsLeaderComesBack) {
  FormAndChoose();
  const std::string move = StartMove(shard_, Source(), MachineWithout(shard_));
  BreakTheLink(false, true);
  ExpectDone(move);
}

TEST_F(BrokenLinkTest, AMoveEndsThoughTheTwoLeadersHaveNoNeighbourInCommon) {
  ClusterOptions options;
  options.inline_snapshot_bytes = 0;  // so that the rate limit applies
  FormAndChoose(options);
  world_.RunFor(60 * kSeconds);  // other moves must not take this one's turn
  placement_ = AwaitLeader(kPlacementShard.value);
  ASSERT_TRUE(Choose(false));
  const MachineId source = Source();
  MachineId neighbour = 0;  // the only one that the placement leader keeps
  for (const consensus::Member& voter : VotersOf(kPlacementShard.value)) {
    const MachineId at = voter.node.value;
    if (at != placement_ && at != leader_ && at != source) neighbour = at;
  }
  ASSERT_NE(neighbour, 0u);
  Patch(R"({"rebalance":"off","move_rate_bytes_per_s":1024})");
  for (int i = 0; i < 40; ++i) {
    const std::string key = cluster_->KeyOf(ShardId{shard_}, "large" + std::to_string(i));
    cluster_->Put(leader_, key, std::string(10'000, 'v'));
  }
  world_.RunFor(5 * kSeconds);  // until every node knows the rate
  const std::string move = StartMove(shard_, source, MachineWithout(shard_));
  const auto has_learner = [this] {
    return !cluster_->network().core_checker().LatestConfig(ShardId{shard_}).learners.empty();
  };
  ASSERT_TRUE(world_.RunUntil(has_learner, 10 * kSeconds)) << StageOf(move);
  cluster_->network().CutForGood({{leader_, neighbour}, {neighbour, leader_}});
  for (MachineId other = 1; other <= 5; ++other) {
    if (other == placement_ || other == neighbour) continue;
    cluster_->network().CutForGood({{placement_, other}, {other, placement_}});
  }
  const auto cancelled = cluster_->Admin(placement_, "DELETE", move, "");
  ASSERT_TRUE(cancelled && cancelled->status < 300);
  const auto rolled_back = [&] {
    const auto answer = cluster_->Admin(placement_, "GET", move, "");
    return answer && answer->body.find(R"("stage":"rolled_back")") != std::string::npos;
  };
  EXPECT_TRUE(WaitUntil(rolled_back, 60 * kSeconds));
  EXPECT_EQ(AwaitLeader(kPlacementShard.value), placement_);
  EXPECT_EQ(AwaitLeader(shard_), leader_);
  cluster_->network().HealForGood();
  ExpectAllIsWell();
}

TEST_F(BrokenLinkTest, ACallGoesRoundOnceOnly) {
  Form(3);
  const node::RelayedCall inner{NodeId{3}, {Method::kGetMap, ShardId{0}, 1'000, ""}};
  const auto relayed = [](node::RelayedCall call) {
    return RpcRequest{Method::kRelay, ShardId{0}, 1'000, Encode(call)};
  };
  const auto answer = cluster_->Ask(2, relayed(inner));
  ASSERT_TRUE(answer && answer->code == Errc::kOk);
  EXPECT_EQ(answer->served_by, NodeId{3});
  const auto again = cluster_->Ask(2, relayed({NodeId{3}, relayed(inner)}));
  EXPECT_TRUE(again && again->code == Errc::kInvalidArgument);
  const auto malformed = cluster_->Ask(2, {Method::kRelay, ShardId{0}, 1'000, "?"});
  EXPECT_TRUE(malformed && malformed->code == Errc::kInvalidArgument);
}

TEST_F(BrokenLinkTest, ANodeWhoseReportsGoRoundIsNotTakenForDead) {
  FormAndChoose();
  Patch(R"({"dead_node_delay_s":5})");
  const std::map<std::string, std::uint64_t> moves = cluster_->MoveStages();
  BreakTheLink(true, true);
  for (int i = 0; i < 30; ++i) {
    world_.RunFor(1 * kSeconds);
    ASSERT_EQ(StateOf(leader_), "up") << "after " << i + 1 << " s";
  }
  EXPECT_EQ(cluster_->MoveStages(), moves) << "copies of a node that is well were replaced";
  cluster_->network().HealForGood();
  ExpectAllIsWell();
}

}  // namespace
}  // namespace decree::sim
