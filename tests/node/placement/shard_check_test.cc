#include "server/node/placement/shard_check.h"

#include <gtest/gtest.h>

#include <functional>
#include <optional>
#include <utility>

#include "server/node/placement/move_driver.h"
#include "tests/node/placement/placement_world.h"

namespace decree::node {
namespace {

// One shard, which starts with one replica on node 1.
class ShardCheckTest : public ::testing::Test, public PlacementWorld {
 protected:
  static constexpr ShardId kShard{0};

  ShardCheckTest() : PlacementWorld(1) {
    Join(2);
    mover_.Start();
  }

  void CallNode(NodeId to, RpcRequest request, RpcReply reply) override {
    const bool delayed = request.method == delayed_method_ && !delayed_call_;
    auto call = [this, to, request = std::move(request), reply = std::move(reply)] {
      PlacementWorld::CallNode(to, request, reply);
    };
    if (!delayed) return call();
    delayed_call_ = std::move(call);
  }

  const rebalance::PlacementState* state() override {
    return has_placement_replica_ ? PlacementWorld::state() : nullptr;
  }

  void StartCheck() {
    checks_.Run(kShard, Member().node, 30s,
                [this](Result<CheckedShard> checked) { answer_ = std::move(checked); });
  }
  // The check's first call of that method arrives only after the replica has moved to node 2.
  void CheckWithAMoveBefore(Method method) {
    delayed_method_ = method;
    StartCheck();
    ASSERT_TRUE(clock().RunUntil([&] { return delayed_call_ != nullptr; }));
    const MoveId move = Start(kShard, Member().replica, NodeId{2});
    ASSERT_TRUE(clock().RunUntil([&] { return Ended(move); }));
    ASSERT_EQ(Member().node, NodeId{2});
    delayed_call_();
  }
  void ExpectEqualWithinASecond() {
    clock().RunFor(1s);
    ASSERT_TRUE(answer_) << "the check still waits";
    ASSERT_TRUE(*answer_) << answer_->error().detail();
    EXPECT_TRUE((*answer_)->equal());
    ASSERT_EQ((*answer_)->replicas.size(), 1U);
    EXPECT_EQ((*answer_)->replicas.front().place.replica, Member().replica);
  }
  ReplicaPlace Member() { return state()->Shard(kShard)->entry.replicas.front(); }

  MoveDriver mover_{*this};
  ShardChecks checks_{*this, [](const ReplicaPlace&) { return std::string(); }};
  std::optional<Result<CheckedShard>> answer_;
  bool has_placement_replica_ = true;
  std::optional<Method> delayed_method_;
  std::function<void()> delayed_call_;
};

TEST_F(ShardCheckTest, FindsALeaderThatMovedBeforeTheMark) {
  CheckWithAMoveBefore(Method::kWrite);
  ExpectEqualWithinASecond();
}

TEST_F(ShardCheckTest, DoesNotWaitForAReplicaThatLeftAfterTheMark) {
  CheckWithAMoveBefore(Method::kReplicaStatus);
  ExpectEqualWithinASecond();
}

TEST_F(ShardCheckTest, DoesNotMixTheDigestsOfTwoMarksAfterThePlacementReplicaHasLeft) {
  const MoveId added = Start(kShard, ReplicaId{}, NodeId{2});
  ASSERT_TRUE(clock().RunUntil([&] { return Ended(added); }));
  down.insert(NodeId{2});
  StartCheck();
  clock().RunFor(1s);
  has_placement_replica_ = false;
  clock().RunFor(10s);
  down.clear();
  clock().RunFor(2s);
  ASSERT_TRUE(answer_) << "the check still waits";
  ASSERT_FALSE(*answer_) << "node 1 gave its digest for an earlier mark than node 2";
  EXPECT_EQ(answer_->error(), Errc::kNotLeader);
}

TEST_F(ShardCheckTest, KeepsItsMarkWhileTheMembersStay) {
  shard(kShard).compared_bytes = 0;
  StartCheck();
  clock().RunFor(20s);
  shard(kShard).compared_bytes.reset();
  ExpectEqualWithinASecond();
  EXPECT_EQ(shard(kShard).marks.size(), 1U);
}

}  // namespace
}  // namespace decree::node
