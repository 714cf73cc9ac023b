// What a join adds: the throughput of the calm interval after it, compared with the one before.
#pragma once

#include "bench/cluster/rebalance/recording.h"

namespace decree::cli {

// Empty unless both intervals were measured.
std::optional<report::Capacity> CapacityOf(const Recording& run);

}  // namespace decree::cli
