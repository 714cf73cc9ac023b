// Serves Method::kScanShards. Each shard passes its own read barrier on its own worker, and reads
// that wait for the disk run in parallel. To bound memory, each of those reads copies only a share
// of the request's bytes. A shard whose first row is larger reports just its key, and is read again
// if that key is among the first, one such shard at a time.
#pragma once

#include "kv/api/rpc.h"

namespace decree::node {

struct NodeShared;

// Call on the worker of `request.shard`, where `reply` runs too.
void ScanShards(NodeShared& node, const RpcRequest& request, RpcReply reply);

}  // namespace decree::node
