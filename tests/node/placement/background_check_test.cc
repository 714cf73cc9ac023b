#include "server/node/placement/background_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/node/placement/move_driver.h"
#include "tests/node/placement/placement_world.h"

namespace decree::node {
namespace {

// Two shards; shard 0 has three voters. The planner starts nothing.
class BackgroundCheckTest : public ::testing::Test, public PlacementWorld {
 protected:
  BackgroundCheckTest() {
    Apply(rebalance::ChangeSettings{.rebalance = false, .repair = false});
    mover_.Start();
    for (const std::uint32_t node : {2, 3}) {
      Join(node);
      const MoveId id = Start(ShardId{0}, ReplicaId{}, NodeId{node});
      EXPECT_TRUE(clock().RunUntil([&] { return Ended(id); }));
    }
    mover_.Stop();
    calls.clear();
    leader_.Start();
    check_.Start();
  }
  void OnChecked(const CheckedShard& checked) override { check_.OnChecked(checked); }
  const NodeConfig& config() const override { return options_; }

  void Pass(Duration time) {
    for (; time > Duration::zero(); time -= 1s) {
      for (const auto& [id, node] : state()->nodes()) {
        NodeReport report = Report(id);
        for (ReplicaReport& replica : report.replicas) edit_(replica);
        leader_.OnReport(std::move(report));
      }
      clock().RunFor(1s);
    }
  }
  std::ptrdiff_t Marks() const { return std::ranges::count(calls, Method::kWrite); }

  NodeConfig options_;
  std::function<void(ReplicaReport&)> edit_ = [](ReplicaReport&) {};
  MoveDriver mover_{*this};
  PlacementLeader leader_{*this};
  BackgroundCheck check_{*this, leader_};
};

TEST_F(BackgroundCheckTest, ComparesOneShardAtATimeAndRestsUntilTheNextPass) {
  options_.compare_every = 10min;
  Pass(55s);
  EXPECT_EQ(Marks(), 0);
  Pass(10s);
  EXPECT_EQ(Marks(), 1);
  Pass(9min);
  EXPECT_EQ(Marks(), 3) << "two shards and the placement group";
  Pass(2min);
  EXPECT_EQ(Marks(), 6);
  EXPECT_TRUE(check_.Differences().empty());
}

TEST_F(BackgroundCheckTest, PausesLongerAfterALargeShardAndSkipsAnEmptyOne) {
  edit_ = [](ReplicaReport& replica) {
    replica.bytes = replica.key.shard == ShardId{1} ? 0 : std::uint64_t{400} << 20;
  };
  Pass(150s);
  EXPECT_EQ(Marks(), 1);
  Pass(300s);
  EXPECT_EQ(Marks(), 2);
}

TEST_F(BackgroundCheckTest, ComparesNothingDuringAMoveOrWhenDisabled) {
  const MoveId id = Start(ShardId{1}, ReplicaId{}, NodeId{2});
  Pass(2min);
  EXPECT_EQ(Marks(), 0);
  Apply(rebalance::PauseMove{id, true, ""});
  Pass(1min);
  EXPECT_EQ(Marks(), 2);
  EXPECT_TRUE(shard(ShardId{1}).marks.empty());
  options_.compare_every = {};
  check_.Stop();
  check_.Start();
  Pass(2min);
  EXPECT_EQ(Marks(), 2);
}

TEST_F(BackgroundCheckTest, DifferentSizesAtOneSlotAreComparedAtOnce) {
  corrupted.insert(ReplicaId{2});
  edit_ = [](ReplicaReport& replica) { replica.keys += replica.key.replica.value == 2 ? 1 : 0; };
  Pass(30s);
  EXPECT_EQ(Marks(), 1);
  EXPECT_NE(check_.Differences()[ShardId{0}].find("node 2 bad"), std::string::npos);
}

TEST_F(BackgroundCheckTest, ADifferenceOutlivesTheLeaderUntilAllReplicasAgree) {
  corrupted.insert(ReplicaId{2});
  Pass(2min);
  check_.Stop();
  check_.Start();
  EXPECT_TRUE(check_.Differs(ShardId{0}));
  EXPECT_EQ(std::ranges::count(calls, Method::kDestroyReplica), 0);
  check_.OnChecked({ShardId{0}, Slot{99}, {{{}, "good", ""}, {{}, "", "node 2 is dead"}}});
  EXPECT_TRUE(check_.Differs(ShardId{0}));
  corrupted.clear();
  Pass(2min);
  EXPECT_FALSE(check_.Differs(ShardId{0}));
  EXPECT_TRUE(state()->differences().empty());
}

TEST_F(BackgroundCheckTest, DamageIsAnAlarmButALackOfDescriptorsIsNot) {
  const auto unreadable = [](Errc code) { return "unreadable: " + Error(code, "x").ToString(); };
  check_.OnChecked({ShardId{0}, Slot{9}, {{{}, "good", ""}, {{}, unreadable(Errc::kBusy), ""}}});
  EXPECT_FALSE(check_.Differs(ShardId{0}));
  check_.OnChecked({ShardId{1}, Slot{9}, {{{}, unreadable(Errc::kCorruption), ""}}});
  EXPECT_TRUE(check_.Differs(ShardId{1}));
}

TEST_F(BackgroundCheckTest, AMismatchReplacesAnOlderAlarmAndEndsOnlyWhenAllAreCounted) {
  const auto stored = [&] { return state()->differences().at(ShardId{0}); };
  options_.compare_every = 1min;
  Apply(rebalance::NoteComparison{ShardId{0}, "the replicas differ at slot 3"});
  lost_rows.insert(ReplicaId{2});
  Pass(2min);
  EXPECT_THAT(stored(), testing::HasSubstr("node 2 stores 5 keys but counts 7"));
  EXPECT_THAT(stored(), testing::HasSubstr("intact on nodes 1, 3, so rebuild it on node 2"));
  without_key_counts = {NodeId{3}};
  Pass(2min);
  EXPECT_THAT(stored(), testing::HasSubstr("replace none yet"));
  without_key_counts = {NodeId{2}};
  Pass(2min);
  EXPECT_TRUE(check_.Differs(ShardId{0}));
  without_key_counts.clear();
  lost_rows.clear();
  Pass(2min);
  EXPECT_TRUE(state()->differences().empty());
}

TEST_F(BackgroundCheckTest, AReplicaWithFewerRowsIsNeverCalledIntact) {
  CheckedShard checked{ShardId{0}, Slot{9}, {{{}, "short", ""}, {{}, "complete", ""}}};
  checked.replicas[0].count = {Slot{9}, 5, 5};  // it led during the recount after a split
  checked.replicas[1].count = {Slot{9}, 5, 7};
  check_.OnChecked(checked);
  EXPECT_THAT(check_.Differences()[ShardId{0}], testing::HasSubstr("no replica is known"));
}

}  // namespace
}  // namespace decree::node
