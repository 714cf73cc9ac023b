#include "server/node/placement/map_reconciler.h"

#include "tests/node/placement/placement_world.h"

namespace decree::node {
namespace {

class MapReconcilerTest : public ::testing::Test {
 protected:
  MapReconcilerTest() { reconciler_.Reset(); }

  // How many replicas the reconciler asks to destroy.
  std::size_t Report(NodeId node, bool changed) {
    world_.calls.clear();
    reports_[node] = {world_.Report(node), world_.clock().Now()};
    reconciler_.OnReport(reports_[node].report, changed);
    world_.clock().RunFor(50ms);
    return static_cast<std::size_t>(std::ranges::count(world_.calls, Method::kDestroyReplica));
  }

  PlacementWorld world_;
  std::map<NodeId, ReceivedReport> reports_;
  MapReconciler reconciler_{world_, reports_};
};

TEST_F(MapReconcilerTest, AnUnchangedReportIsCheckedUntilItAgreesWithTheMap) {
  const NodeId node = world_.Join(2);
  EXPECT_EQ(Report(node, true), 0U);
  world_.shard(ShardId{0}).alive.emplace(ReplicaId{0}, node);
  world_.ignored.insert(Method::kDestroyReplica);
  EXPECT_EQ(Report(node, false), 0U) << "skipped, because neither side is said to have changed";
  EXPECT_EQ(Report(node, true), 1U);
  EXPECT_EQ(Report(node, false), 1U);
}

TEST_F(MapReconcilerTest, AnUnchangedReportIsCheckedAgainAfterARollback) {
  const NodeId node = world_.Join(2);
  const MoveId move = world_.Start(ShardId{0}, ReplicaId{}, node);
  world_.shard(ShardId{0}).alive[world_.Move(move).target.replica] = node;
  EXPECT_EQ(Report(node, true), 0U);
  world_.Apply(rebalance::CancelMove{move, ""});
  rebalance::AdvanceMove rollback;
  rollback.move = move;
  rollback.stage = rebalance::Stage::kRolledBack;
  world_.Apply(rollback);
  EXPECT_EQ(Report(node, false), 1U);
}

}  // namespace
}  // namespace decree::node
