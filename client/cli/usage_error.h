// Reports a command line that does not parse, with a suggestion and the help to read.
#pragma once

#include <string>

#include "client/cli/context.h"

namespace decree::cli {

// Each returns the exit status. `app` is the whole parser, after parsing has stopped.

// Also prints the help or the version, which CLI11 reports as errors.
int UsageError(const CLI::App& app, const CLI::ParseError& error, Context& context);
int UnknownOption(const CLI::App& app, const std::string& option, Context& context);
// `word` is not a subcommand of `parent`.
int UnknownCommand(const CLI::App& parent, const std::string& word, Context& context);

}  // namespace decree::cli
