// decree bench get --cache: blocking gets of a client with a cache, in turns with one without.
#pragma once

#include "bench/cluster/bench_serve.h"
#include "bench/cluster/results/serve_report.h"

namespace decree::cli {

// `in_flight` counts threads.
struct CacheBenchArgs : ServeBenchArgs {};

BenchResult<report::Serve> RunBench(Context& context, const CacheBenchArgs& args);

}  // namespace decree::cli
