// A node's arrival in its cluster and its departure, for decree::Node and decreed. These calls
// block, so they must not run on a thread of the node.
#pragma once

#include <chrono>

#include "decree/result.h"
#include "server/net/server.h"

namespace decree {

// The part of Node::WaitReady that concerns a node that has joined in this run.
Status WaitUntilNewNodeIsReady(net::Server& server, std::chrono::milliseconds timeout);

// As Node::Leave.
Status LeaveCluster(net::Server& server, std::chrono::milliseconds timeout);
// For an ephemeral node. If all nodes stop together, one stays until the others have left it their
// replicas, and then succeeds without leaving. It logs the outcome.
Status LeaveAtStop(net::Server& server, std::chrono::milliseconds timeout);

}  // namespace decree
