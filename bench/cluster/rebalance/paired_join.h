// decree bench rebalance --paired --node-cpu --grow: two equal clusters are saturated at the same
// time, and nodes join one of them. The machine's speed affects both alike.
#pragma once

#include "bench/cluster/rebalance/run.h"

namespace decree::cli {

// `cpu` has the groups of `args.node_cpu`, and then those of the control cluster.
BenchResult<report::Rebalance> RunPairedJoin(Context& context, const RebalanceArgs& args,
                                             const CpuGroups& cpu);

}  // namespace decree::cli
