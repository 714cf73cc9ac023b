// The flags that describe a file of records, shared by `import` and `demo`.
#pragma once

#include <CLI/CLI.hpp>

#include "client/cli/input/input_options.h"

namespace decree::cli::input {

// `options` must outlive the parsing of `command`.
void AddInputFlags(CLI::App& command, InputOptions& options);

}  // namespace decree::cli::input
