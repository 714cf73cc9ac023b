// How whole nodes start at a format level, and raise it (F1 to F3).
#include <gmock/gmock.h>

#include "rebalance/planner/planner.h"
#include "tests/node/node_world.h"

namespace decree::node {
namespace {

using ::testing::HasSubstr;

class FormatLevelTest : public ::testing::Test {
 protected:
  WorldNode& Start(FormatLevel release, std::size_t disks = 1) {
    WorldNode& node = world_.Add("n:" + std::to_string(nodes_.size() + 1), disks);
    if (!nodes_.empty()) node.config.join = {"n:1"};
    node.config.newest_format_level = release;
    node.config.format_level = founding_level_;
    node.Start();
    EXPECT_TRUE(world_.clock().RunUntil([&] { return node.started.has_value(); }, 20s));
    nodes_.push_back(&node);
    world_.clock().RunFor(3s);
    return node;
  }
  void Upgrade(WorldNode& node) {
    node.config.newest_format_level = kNewestFormatLevel;
    node.Restart();
    world_.clock().RunFor(5s);
  }
  std::string ClusterStatus() { return world_.Admin(*nodes_[0], "GET", "cluster").body; }
  AdminResponse Finalize() { return world_.Admin(*nodes_[0], "POST", "upgrade:finalize"); }
  static bool SendsLevel2(NodeWorld& world, WorldNode& leader) {
    leader.asked.clear();
    world.clock().RunFor(2s);
    return std::ranges::count(leader.asked, Method::kReportChanges) > 0;
  }

  FormatLevel founding_level_ = kFirstFormatLevel;
  NodeWorld world_;
  std::vector<WorldNode*> nodes_;
};

TEST_F(FormatLevelTest, ANewClusterStartsAtTheNewestLevelAndRefusesAnOldNode) {
  founding_level_ = kNewestFormatLevel;
  EXPECT_EQ(Start(kNewestFormatLevel).disk(0).format_level(), kNewestFormatLevel);
  EXPECT_EQ(Start(kNewestFormatLevel).disk(0).format_level(), kNewestFormatLevel);
  EXPECT_THAT(ClusterStatus(), HasSubstr(R"("format_level":7,"upgrade_due":false)"));
  EXPECT_EQ(Finalize().body, R"({"format_level":7,"previous_format_level":7})");
  for (const FormatLevel release : {1u, 2u, 3u, 4u, 5u, 6u}) {
    WorldNode& old = Start(release);
    ASSERT_FALSE(*old.started);
    EXPECT_THAT(old.started->error().detail(), HasSubstr("format level 7"));
  }
  EXPECT_THAT(ClusterStatus(), HasSubstr(R"("nodes_total":2)"));
}

TEST_F(FormatLevelTest, FoundersAgreeOnTheLowestOfTheirLevels) {
  for (const FormatLevel release : {2u, 1u}) {
    WorldNode& node = world_.Add("n:" + std::to_string(nodes_.size() + 1));
    node.config.join = {"n:1", "n:2"};
    node.config.bootstrap_expect = 2;
    node.config.newest_format_level = release;
    node.Start();
    nodes_.push_back(&node);
  }
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(nodes_[0]->disk(0).format_level(), 1u);
  EXPECT_THAT(ClusterStatus(), HasSubstr(R"("format_level":1)"));
}

TEST_F(FormatLevelTest, NothingRisesWhileANodeIsOldOrAway) {
  WorldNode& first = Start(2);
  Start(2);
  WorldNode& last = Start(1);
  EXPECT_THAT(ClusterStatus(), HasSubstr(R"("format_level":1,"upgrade_due":false)"));
  const AdminResponse with_old = Finalize();
  EXPECT_EQ(with_old.status, 409u);
  EXPECT_THAT(with_old.body, HasSubstr("node 3 supports only format level 1"));
  last.Kill();
  world_.clock().RunFor(3s);
  const AdminResponse with_silent = Finalize();
  EXPECT_EQ(with_silent.status, 503u);
  EXPECT_THAT(with_silent.body, HasSubstr("node 3 did not respond"));
  EXPECT_EQ(first.disk(0).format_level(), 1u) << "it can still be downgraded";
  EXPECT_FALSE(SendsLevel2(world_, first));
}

TEST_F(FormatLevelTest, FinalizingRaisesEveryDirectoryAndSurvivesRestarts) {
  WorldNode& first = Start(2);
  WorldNode& second = Start(1, 2);
  ASSERT_EQ(world_.Put(first, "k", "before").code, Errc::kOk);
  Upgrade(second);
  EXPECT_THAT(ClusterStatus(), HasSubstr(R"("format_level":1,"upgrade_due":true)"));
  EXPECT_EQ(Finalize().body, R"({"format_level":2,"previous_format_level":1})");
  EXPECT_EQ(first.disk(0).format_level(), 2u);
  EXPECT_EQ(second.disk(1).format_level(), 2u);
  EXPECT_TRUE(SendsLevel2(world_, first));
  second.Kill();
  second.ReplaceDisk(1, world_.NextIncarnation());
  second.Start();
  first.Restart();
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(second.disk(1).format_level(), 2u) << "a new disk follows the others";
  EXPECT_THAT(ClusterStatus(), HasSubstr(R"("format_level":2,"upgrade_due":false)"));
  EXPECT_EQ(world_.Get(first, "k").read.value, "before");
}

TEST_F(FormatLevelTest, FinalizingIsNotDueUntilEveryNodeSupportsTheNewestLevel) {
  Start(kNewestFormatLevel);
  WorldNode& second = Start(3);
  EXPECT_THAT(ClusterStatus(), HasSubstr(R"("format_level":1,"upgrade_due":false)"));
  EXPECT_THAT(Finalize().body, HasSubstr("node 2 supports only format level 3"));
  Upgrade(second);
  EXPECT_THAT(ClusterStatus(), HasSubstr(R"("format_level":1,"upgrade_due":true)"));
  EXPECT_EQ(Finalize().body, R"({"format_level":7,"previous_format_level":1})");
}

TEST_F(FormatLevelTest, MoveVerifyIsASettingFromLevel3On) {
  founding_level_ = kFormatLevel2;
  WorldNode& node = Start(3);
  const auto patch = [&](const char* body) {
    return world_.Admin(node, "PATCH", "settings", body);
  };
  const auto settings = [&] { return world_.Admin(node, "GET", "settings").body; };
  EXPECT_THAT(settings(), testing::Not(HasSubstr("move_verify")));
  EXPECT_EQ(patch(R"({"move_verify":"full"})").status, 422u);
  EXPECT_EQ(Finalize().body, R"({"format_level":3,"previous_format_level":2})");
  EXPECT_THAT(settings(), HasSubstr(R"("move_verify":"checksums")"));
  EXPECT_EQ(patch(R"({"move_verify":"none"})").status, 400u);
  EXPECT_EQ(patch(R"({"move_verify":"full","repair":"off"})").status, 200u);
  EXPECT_EQ(patch(R"({"drain":"off"})").status, 200u);
  node.Restart();
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_THAT(settings(), HasSubstr(R"("move_verify":"full")"));
  EXPECT_THAT(settings(), HasSubstr(R"("repair":"off")"));
}

TEST_F(FormatLevelTest, FinalizingFromLevel3KeepsItsSettingsAndReachesEveryNode) {
  founding_level_ = kFormatLevel3;
  WorldNode& first = Start(kNewestFormatLevel);
  WorldNode& second = Start(kNewestFormatLevel);
  ASSERT_EQ(world_.Admin(first, "PATCH", "settings", R"({"move_verify":"full"})").status, 200u);
  EXPECT_EQ(Finalize().body, R"({"format_level":7,"previous_format_level":3})");
  EXPECT_EQ(second.disk(0).format_level(), kNewestFormatLevel);
  EXPECT_THAT(world_.Admin(first, "GET", "settings").body, HasSubstr(R"("move_verify":"full")"));
}

TEST_F(FormatLevelTest, ANodeThatUsesLevel3IsNotToldOfItAgain) {
  founding_level_ = kFormatLevel3;
  Start(3);
  WorldNode& second = Start(3);
  second.asked.clear();
  world_.clock().RunFor(5s);
  EXPECT_EQ(std::ranges::count(second.asked, Method::kRaiseFormat), 0);
}

// Without the stored offset, a restart would count the step as time that has passed.
TEST_F(FormatLevelTest, FinalizingMakesIdleShardsStoreTheirClockOffset) {
  WorldNode& node = Start(kNewestFormatLevel);
  const Operation put{.kind = OperationKind::kPut, .key = "k", .ttl_ms = 3'600'000};
  ASSERT_EQ(world_.Do(node, put).code, Errc::kOk);
  world_.clock().wall_jump_ms = 7'200'000;
  world_.clock().RunFor(15s);
  ASSERT_EQ(Finalize().status, 200u);
  world_.clock().RunFor(2s);
  node.Restart();
  world_.clock().RunFor(5s);
  EXPECT_EQ(world_.Get(node, "k").code, Errc::kOk);
}

TEST_F(FormatLevelTest, ADirectoryThatCannotBeRaisedKeepsTheLevelDown) {
  Start(2);
  Start(2).disk(0).SetFull(true);
  const AdminResponse refused = Finalize();
  EXPECT_GE(refused.status, 400u);
  EXPECT_THAT(refused.body, HasSubstr("node 2"));
  EXPECT_THAT(ClusterStatus(), HasSubstr(R"("format_level":1)"));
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
