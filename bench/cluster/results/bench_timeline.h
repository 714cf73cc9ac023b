// The course of a run of `decree bench rebalance`, as JSON: what was served in each second, when
// each shard moved, what each disk had to do.
#pragma once

#include <vector>

#include "bench/cluster/load/interval.h"
#include "client/cli/output.h"
#include "kv/json/admin_moves.h"

namespace decree::cli {

// An array for each figure: small, and what a plot needs.
json::object SecondsJson(const std::vector<Interval>& seconds);
// A move as the API tells it, in seconds since `began_ms`.
json::object MoveSpanJson(const admin::Move& move, double began_ms);
// Without removed nodes. Operations count where the shard is led.
json::array DisksJson(const admin::Nodes& nodes, const admin::Shards& shards);

}  // namespace decree::cli
