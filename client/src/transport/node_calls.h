// Blocking calls to chosen nodes of a cluster, on connections of their own: what reads whole shards
// must not stand in the way of other calls, and may ask no other node than the one that froze the
// files. Everything else goes through Client, which finds the right node by itself.
#pragma once

#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "client/src/node_caller.h"
#include "client/src/transport/remote_courier.h"
#include "kv/api/rpc.h"
#include "kv/api/shard_map.h"

namespace decree::client {

// Thread-safe, but for the destructor.
class NodeCalls final : public NodeCaller {
 public:
  explicit NodeCalls(std::vector<std::string> endpoints, Keys keys = {});
  ~NodeCalls() override;
  NodeCalls(const NodeCalls&) = delete;
  NodeCalls& operator=(const NodeCalls&) = delete;

  std::future<RpcResponse> Start(NodeId node, RpcRequest request) override;

 private:
  void OnMap(const Map& map) override;

  const std::shared_ptr<IoLoop> loop_;
  const std::shared_ptr<LinkShared> shared_;
  // On the loop's thread only:
  RemoteCourier courier_;
  Map map_;
};

}  // namespace decree::client
