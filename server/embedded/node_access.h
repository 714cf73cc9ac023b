// How code in a node's own process reaches the node and its cluster, without a socket.
#pragma once

#include <chrono>
#include <future>

#include "client/src/node_caller.h"
#include "server/embedded/local_backend.h"
#include "server/net/server.h"

namespace decree {

inline constexpr std::chrono::milliseconds kBulkTimeout{10'000};  // of each request

NodeGate::Access AccessTo(net::Server& server);

class LocalNodeCaller final : public client::NodeCaller {
 public:
  explicit LocalNodeCaller(NodeGate& gate) : gate_(gate) {}

  std::future<RpcResponse> Start(NodeId node, RpcRequest request) override;

 private:
  NodeGate& gate_;
};

}  // namespace decree
