// Calls over the network: a thread of its own, a Router for retries, a courier for connections.
#pragma once

#include <memory>

#include "decree/client.h"
#include "decree/client_backend.h"

namespace decree::client {

// kInvalidArgument: no endpoint, or one that is not host:port.
// `bulk`: as in CallerOptions.
Result<std::shared_ptr<ClientBackend>> ConnectRemote(const ClientOptions& options,
                                                     bool bulk = false);

}  // namespace decree::client
