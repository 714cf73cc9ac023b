// Lays out --help. CLI11's own formatter prints internal type names and differs between versions.
#pragma once

#include <string>

#include "client/cli/command_tree.h"

namespace decree::cli {

// The help of the program or of one command, wrapped at 80 columns.
std::string HelpText(const CommandWords& command);

// The commands with their summaries, under the headings of their groups.
std::string CommandList(const std::vector<CommandWords>& commands);

// "decree put [OPTIONS] KEY VALUE"
std::string Synopsis(const CommandWords& command);

// What follows an option's name: "N" or "jsonl|tsv". Empty for a flag.
std::string ValueSyntax(const OptionWords& option);

// An option's description, followed by its constraints and its environment variable.
std::string OptionHelp(const OptionWords& option);

}  // namespace decree::cli
