// Renders the JSON report of any benchmark as text. bench/report renders the same JSON as a page.
#pragma once

#include "client/cli/context.h"

namespace decree::cli {

void PrintReport(Context& context, const json::value& report);
Table IntervalTable(const json::array& intervals);  // of IntervalJson records

}  // namespace decree::cli
