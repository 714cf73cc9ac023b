// A client that counts what the library does unseen: requests sent again, and why.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "decree/client.h"

namespace decree::cli {

struct RequestCounts {
  std::atomic<std::uint64_t> retries{0};    // requests sent again, for whatever reason
  std::atomic<std::uint64_t> redirects{0};  // refused because another leads or the map was stale
};

Result<Client> ConnectCounting(const ClientOptions& options, std::shared_ptr<RequestCounts> counts);

}  // namespace decree::cli
