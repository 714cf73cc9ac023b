// Which calls a node relays on behalf of a client (kv/api/relay.h).
#pragma once

#include "kv/api/rpc.h"

namespace decree::net {

// If `request` is a relay that a client may send, replaces it with the inner call and returns the
// destination. The caller then applies the client's permissions and limits to that call. Otherwise
// returns 0 and changes nothing.
NodeId UnwrapClientRelay(RpcRequest& request);

}  // namespace decree::net
