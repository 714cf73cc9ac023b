// What a client shows the nodes, and knows them by.
#pragma once

#include <memory>

#include "decree/client.h"
#include "kv/auth/tls_context.h"

namespace decree::client {

struct Keys {
  std::shared_ptr<const TlsContext> tls;  // null: connections are plain
  std::string token;                      // empty: none
};

// kInvalidArgument names what is missing, or the file that cannot be used.
Result<Keys> LoadKeys(const ClientOptions& options);

}  // namespace decree::client
