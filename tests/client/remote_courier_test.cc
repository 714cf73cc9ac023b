#include "client/src/transport/remote_courier.h"

#include <gtest/gtest.h>

#include <atomic>

#include "client/src/transport/node_calls.h"
#include "kv/api/relay.h"
#include "tests/client/fake_server.h"

namespace decree::client {
namespace {

// The endpoint is node 1. Nodes 1 and 2 advertise an address that accepts connections and never
// answers.
class RemoteCourierTest : public ::testing::Test {
 protected:
  void Connect() {
    server_ = std::make_unique<test::FakeServer>(
        [this](const RpcRequest& request, const auto& respond) { respond(Answer(request)); },
        ClusterId{77});
    calls_ = std::make_unique<NodeCalls>(std::vector{server_->address()});
    ASSERT_TRUE(calls_->FetchMap(60s));
  }
  // A loaded machine may give up on the direct connection before the probe is answered.
  RpcResponse Read(std::uint32_t node, int tries = 1) {
    RpcResponse response = calls_->Call(NodeId{node}, {Method::kRead, ShardId{1}, 60'000, "key"});
    if (response.code == Errc::kOk || tries == 1) return response;
    return Read(node, tries - 1);
  }
  RpcResponse Answer(const RpcRequest& request) {
    if (request.method == Method::kRead) return test::FakeServer::Ok("local " + request.body);
    if (request.method == Method::kGetMap) {
      const std::string address = "127.0.0.1:" + std::to_string(mute_.local_endpoint().port());
      ShardMap map{.cluster = ClusterId{77}, .version = 1, .shards = {{}}};
      map.nodes = {{NodeId{1}, address, ""}, {NodeId{2}, address, ""}};
      return test::FakeServer::Ok(Encode(map));
    }
    const RelayedCall call = Decode<RelayedCall>(request.body).value();
    if (call.request.method != Method::kGetMap) ++relayed_;
    if (!node_2_is_up_) return {.code = Errc::kUnavailable};
    return test::FakeServer::Ok("node " + ToString(call.to) + " " + call.request.body);
  }

  boost::asio::io_context io_;
  boost::asio::ip::tcp::acceptor mute_{io_, {boost::asio::ip::make_address("127.0.0.1"), 0}};
  std::atomic<bool> node_2_is_up_{true};
  std::atomic<int> relayed_{0};
  std::unique_ptr<test::FakeServer> server_;
  std::unique_ptr<NodeCalls> calls_;
};

TEST_F(RemoteCourierTest, AnEndpointThatIsTheNodeIsUsedDirectly) {
  Connect();
  EXPECT_EQ(Read(1).body, "local key");
}

TEST_F(RemoteCourierTest, CallsAreRelayedOnlyWhileTheEndpointReachesTheNode) {
  Connect();
  EXPECT_EQ(Read(2, 100).body, "node 2 key");
  node_2_is_up_ = false;
  EXPECT_EQ(Read(2, 3).code, Errc::kUnavailable);
  EXPECT_EQ(relayed_, 2);
}

// Waiting for the first endpoint would end in kUnavailable, because a call is made once.
TEST_F(RemoteCourierTest, ACallForAnyNodePassesAnEndpointThatNeverGreets) {
  Connect();
  const std::string frozen = "127.0.0.1:" + std::to_string(mute_.local_endpoint().port());
  NodeCalls calls({frozen, server_->address()});
  EXPECT_EQ(calls.Call(NodeId{}, {Method::kRead, ShardId{1}, 60'000, "key"}).body, "local key");
}

TEST_F(RemoteCourierTest, EndpointsOfTwoClustersAreRefusedUntilOneHasGone) {
  Connect();
  auto other = std::make_unique<test::FakeServer>(
      [](const RpcRequest&, const auto& respond) { respond(test::FakeServer::Ok("other")); },
      ClusterId{78});
  const auto port = other->port();
  NodeCalls calls({other->address(), server_->address()});
  const RpcRequest read{Method::kRead, ShardId{1}, 60'000, "key"};
  EXPECT_EQ(calls.Call(NodeId{}, read).code, Errc::kWrongCluster);
  other.reset();
  EXPECT_EQ(calls.Call(NodeId{}, read).body, "local key");
}

}  // namespace
}  // namespace decree::client
