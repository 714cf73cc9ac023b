// What a client shows the nodes, and knows them by.
#pragma once

#include <memory>

#include "decree/client.h"
#include "kv/auth/tls_context.h"

namespace decree::client {

struct Keys {
  std::shared_ptr<const TlsContext> tls;  // null: connections are plain
  std::string token;                      // empty: none
  // Where they came from, as absolute paths, and the state of those files when they were read.
  TlsFiles tls_files = {};
  std::string token_file = {};
  std::string tls_stamp = {};
  std::string token_stamp = {};
  bool insecure = false;

  // kInvalidArgument: the token would travel to this host in clear text.
  Status CheckTokenMayGoTo(const std::string& host) const;

  // Each reads its files again if they have changed. It keeps what it has if they cannot be used,
  // because a renewal may be half done.
  void RefreshTls();
  void RefreshToken();
};

// kInvalidArgument names what is missing, or the file that cannot be used.
Result<Keys> LoadKeys(const ClientOptions& options);

}  // namespace decree::client
