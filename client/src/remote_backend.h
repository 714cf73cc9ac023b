// Calls over the network: a thread of its own, a Router for retries, a courier for connections.
#pragma once

#include <cstdint>
#include <memory>

#include "decree/client.h"
#include "decree/client_backend.h"

namespace decree::client {

// Only an ordinary client follows its store to a restored cluster. The others would report a job as
// complete whose earlier writes the restore has lost.
enum class Purpose : std::uint8_t {
  kOrdinary,
  kCommand,  // of the command line
  kBulk,     // as in CallerOptions
  kRestore,  // the nodes serve it while they refuse other clients; it needs format level 8
};

// kInvalidArgument: no endpoint, or one that is not host:port.
Result<std::shared_ptr<ClientBackend>> ConnectRemote(const ClientOptions& options,
                                                     Purpose purpose = Purpose::kOrdinary);

}  // namespace decree::client
