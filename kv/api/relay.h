// Calls that one node forwards to another, for a caller that cannot reach that node itself.
#pragma once

#include <cstdint>

#include "kv/api/rpc.h"

namespace decree {

// The body of kRelay; the response is that of the inner call. A relay inside a relay is refused,
// unless `to` is 0. From format level 4, that lets the receiver choose a route for the inner relay.
struct RelayedCall {
  NodeId to;
  RpcRequest request;
  DECREE_FIELDS(to, request)
};

// Nodes that speak an older protocol relay calls only for other nodes.
inline constexpr std::uint64_t kClientRelayProtocol = 2;

// The client calls that only a node with a replica of the shard can answer.
inline bool IsShardCall(Method method) {
  switch (method) {
    case Method::kWrite:
    case Method::kRead:
    case Method::kScan:
    case Method::kWatch:
    case Method::kSubscribe:
    case Method::kReadMany:
    case Method::kScanShards:
    case Method::kBackupSlot:
    case Method::kBackupOpen:
    case Method::kBackupRead:
    case Method::kBackupClose:
      return true;
    default:
      return false;
  }
}

// Returns the request unchanged if `to` is 0.
inline RpcRequest RelayedTo(NodeId to, RpcRequest request) {
  if (!to) return request;
  RpcRequest relay{Method::kRelay, request.shard, request.timeout_ms, {}};
  relay.body = Encode(RelayedCall{to, std::move(request)});
  return relay;
}

}  // namespace decree
