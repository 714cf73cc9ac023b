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

// Returns the request unchanged if `to` is 0.
inline RpcRequest RelayedTo(NodeId to, RpcRequest request) {
  if (!to) return request;
  RpcRequest relay{Method::kRelay, request.shard, request.timeout_ms, {}};
  relay.body = Encode(RelayedCall{to, std::move(request)});
  return relay;
}

}  // namespace decree
