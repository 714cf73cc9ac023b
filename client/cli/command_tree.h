// The commands and options of the command line as plain data, for the help, completion scripts and
// the manual: read from the parser itself, so that none can differ from what it takes.
#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

namespace decree::cli {

struct OptionWords {
  std::vector<std::string> names;    // "-o", "--output"; of an argument: its one name, "KEY"
  std::string value;                 // what it takes, "TEXT"; empty: nothing, it is a flag
  std::vector<std::string> choices;  // all that it takes; empty: anything
  std::string about;
  std::string fallback;               // its default; empty: none
  std::string environment;            // the variable that it is read from; empty: none
  std::string range;                  // "1 to 16"; empty: none
  std::vector<std::string> excludes;  // options that it cannot be combined with
  bool required = false;
  bool repeated = false;  // accepts several values
};

struct CommandWords {
  std::string path;   // "decree move start"
  std::string name;   // "start"
  std::string group;  // heading under which its parent lists it
  std::string about;  // a one-line summary, then one line per paragraph
  bool needs_command = false;
  std::vector<OptionWords> arguments;
  std::vector<OptionWords> options;
  std::vector<CommandWords> commands;
};

std::string Joined(const std::vector<std::string>& words, const char* between);

// What CLI11 must be given so that it reads `value`.
std::string EscapeForParser(const std::string& value);

// Without the global options, which newer versions of CLI11 list for every command.
std::vector<const CLI::Option*> OwnOptions(const CLI::App& app);

// Without what is hidden, in the order of --help.
CommandWords WordsOf(const CLI::App& app);

}  // namespace decree::cli
