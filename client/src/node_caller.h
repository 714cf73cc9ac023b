// Blocking calls to chosen nodes of a cluster, from a client or from an embedded node.
#pragma once

#include <chrono>
#include <future>
#include <memory>
#include <utility>

#include "kv/api/rpc.h"
#include "kv/api/shard_map.h"

namespace decree::client {

// Thread-safe, except for the destructor.
class NodeCaller {
 public:
  using Map = std::shared_ptr<const ShardMap>;
  virtual ~NodeCaller() = default;

  // Node 0 stands for any node. Failures are those of Courier::Call. The caller need not wait.
  virtual std::future<RpcResponse> Start(NodeId node, RpcRequest request) = 0;
  RpcResponse Call(NodeId node, RpcRequest request) {
    return Start(node, std::move(request)).get();
  }
  // The map as some node knows it now. Later calls use its addresses.
  Result<Map> FetchMap(std::chrono::milliseconds timeout);

 private:
  virtual void OnMap(const Map& /*map*/) {}
};

}  // namespace decree::client
