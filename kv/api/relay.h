// Calls that one node forwards to another, for a caller that cannot reach that node itself.
#pragma once

#include "kv/api/rpc.h"

namespace decree {

// The body of kRelay; the response is that of the inner call. A relay inside a relay is refused,
// unless `to` is 0. That lets the receiver choose a route for the inner relay.
struct RelayedCall {
  NodeId to;
  RpcRequest request;
  DECREE_FIELDS(to, request)
};

// Returns the request unchanged if `to` is 0.
inline RpcRequest RelayedTo(NodeId to, RpcRequest request) {
  if (!to) return request;
  RpcRequest relay{Method::kRelay, request.shard, request.timeout_ms, {}};
  relay.body = Encode(RelayedCall{to, std::move(request)});
  return relay;
}

}  // namespace decree
