// What a join adds: the throughput of the calm interval after it, compared with the one before.
#pragma once

#include "bench/cluster/rebalance/recording.h"

namespace decree::cli {

// The report's `capacity`, with its sentences in `text`. Null unless both intervals were measured.
json::value CapacityJson(const Recording& run);

}  // namespace decree::cli
