// Reads of pinned views whose rows are on disk only.
#include "server/node/read/view_reader.h"

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "tests/node/host_cluster.h"

namespace decree::node {
namespace {

struct LoggingNode : NodeResources {
  LoggingNode() {
    config.slow_request = 1s;
    config.log = [this](LogLevel /*level*/, std::string_view line) { log += line; };
  }
  std::string log;
};

struct WorkerWithoutCalls : HostEnv {
  using HostEnv::HostEnv;
  void Call(NodeId /*to*/, Channel /*channel*/, RpcRequest /*request*/,
            RpcReply /*reply*/) override {
    ADD_FAILURE();
  }
  void CallShard(ShardId /*shard*/, Method /*method*/, std::string /*body*/, Duration /*timeout*/,
                 std::function<void(Result<CommandResult>)> /*done*/) override {
    ADD_FAILURE();
  }
};

// One reader serves the views of two replicas, as a worker with two disks does.
class ColdViewsTest : public testing::Test {
 protected:
  ColdViewsTest() {
    cluster_.OpenVoters(2);
    Verdict(cluster_.Put("a", "1"));
    cluster_.executor().RunFor(1s);
    for (auto& [id, node] : cluster_.nodes()) node->host->log().Flush();
    cluster_.executor().RunFor(1s);
    for (auto& [id, node] : cluster_.nodes()) node->cold = true;
  }
  void StartGet(std::uint32_t node) {
    reader_.Execute(cluster_.node(node).shard->pinner().Pin(), ReadRequest{"a"},
                    [this](const RpcResponse& response) { ++answers_[ValueOf(response)]; });
  }

  HostCluster cluster_{2};
  LoggingNode resources_;
  WorkerWithoutCalls worker_{resources_, cluster_.executor()};
  ViewReader reader_{worker_};
  std::map<std::string, int> answers_;
};

TEST_F(ColdViewsTest, AHangingDiskFillsOnlyItsOwnQueue) {
  cluster_.node(1).read_delay = 10s;
  for (int i = 0; i < 5000; ++i) StartGet(1);
  StartGet(2);
  cluster_.executor().RunFor(100ms);
  EXPECT_EQ(answers_, (std::map<std::string, int>{{"1", 1}, {"busy", 5000 - 4096}}));
  cluster_.executor().RunFor(30s);
  EXPECT_EQ(answers_["1"], 1 + 4096);
}

TEST_F(ColdViewsTest, ASlowReadCountsAgainstItsDiskAndIsLogged) {
  HostNode& node = cluster_.node(1);
  node.read_delay = 10s;
  StartGet(1);
  const DiskHealth& disk = node.disk_health(*node.disk);
  disk.reads.StalledFor(cluster_.executor().Now());
  cluster_.executor().RunFor(5s);
  EXPECT_GE(disk.reads.StalledFor(cluster_.executor().Now()), 5s);
  cluster_.executor().RunFor(30s);
  EXPECT_EQ(answers_["1"], 1);
  EXPECT_NE(resources_.log.find("slow read"), std::string::npos) << resources_.log;
}

}  // namespace
}  // namespace decree::node
