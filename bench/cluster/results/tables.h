// Renders the report of a benchmark as text. bench/report renders its JSON as a page.
#pragma once

#include "bench/cluster/results/move_report.h"
#include "bench/cluster/results/rebalance_report.h"
#include "bench/cluster/results/serve_report.h"
#include "client/cli/context.h"

namespace decree::cli {

void PrintReport(Context& context, const report::Serve& run);
void PrintReport(Context& context, const report::Move& run);
void PrintReport(Context& context, const report::Rebalance& run);
Table PhaseTable(const std::vector<report::Phase>& phases, Format format);

}  // namespace decree::cli
