#include "server/net/rpc/client_relay.h"

#include <algorithm>
#include <utility>

#include "kv/api/relay.h"

namespace decree::net {

NodeId UnwrapClientRelay(RpcRequest& request) {
  constexpr std::uint64_t kMaxRelayTimeoutMs = 3'600'000;
  if (request.method != Method::kRelay) return {};
  Result<RelayedCall> call = DecodeRequest<Method::kRelay>(request);
  if (!call || !call->to) return {};
  // The destination sees this node as the sender. Only calls that mean the same from a node and
  // from a client may pass, which a kGetMap with a body does not.
  const bool probe = call->request.method == Method::kGetMap && call->request.body.empty();
  if (!probe && !IsShardCall(call->request.method)) return {};
  request = std::move(call->request);
  request.timeout_ms = std::min(request.timeout_ms, kMaxRelayTimeoutMs);
  return call->to;
}

}  // namespace decree::net
