#include "client/cli/empty_values.h"

#include <algorithm>
#include <cstdlib>

namespace decree::cli {
namespace {

bool IsEmptyVariable(const std::string& name) {
  const char* const value = std::getenv(name.c_str());  // NOLINT(concurrency-mt-unsafe): no setenv
  return value != nullptr && *value == '\0';
}

}  // namespace

std::optional<std::string> FindEmptyAssignment(const std::vector<std::string>& arguments) {
  for (const std::string& argument : arguments) {
    if (argument == "--") break;
    if (argument.starts_with("--") && argument.find('=') == argument.size() - 1) {
      return argument.substr(0, argument.size() - 1);
    }
  }
  return std::nullopt;
}

std::optional<std::string> FindEmptyOption(const CLI::App& app) {
  std::vector<const CLI::App*> commands = {&app};
  while (!commands.empty()) {
    const CLI::App& command = *commands.back();
    commands.pop_back();
    for (const CLI::Option* option : command.get_options()) {
      const std::string name = option->get_name();
      if (!option->nonpositional() && name != "FILE" && name != "FOLDER") continue;
      if (std::ranges::any_of(option->results(), &std::string::empty)) return option->get_name();
      std::string variable = option->get_envname();
      if (option->count() == 0 && IsEmptyVariable(variable)) return variable;
    }
    for (const CLI::App* chosen : command.get_subcommands()) commands.push_back(chosen);
  }
  // No option stands for it, because other users can see a command line.
  if (app.count("--token-file") == 0 && IsEmptyVariable("DECREE_TOKEN")) return "DECREE_TOKEN";
  return std::nullopt;
}

}  // namespace decree::cli
