#include "client/cli/help.h"

#include <algorithm>
#include <sstream>

#include "client/cli/examples.h"
#include "kv/base/check.h"

namespace decree::cli {
namespace {

constexpr std::size_t kHelpWidth = 80;
constexpr std::size_t kOptionColumn = 32;

// Wraps `text` into a column that starts at `indent`, with `label` to its left. A label that does
// not fit gets a line of its own.
std::string HelpEntry(const std::string& label, std::size_t indent, const std::string& text) {
  DECREE_CHECK(indent < kHelpWidth);
  const bool fits = label.empty() || label.size() + 2 <= indent;
  std::string entry = fits ? "" : label + '\n';
  std::string line = fits ? label : "";
  line.resize(indent, ' ');
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    if (line.size() > indent && line.size() + 1 + word.size() > kHelpWidth) {
      entry += line + '\n';
      line.assign(indent, ' ');
    }
    if (line.size() > indent) line += ' ';
    line += word;
  }
  return entry + line + '\n';
}

bool IsPositional(const OptionWords& option) {
  DECREE_CHECK(!option.names.empty());
  return !option.names.front().starts_with('-');
}

std::string OptionList(const std::string& heading, const std::vector<OptionWords>& options) {
  if (options.empty()) return {};
  std::string list = '\n' + heading + ":\n";
  for (const OptionWords& option : options) {
    std::string label = "  " + Joined(option.names, ", ");
    if (!IsPositional(option) && !option.value.empty()) label += " " + ValueSyntax(option);
    if (!option.fallback.empty()) label += " (default " + option.fallback + ")";
    list += HelpEntry(label, kOptionColumn, OptionHelp(option));
  }
  return list;
}

}  // namespace

std::string Synopsis(const CommandWords& command) {
  std::string line = command.path + " [OPTIONS]";
  for (const OptionWords& argument : command.arguments) {
    const std::string name = argument.names.front() + (argument.repeated ? "..." : "");
    line += argument.required ? " " + name : " [" + name + "]";
  }
  if (!command.commands.empty()) line += command.needs_command ? " COMMAND" : " [COMMAND]";
  return line;
}

// The commands of a group are adjacent, because they are added together.
std::string CommandList(const std::vector<CommandWords>& commands) {
  std::size_t longest = 0;
  for (const CommandWords& command : commands) longest = std::max(longest, command.name.size());
  std::string list;
  std::string group;
  for (const CommandWords& command : commands) {
    if (command.group != group) list += '\n' + command.group + ":\n";
    group = command.group;
    const std::string summary = command.about.substr(0, command.about.find('\n'));
    list += HelpEntry("  " + command.name, longest + 4, summary);
  }
  return list;
}

std::string ValueSyntax(const OptionWords& option) {
  return option.choices.empty() ? option.value : Joined(option.choices, "|");
}

std::string OptionHelp(const OptionWords& option) {
  std::string text = option.about;
  if (IsPositional(option) && !option.choices.empty()) {
    text += " Choices: " + Joined(option.choices, ", ") + ".";
  }
  if (!IsPositional(option) && option.required) text += " Required.";
  if (!option.range.empty()) text += " Range: " + option.range + ".";
  if (!option.excludes.empty()) {
    text += " Cannot be combined with " + Joined(option.excludes, " or ") + ".";
  }
  if (!option.environment.empty()) text += " Environment: " + option.environment + ".";
  return text;
}

std::string HelpText(const CommandWords& command) {
  const bool top_level = command.path == command.name;
  std::string help;
  std::istringstream paragraphs(command.about);
  for (std::string paragraph; std::getline(paragraphs, paragraph);) {
    help += HelpEntry("", 0, paragraph) + '\n';
  }
  help += "Usage: " + Synopsis(command) + '\n';
  help += CommandList(command.commands);
  help += OptionList("Arguments", command.arguments);
  help += OptionList(top_level ? "Global options" : "Options", command.options);
  const std::vector<std::string> examples = ExamplesFor(command.path);
  if (!examples.empty()) help += "\nExamples:\n  " + Joined(examples, "\n  ") + '\n';
  help += '\n';
  if (!command.commands.empty()) {
    help += "Run `" + command.path + " COMMAND --help` for details on a command.\n";
  }
  if (!top_level) help += "Run `decree --help` for global options such as --endpoints and -o.\n";
  return help;
}

}  // namespace decree::cli
