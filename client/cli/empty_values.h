// An unset shell variable must not widen a command, as an empty --prefix would, or turn off TLS.
// So no option and no environment variable may be empty. Positional arguments may.
#pragma once

#include <CLI/CLI.hpp>
#include <optional>
#include <string>
#include <vector>

namespace decree::cli {

// Each returns the name of an option or variable that is empty.

// Finds `--name=`. Call it before parsing, which would take the next argument for the value.
std::optional<std::string> FindEmptyAssignment(const std::vector<std::string>& arguments);
// `app` has parsed the command line.
std::optional<std::string> FindEmptyOption(const CLI::App& app);

}  // namespace decree::cli
