// Blocking reads on the calling thread, where the backend can run them. An empty result means that
// the call has to be sent. That is also how an invalid call gets its error.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "decree/client.h"
#include "decree/client_backend.h"

namespace decree::detail {

// Also for an asynchronous get, because it never blocks.
std::optional<Result<Value>> GetCached(const CacheTable& cache, std::string_view key,
                                       const ReadOptions& options);
std::optional<Result<Value>> GetHere(ClientBackend& backend, std::string_view key,
                                     const ReadOptions& options);
// Reuses the memory of `spare`, the rows of an earlier page.
std::optional<ScanPage> ScanHere(ClientBackend& backend, const ScanOptions& options,
                                 std::vector<Row> spare);
std::optional<std::uint64_t> CountHere(ClientBackend& backend, const ScanOptions& options);

// Passes the keys that it cannot read to `request`, which returns one result for each.
using RequestKeys = std::function<std::vector<Result<Value>>(std::vector<std::string>)>;
std::vector<Result<Value>> MultiGetHereOr(ClientBackend& backend, std::vector<std::string> keys,
                                          const ReadOptions& options, const RequestKeys& request);

}  // namespace decree::detail
