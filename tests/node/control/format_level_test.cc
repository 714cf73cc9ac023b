// How whole nodes start at a format level, and raise it (F1 to F3, U1 to U3).
#include <gmock/gmock.h>

#include "kv/upgrade/old_levels.h"
#include "rebalance/planner/planner.h"
#include "server/node/control/state/catalog.h"
#include "server/node/upgrade/startup_raise.h"
#include "tests/node/node_world.h"

namespace decree::node {
namespace {

using ::testing::HasSubstr;

constexpr FormatLevel kPrevious = kOldestLevel;
constexpr FormatLevel kNewest = kNewestFormatLevel;

class FormatLevelTest : public ::testing::Test {
 protected:
  WorldNode& Start(FormatLevel release, std::size_t disks = 1) {
    WorldNode& node = world_.Add("n:" + std::to_string(nodes_.size() + 1), disks);
    if (!nodes_.empty()) node.config.join = {"n:1"};
    node.config.newest_format_level = release;
    node.config.format_level = founding_level_;
    node.config.auto_finalize = auto_finalize_;
    node.Start();
    AwaitStart(node);
    nodes_.push_back(&node);
    world_.clock().RunFor(3s);
    return node;
  }
  Status AwaitStart(WorldNode& node) {
    EXPECT_TRUE(world_.clock().RunUntil([&] { return node.started.has_value(); }, 20s));
    return node.started.value_or(Errc::kUnavailable);
  }
  Status RestartAs(FormatLevel release, WorldNode& node) {
    node.config.newest_format_level = release;
    node.Restart();
    return AwaitStart(node);
  }
  void Upgrade(WorldNode& node) {
    EXPECT_TRUE(RestartAs(kNewest, node));
    world_.clock().RunFor(5s);
  }
  // Of a stopped node. Its rows and its log stay in the newest formats.
  static void SetLevels(store::MemDisk& disk, NodeLevels levels) {
    ASSERT_TRUE(Catalog(disk).SaveFormatLevel(levels.cluster));
    disk.SetFormatLevel(levels.directories);
  }
  static NodeLevels LevelsOf(store::MemDisk& disk) {
    return {disk.format_level(), Catalog(disk).LoadFormatLevel().value()};
  }
  std::string ClusterStatus() { return world_.Admin(*nodes_[0], "GET", "cluster").body; }
  AdminResponse Finalize() { return world_.Admin(*nodes_[0], "POST", "upgrade:finalize"); }

  FormatLevel founding_level_ = kPrevious;
  bool auto_finalize_ = false;
  NodeWorld world_;
  std::vector<WorldNode*> nodes_;
};

TEST_F(FormatLevelTest, ANewClusterStartsAtTheNewestLevelAndRefusesAnOldNode) {
  founding_level_ = kNewest;
  EXPECT_EQ(Start(kNewest).disk(0).format_level(), kNewest);
  EXPECT_EQ(Start(kNewest).disk(0).format_level(), kNewest);
  EXPECT_THAT(ClusterStatus(), HasSubstr(R"("format_level":8,"upgrade_due":false)"));
  EXPECT_EQ(Finalize().body, R"({"format_level":8,"previous_format_level":8})");
  WorldNode& old = Start(kPrevious);
  ASSERT_FALSE(*old.started);
  EXPECT_THAT(old.started->error().detail(), HasSubstr("format level 8"));
  EXPECT_THAT(ClusterStatus(), HasSubstr(R"("nodes_total":2)"));
}

TEST_F(FormatLevelTest, FoundersAgreeOnTheLowestOfTheirLevels) {
  for (const FormatLevel release : {kNewest, kPrevious}) {
    WorldNode& node = world_.Add("n:" + std::to_string(nodes_.size() + 1));
    node.config.join = {"n:1", "n:2"};
    node.config.bootstrap_expect = 2;
    node.config.newest_format_level = release;
    node.Start();
    nodes_.push_back(&node);
  }
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(nodes_[0]->disk(0).format_level(), kPrevious);
  EXPECT_THAT(ClusterStatus(), HasSubstr(R"("format_level":7)"));
}

TEST_F(FormatLevelTest, NothingRisesWhileANodeIsOldOrAway) {
  auto_finalize_ = true;
  WorldNode& first = Start(kNewest);
  Start(kNewest);
  WorldNode& last = Start(kPrevious);
  world_.clock().RunFor(11min);
  EXPECT_THAT(ClusterStatus(), HasSubstr(R"("format_level":7,"upgrade_due":false)"));
  const AdminResponse with_old = Finalize();
  EXPECT_EQ(with_old.status, 409u);
  EXPECT_THAT(with_old.body, HasSubstr("node 3 supports only format level 7"));
  Upgrade(last);
  last.Kill();
  world_.clock().RunFor(11min);
  const AdminResponse with_silent = Finalize();
  EXPECT_EQ(with_silent.status, 503u);
  EXPECT_THAT(with_silent.body, HasSubstr("node 3 did not respond"));
  EXPECT_EQ(first.disk(0).format_level(), kPrevious) << "it can still be downgraded";
  EXPECT_EQ(first.transport().required_level, kPrevious);
}

TEST_F(FormatLevelTest, FinalizingRaisesEveryDirectoryAndSurvivesRestarts) {
  WorldNode& first = Start(kNewest);
  WorldNode& second = Start(kPrevious, 2);
  ASSERT_EQ(world_.Put(first, "k", "before").code, Errc::kOk);
  Upgrade(second);
  world_.clock().RunFor(11min);
  EXPECT_THAT(ClusterStatus(), HasSubstr(R"("format_level":7,"upgrade_due":true)"));
  EXPECT_EQ(Finalize().body, R"({"format_level":8,"previous_format_level":7})");
  EXPECT_EQ(first.disk(0).format_level(), kNewest);
  EXPECT_EQ(second.disk(1).format_level(), kNewest);
  EXPECT_EQ(second.transport().required_level, kNewest);
  second.Kill();
  second.ReplaceDisk(1, world_.NextIncarnation());
  second.Start();
  first.Restart();
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(second.disk(1).format_level(), kNewest) << "a new disk follows the others";
  EXPECT_THAT(ClusterStatus(), HasSubstr(R"("format_level":8,"upgrade_due":false)"));
  EXPECT_EQ(world_.Get(first, "k").read.value, "before");
  second.asked.clear();
  world_.clock().RunFor(5s);
  EXPECT_EQ(std::ranges::count(second.asked, Method::kRaiseFormat), 0);
}

TEST_F(FormatLevelTest, AnUpgradeIsFinalizedTenMinutesAfterItsLastNode) {
  auto_finalize_ = true;
  Start(kNewest);
  Start(kNewest);
  WorldNode& last = Start(kPrevious);
  Upgrade(last);
  world_.clock().RunFor(9min);
  ASSERT_EQ(last.disk(0).format_level(), kPrevious);
  ASSERT_TRUE(RestartAs(kPrevious, last)) << "a downgrade starts the wait again";
  world_.clock().RunFor(5s);
  Upgrade(last);
  world_.clock().RunFor(9min);
  EXPECT_THAT(ClusterStatus(), HasSubstr(R"("format_level":7,"upgrade_due":true)"));
  world_.clock().RunFor(70s);
  for (WorldNode* node : nodes_) EXPECT_EQ(LevelsOf(node->disk(0)), (NodeLevels{8, 8}));
}

TEST_F(FormatLevelTest, ASoleMemberFinalizesBeforeItsStartEnds) {
  auto_finalize_ = true;
  WorldNode& node = Start(kNewest);
  EXPECT_EQ(node.core().format_level(), kPrevious) << "older nodes may be about to join";
  node.config.auto_finalize = false;
  ASSERT_TRUE(RestartAs(kNewest, node));
  world_.clock().RunFor(11min);
  EXPECT_EQ(node.disk(0).format_level(), kPrevious);
  node.config.auto_finalize = true;
  ASSERT_TRUE(RestartAs(kNewest, node));
  EXPECT_EQ(node.core().format_level(), kNewest);
}

TEST_F(FormatLevelTest, ACounterTakesTtlIfNewOnlyAfterTheFinalization) {
  WorldNode& node = Start(kNewest);
  Operation add;
  add.kind = OperationKind::kBatch;
  add.ops = {{BatchOpKind::kAdd, "hits", "1", {}, 3'600'000 | kTtlIfNewBit}};
  const OperationResult refused = world_.Do(node, add);
  EXPECT_EQ(refused.code, Errc::kImpossible);
  EXPECT_THAT(refused.detail, HasSubstr("decree upgrade finalize"));
  EXPECT_EQ(world_.Get(node, "hits").code, Errc::kNotFound);
  ASSERT_EQ(Finalize().status, 200u);
  world_.clock().RunFor(3s);
  EXPECT_EQ(world_.Do(node, add).code, Errc::kOk);
  EXPECT_EQ(world_.Get(node, "hits").read.value, "1");
}

TEST_F(FormatLevelTest, ADirectoryThatCannotBeRaisedKeepsTheLevelDown) {
  Start(kNewest);
  Start(kNewest).disk(0).SetFull(true);
  const AdminResponse refused = Finalize();
  EXPECT_GE(refused.status, 400u);
  EXPECT_THAT(refused.body, HasSubstr("node 2"));
  EXPECT_THAT(ClusterStatus(), HasSubstr(R"("format_level":7)"));
}

// Each state that a crash between the writes of a start can leave on two disks.
TEST_F(FormatLevelTest, OldDataIsRaisedFromWhereverAnEarlierStartWasCutOff) {
  WorldNode& node = Start(kNewest, 2);
  ASSERT_EQ(world_.Put(node, "k", "old").code, Errc::kOk);
  using Disks = std::pair<NodeLevels, NodeLevels>;
  for (const auto& [first, second] : {Disks{{3, 3}, {3, 3}}, Disks{{8, 3}, {3, 3}},
                                      Disks{{8, 3}, {8, 3}}, Disks{{8, 7}, {8, 3}}}) {
    node.Kill();
    SetLevels(node.disk(0), first);
    SetLevels(node.disk(1), second);
    ASSERT_TRUE(RestartAs(kNewest, node));
    for (const std::size_t disk : {0, 1}) EXPECT_EQ(LevelsOf(node.disk(disk)), (NodeLevels{8, 7}));
    EXPECT_EQ(node.transport().required_level, kNewest);
    EXPECT_EQ(world_.Get(node, "k").read.value, "old");
  }
  WorldNode& old = Start(kPrevious);
  EXPECT_FALSE(*old.started) << "it could never link to the first node";
  EXPECT_THAT(ClusterStatus(), HasSubstr(R"("nodes_total":1)"));
}

TEST_F(FormatLevelTest, OldDataIsNotRaisedWhileAPeerRunsAnEarlierRelease) {
  WorldNode& peer = Start(kPrevious);
  WorldNode& node = Start(kPrevious);
  node.Kill();
  SetLevels(node.disk(0), {6, 6});
  const Status refused = RestartAs(kNewest, node);
  ASSERT_FALSE(refused);
  EXPECT_THAT(refused.error().detail(), HasSubstr("node 1 at n:1 still runs an earlier release"));
  EXPECT_THAT(refused.error().detail(), HasSubstr("Stop all nodes"));
  EXPECT_EQ(LevelsOf(node.disk(0)), (NodeLevels{6, 6}));
  peer.Kill();
  EXPECT_TRUE(RestartAs(kNewest, node));
  EXPECT_EQ(LevelsOf(node.disk(0)), (NodeLevels{8, 7}));
}

TEST_F(FormatLevelTest, ANodeThatMissedTheEndOfAFinalizationKeepsItsPeers) {
  Start(kPrevious);
  WorldNode& node = Start(kPrevious);
  node.Kill();
  SetLevels(node.disk(0), {7, 6});
  EXPECT_TRUE(RestartAs(kNewest, node));
  EXPECT_EQ(LevelsOf(node.disk(0)), (NodeLevels{7, 7}));
  EXPECT_EQ(node.transport().required_level, kPrevious);
}

TEST_F(FormatLevelTest, ANodeThatReportsInAnOlderFormIsToldTheLevel) {
  WorldNode& leader = Start(kNewest);
  WorldNode& node = Start(kPrevious);
  node.Stop();
  world_.clock().RunFor(2s);
  node.asked.clear();
  EXPECT_EQ(world_.Ask(leader, Method::kReport, kPlacementShard, "old", NodeId{2}).code,
            Errc::kInvalidArgument);
  world_.clock().RunFor(100ms);
  EXPECT_EQ(std::ranges::count(node.asked, Method::kRaiseFormat), 1);
}

class PlacementFormatTest : public ::testing::Test {
 protected:
  PlacementFormatTest() { Apply(rebalance::Bootstrap{ClusterId{5}, 1, 3, Node(1)}); }
  static rebalance::NodeRecord Node(std::uint64_t disk) {
    rebalance::NodeRecord node;
    node.disks = {{Incarnation{disk}, "/disk"}};
    return node;
  }
  Errc Apply(rebalance::PlacementChange change) {
    slot_ = slot_.Next();
    return state_.Apply(slot_, 1, {NodeId{1}, std::move(change)}).code;
  }
  rebalance::PlacementState state_;
  Slot slot_;
};

TEST_F(PlacementFormatTest, AJoinBeforeTheRaiseStopsItWithoutATrace) {
  ASSERT_EQ(Apply(rebalance::RegisterNode{Node(2)}), Errc::kOk);
  state_.TakeChangedRows();
  EXPECT_EQ(Apply(rebalance::RaiseFormatLevel{2, {NodeId{1}}}), Errc::kConflict);
  EXPECT_EQ(state_.format_level(), 1u);
  EXPECT_TRUE(state_.TakeChangedRows().empty()) << "an old replica would not have these rows";
}

TEST_F(PlacementFormatTest, ChecksumsVerifyOnlyShardsThatAreNotKnownToDiffer) {
  using enum rebalance::MoveVerify;
  EXPECT_EQ(state_.VerificationOf(ShardId{0}), kFull);
  const double with_digest = rebalance::SecondsFor(1 << 30, state_.settings());
  ASSERT_EQ(Apply(rebalance::RaiseFormatLevel{3, {NodeId{1}}}), Errc::kOk);
  EXPECT_EQ(state_.VerificationOf(ShardId{0}), kChecksums);
  EXPECT_EQ(rebalance::SecondsFor(1 << 30, state_.settings()), with_digest / 2);
  EXPECT_EQ(state_.VerificationOf(kPlacementShard), kFull);
  ASSERT_EQ(Apply(rebalance::NoteComparison{ShardId{0}, "they differ"}), Errc::kOk);
  EXPECT_EQ(state_.VerificationOf(ShardId{0}), kFull);
}

TEST_F(PlacementFormatTest, AJoinAfterTheRaiseMustHaveBeenCheckedAgainstIt) {
  ASSERT_EQ(Apply(rebalance::RaiseFormatLevel{2, {NodeId{1}}}), Errc::kOk);
  EXPECT_EQ(Apply(rebalance::RegisterNode{Node(2)}), Errc::kConflict);
  EXPECT_EQ(Apply(rebalance::JoinAtLevel{{Node(2)}, 2}), Errc::kOk);
}

}  // namespace
}  // namespace decree::node
