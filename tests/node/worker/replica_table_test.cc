// Each opening of a replica reads all that its former life has written.
#include "server/node/worker/replica_table.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "server/node/worker/node_shared.h"
#include "tests/node/host_cluster.h"

namespace decree::node {
namespace {

class ReplicaTableTest : public ::testing::Test, private WorkerListener {
 protected:
  ReplicaTableTest() {
    node_.format_level = kNewestFormatLevel;
    node_.node_id = 1;
    node_.move_gates[&disk_];
    node_.disk_health[&disk_];
    node_.space_ledgers.try_emplace(&disk_, std::make_shared<SpaceLedger>());
    WorkerListener& listener = *this;
    node_.workers.push_back(std::make_unique<Worker>(node_, executor_, listener));
  }
  ~ReplicaTableTest() override { node_.workers.front()->CloseAll(); }

  ReplicaTable& table() { return node_.workers.front()->replicas(); }
  void Restart(const std::function<void()>& then = [] {}) {
    const consensus::Config genesis{
        .epoch = Epoch{1}, .start = Slot{1}, .voters = {{kKey.replica, NodeId{1}}}};
    table().Open({.disk = &disk_,
                  .key = kKey,
                  .genesis = genesis,
                  .restarts = true,
                  .done = [this, then](const Status& opened) {
                    EXPECT_TRUE(opened);
                    lives_.push_back(table().FindHost(kKey)->replica().promised());
                    then();
                  }});
  }

  static constexpr ReplicaKey kKey{ShardId{0}, ReplicaId{1}};
  VirtualExecutor executor_;
  Duration disk_delay_ = 1ms;
  std::vector<consensus::Ballot> lives_;  // the promise with which each began
  store::MemDisk disk_{{.background = [this](Task task) {
    executor_.RunAt(executor_.Now() + disk_delay_, std::move(task));
  }}};
  NodeShared node_;

 private:
  void OnRequest(NodeId, RpcRequest, RpcReply) override {}
  void OnStatusRequest(ReplicaKey, rebalance::ReplicaStatus, RpcReply) override {}
  void OnPlacementChanged() override {}
  void OnTransferReceived(store::Disk&, ReplicaKey, std::shared_ptr<store::Staging>) override {}
  void OnRepairPostponed(ReplicaKey) override {}
  void OnReplicaFailed(store::Disk&, ReplicaKey, const Error& error) override {
    ADD_FAILURE() << error.ToString();
  }
};

TEST_F(ReplicaTableTest, ARestartWaitsForAPromiseThatIsStillBeingSynced) {
  Restart([this] { disk_delay_ = 5s; });
  const auto has_promised = [this] {
    const auto host = table().FindHost(kKey);
    return host && host->replica().promised();
  };
  ASSERT_TRUE(executor_.RunUntil(has_promised));
  const consensus::Ballot promised = table().FindHost(kKey)->replica().promised();
  disk_delay_ = 1ms;
  Restart();
  ASSERT_TRUE(executor_.RunUntil([this] { return lives_.size() == 2; }));
  EXPECT_EQ(lives_.back(), promised);
}

TEST_F(ReplicaTableTest, OverlappingOpeningsRunInTurn) {
  std::vector<int> order;
  for (int i = 0; i < 3; ++i) Restart([&order, i] { order.push_back(i); });
  ASSERT_TRUE(executor_.RunUntil([&] { return order.size() == 3; }));
  EXPECT_TRUE(std::ranges::is_sorted(order));
  EXPECT_TRUE(executor_.RunUntil([this] { return table().FindHost(kKey)->leading(); }));
}

}  // namespace
}  // namespace decree::node
