// The course of a run of `decree bench rebalance`, as JSON: what was served in each second, when
// each shard moved, what each disk had to do.
#pragma once

#include <vector>

#include "bench/cluster/load/interval.h"
#include "client/cli/output.h"

namespace decree::cli {

// An array for each figure: small, and what a plot needs.
json::object SecondsJson(const std::vector<Interval>& seconds);
// A move as the API tells it, in seconds since `began_ms`.
json::object MoveSpanJson(const json::value& move, double began_ms);
// Of /v1/admin/nodes and /v1/admin/shards. Operations count where the shard is led.
json::array DisksJson(const json::value& nodes, const json::value& shards);

}  // namespace decree::cli
