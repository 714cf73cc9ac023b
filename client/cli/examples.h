// Example command lines for the help and the manual page.
#pragma once

#include <string>
#include <vector>

namespace decree::cli {

// Examples of a command, such as "decree move", and of its subcommands. For "decree" itself, a
// short introductory selection.
std::vector<std::string> ExamplesFor(const std::string& path);

}  // namespace decree::cli
