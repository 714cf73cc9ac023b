// The admin API as typed, blocking calls, for decree::Node.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "decree/client.h"
#include "decree/cluster_status.h"

namespace decree {

inline constexpr std::chrono::milliseconds kNodeAdminTimeout{5000};

// A response with a status from 400 up becomes an error.
Result<AdminReply> Administer(const Client& client, std::string_view method,
                              const std::string& target, const std::string& body = {},
                              std::chrono::milliseconds timeout = kNodeAdminTimeout);

Result<ClusterStatus> ReadClusterStatus(const Client& client);
// These ask at least once, however short the timeout is.
Status WaitForLeaders(const Client& client, std::chrono::milliseconds timeout);
Status WaitForMoveToEnd(const Client& client, std::uint64_t move,
                        std::chrono::milliseconds timeout);

}  // namespace decree
