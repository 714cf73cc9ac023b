// gzip for answers that grow large (RFC 9110, 12.5.3), for clients that would rather have it.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "kv/base/executor.h"
#include "server/net/http/http_message.h"

namespace decree::net {

// Below this gzip saves no packet.
inline constexpr std::size_t kLeastCompressed = 1'024;

// Whether an Accept-Encoding prefers gzip to the bytes as they are, by its q-values.
bool PrefersGzip(std::string_view accept_encoding);

// Passes answers on to `done`, compressed where it was asked for and pays. Caches are told that it
// depends on the request. Works a piece a turn, so that others on this worker do not wait for it.
HttpDone Compressing(Executor& executor, const std::optional<std::string>& accept_encoding,
                     HttpDone done);

}  // namespace decree::net
