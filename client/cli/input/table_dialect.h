// Detects the separator, the quoting and the line endings of a CSV or TSV file.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/cli/input/input_options.h"
#include "client/cli/input/record_source.h"
#include "client/cli/input/row_reader.h"

namespace decree::cli::input {

// The separator that a first line such as "sep=;" declares to Excel.
std::optional<char> DeclaredSeparator(const Sample& sample);

// The first rows of the sample, up to the first error.
std::vector<TableRow> SampleRows(const Sample& sample, const Dialect& dialect);

Result<Dialect> DetectDialect(const Sample& sample, const InputOptions& options);

// An error if the rows of a file without a header can be split in another way, and no flag decides.
Status CheckSeparator(const Sample& sample, const InputOptions& options, char separator);

std::string SeparatorName(char separator);  // as --separator takes it

}  // namespace decree::cli::input
