#include "client/src/transport/keys.h"

#include <fstream>
#include <utility>

#include "kv/text/token_file.h"

namespace decree::client {

Result<Keys> LoadKeys(const ClientOptions& options) {
  Keys keys;
  keys.token = options.token;
  if (!options.token_file.empty()) {
    std::ifstream file(options.token_file, std::ios::binary);
    auto token = ReadTokenFile(file);
    if (!token) {
      return Error(Errc::kInvalidArgument, "cannot read a token from the file '" +
                                               options.token_file + "': " + token.error().detail());
    }
    keys.token = std::move(*token);
  }
  const TlsFiles files{options.tls_cert, options.tls_key, options.tls_ca};
  if (!files.any()) return keys;
  if (files.ca.empty()) {
    return Error(Errc::kInvalidArgument, "tls-ca is required to verify the nodes' certificates");
  }
  auto tls = TlsContext::Load(files);
  if (!tls) return tls.error();
  keys.tls = std::move(*tls);
  return keys;
}

}  // namespace decree::client
