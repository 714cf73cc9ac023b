// A worker runs without a control plane: all it needs is a listener.
#include "server/node/worker/worker_listener.h"

#include <gtest/gtest.h>

#include <memory>
#include <utility>
#include <vector>

#include "server/node/worker/node_shared.h"
#include "tests/node/host_cluster.h"

namespace decree::node {
namespace {

struct RecordingWorkerListener : WorkerListener {
  void OnRequest(NodeId from, RpcRequest, RpcReply) override { senders.push_back(from); }
  void OnStatusRequest(ReplicaKey key, rebalance::ReplicaStatus status, RpcReply) override {
    statuses.emplace_back(key, std::move(status));
  }
  void OnPlacementChanged() override { ADD_FAILURE() << "no replica is open"; }
  void OnTransferReceived(store::Disk&, ReplicaKey, std::shared_ptr<store::Staging>) override {
    ADD_FAILURE() << "no replica is open";
  }
  void OnRepairPostponed(ReplicaKey) override { ADD_FAILURE() << "no replica is open"; }
  void OnReplicaFailed(store::Disk&, ReplicaKey, const Error& error) override {
    ADD_FAILURE() << error.ToString();
  }

  std::vector<NodeId> senders;
  std::vector<std::pair<ReplicaKey, rebalance::ReplicaStatus>> statuses;
};

class WorkerListenerTest : public ::testing::Test {
 protected:
  void Dispatch(RpcRequest request) {
    worker_.requests().Dispatch(NodeId{7}, std::move(request), [this](const RpcResponse& response) {
      replies_.push_back(response.code);
    });
  }

  VirtualExecutor executor_;
  NodeShared node_;
  RecordingWorkerListener listener_;
  std::vector<Errc> replies_;
  Worker worker_{node_, executor_, listener_};
};

TEST_F(WorkerListenerTest, NodeRequestsBypassTheWorkersQueue) {
  Dispatch({Method::kGetMap, ShardId{1}, 1000, {}});
  ASSERT_EQ(listener_.senders.size(), 1U);
  EXPECT_EQ(listener_.senders.front(), NodeId{7});
  EXPECT_TRUE(replies_.empty());
}

TEST_F(WorkerListenerTest, ShardRequestsDoNotReachTheListener) {
  Dispatch({Method::kRead, ShardId{1}, 1000, {}});
  ASSERT_TRUE(executor_.RunUntil([&] { return !replies_.empty(); }));
  EXPECT_EQ(replies_.front(), Errc::kStaleMap);
  EXPECT_TRUE(listener_.senders.empty());
}

TEST_F(WorkerListenerTest, StatusOfAReplicaThatIsNotOpenIsLeftToTheListener) {
  StatusRequest request;
  request.key = {ShardId{1}, ReplicaId{2}};
  Dispatch({Method::kReplicaStatus, request.key.shard, 1000, Encode(request)});
  ASSERT_TRUE(executor_.RunUntil([&] { return !listener_.statuses.empty(); }));
  EXPECT_EQ(listener_.statuses.front().first, request.key);
  EXPECT_FALSE(listener_.statuses.front().second.exists);
  EXPECT_TRUE(replies_.empty());
}

}  // namespace
}  // namespace decree::node
