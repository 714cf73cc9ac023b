// help, version: the same as --help and --version.
#include <algorithm>
#include <iostream>

#include "client/cli/context.h"
#include "client/cli/help.h"
#include "client/cli/usage_error.h"

namespace decree::cli {
namespace {

int PrintHelpOf(Context& context, const CLI::App& app, const std::vector<std::string>& path) {
  const CLI::App* command = &app;
  for (const std::string& word : path) {
    const auto named = command->get_subcommands(
        [&word](const CLI::App* below) { return below->check_name(word); });
    if (named.empty()) return UnknownCommand(*command, word, context);
    command = named.front();
  }
  context.out << HelpText(WordsOf(*command));
  return kExitOk;
}

int PrintProgramVersion(Context& context) {
  if (context.json_wanted()) {
    context.out << JsonText(json::object{{"version", DECREE_VERSION}}) << '\n';
  } else {
    context.out << DECREE_VERSION "\n";
  }
  return kExitOk;
}

}  // namespace

void AddHelpCommands(CLI::App& app, Context& context) {
  auto path = std::make_shared<std::vector<std::string>>();
  auto* help = app.add_subcommand("help", "Print the help of the program or of a command.");
  help->add_option("COMMAND", *path, "A command, such as put or move start.");
  help->callback([&app, &context, path] {
    context.run = [&app, path](Context& c) { return PrintHelpOf(c, app, *path); };
  });
  app.add_subcommand("version", "Print the version of this program.")->callback([&context] {
    context.run = PrintProgramVersion;
  });
}

}  // namespace decree::cli
