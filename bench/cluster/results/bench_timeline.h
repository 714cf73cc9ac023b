// The course of a run of `decree bench rebalance`: what was served in each second, when
// each shard moved, what each disk had to do.
#pragma once

#include <vector>

#include "bench/cluster/load/interval.h"
#include "bench/cluster/results/rebalance_report.h"
#include "kv/json/admin_moves.h"

namespace decree::cli {

report::EachSecond EachSecondOf(const std::vector<Interval>& seconds);
// A move as the API tells it, in seconds since `began_ms`.
report::MoveSpan SpanOf(const admin::Move& move, double began_ms);
// Without removed nodes. Operations count where the shard is led.
std::vector<report::DiskLoad> DiskLoads(const admin::Nodes& nodes, const admin::Shards& shards);

}  // namespace decree::cli
