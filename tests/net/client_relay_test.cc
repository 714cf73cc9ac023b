#include "server/net/rpc/client_relay.h"

#include <gtest/gtest.h>

#include "kv/api/relay.h"
#include "tests/net/certificates.h"
#include "tests/net/native_net.h"

namespace decree::net {
namespace {

TEST(ClientRelayTest, AClientsShardCallsReachTheNodeAsRelays) {
  Net client(0, 0);
  const Net node(7, 1);
  for (const Method method : {Method::kRead, Method::kWatch, Method::kBackupRead}) {
    const RpcRequest relay = RelayedTo(NodeId{2}, {method, ShardId{3}, 60'000, "body"});
    EXPECT_EQ(client.CallAddress(node.address(), relay).body, "echo:" + relay.body);
  }
}

TEST(ClientRelayTest, CallsThatNeedANodeAsTheSenderAreRefused) {
  Net client(0, 0);
  const Net node(7, 1);
  for (const Method method : {Method::kGetMap, Method::kAdmin, Method::kJoin, Method::kCompact,
                              Method::kDestroyReplica, Method::kRelay}) {
    const RpcRequest relay = RelayedTo(NodeId{2}, {method, ShardId{3}, 60'000, "body"});
    EXPECT_EQ(client.CallAddress(node.address(), relay).code, Errc::kUnauthorized);
  }
  EXPECT_TRUE(node.door.requests.empty());
}

TEST(ClientRelayTest, TheInnerCallNeedsTheClientsCredentials) {
  Authority authority;
  const auto node_guard = Guard::Open(authority.Issue("node")).value();
  const auto no_certificate = Guard::Open(authority.OnlyCa()).value();
  const auto certificate = Guard::Open(authority.IssueToClient("app")).value();
  const Net node(7, 1, 0, 0, {}, node_guard.get());
  Net stranger(0, 0, 0, 0, {}, no_certificate.get());
  Net client(0, 0, 0, 0, {}, certificate.get());
  const RpcRequest relay = RelayedTo(NodeId{2}, Ask("key"));
  EXPECT_EQ(stranger.CallAddress(node.address(), relay).code, Errc::kUnauthorized);
  EXPECT_EQ(client.CallAddress(node.address(), relay).code, Errc::kOk);
}

TEST(ClientRelayTest, ANodeThatAwaitsARestoreServesOnlyTheShardCallsOfPeers) {
  Net client(0, 0);
  Net peer(7, 2);
  Net node(7, 1);
  node.door.awaits_restore = true;
  for (const MethodTraits& traits : kMethods) {
    const RpcRequest call{static_cast<Method>(traits.number), ShardId{3}, 60'000, "body"};
    if (!IsForClients(call.method)) continue;
    SCOPED_TRACE(traits.name);
    EXPECT_EQ(peer.CallAddress(node.address(), call).code, Errc::kOk);
    const bool is_data = call.method != Method::kGetMap && call.method != Method::kAdmin;
    EXPECT_EQ(client.CallAddress(node.address(), call).code,
              is_data ? Errc::kUnavailable : Errc::kOk);
    if (!is_data) continue;
    EXPECT_EQ(client.CallAddress(node.address(), RelayedTo(NodeId{2}, call)).detail,
              node::kAwaitsRestore);
  }
}

TEST(ClientRelayTest, TheTimeoutIsBounded) {
  RpcRequest request = RelayedTo(NodeId{2}, Ask("key", UINT64_MAX));
  EXPECT_EQ(UnwrapClientRelay(request), NodeId{2});
  EXPECT_EQ(request.timeout_ms, 3'600'000U);
}

}  // namespace
}  // namespace decree::net
