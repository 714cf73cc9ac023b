// What a TSV export needs beside its rows, because it has neither a header nor expiries.
#pragma once

#include <string>

#include "client/cli/bulk/rows.h"
#include "decree/result.h"

namespace decree::cli {

// What goes before the first record, so that import does not take it for something else.
std::string TsvPreamble(const Record& first);

// The refusal of a key with a TTL. Its code is kImpossible.
Error TsvWouldDropTtl(const std::string& key);

// A line with the command that imports the export exactly. `file` is "-" for a stream.
std::string TsvImportAdvice(const std::string& file);

}  // namespace decree::cli
