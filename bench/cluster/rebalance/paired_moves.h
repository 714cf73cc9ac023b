// decree bench rebalance --paired: on a saturated cluster of constant size, short windows with and
// without moves alternate. The machine's speed drifts too slowly to affect their ratio.
#pragma once

#include "bench/cluster/rebalance/run.h"

namespace decree::cli {

BenchResult<report::Rebalance> RunPairedMoves(Context& context, const RebalanceArgs& args,
                                              const CpuGroups* cpu);

}  // namespace decree::cli
