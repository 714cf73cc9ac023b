// Sends a kSkip to every shard. No call of the client library does that. Blocks.
#pragma once

#include <chrono>
#include <cstdint>

#include "decree/client.h"

namespace decree::bulk {

// Later versions are above those of the time `wall_ms`, and watches from before are reset.
Status SkipVersions(const Client& db, std::uint64_t wall_ms, std::chrono::milliseconds timeout);

}  // namespace decree::bulk
