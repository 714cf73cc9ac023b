#include "client/cli/usage_error.h"

#include <ostream>
#include <utility>

#include "client/cli/command_tree.h"
#include "client/cli/help.h"
#include "kv/base/shell_word.h"
#include "kv/base/suggest.h"

namespace decree::cli {
namespace {

// What other tools call a command. An entry applies where its command exists.
constexpr std::pair<std::string_view, std::string_view> kCommandSynonyms[] = {
    {"ls", "list"},     {"ls", "scan"},     {"list", "scan"},   {"keys", "scan"},
    {"rm", "remove"},   {"rm", "del"},      {"remove", "del"},  {"delete", "remove"},
    {"txn", "batch"},   {"load", "import"}, {"dump", "export"}, {"health", "status"},
    {"info", "status"}, {"member", "node"}, {"incr", "add"},    {"expire", "touch"}};

const CLI::App& InnermostCommand(const CLI::App& app) {
  const CLI::App* command = &app;
  while (!command->get_subcommands().empty()) command = command->get_subcommands().front();
  return *command;
}

std::string HelpHint(const CommandWords& command, const std::string& suggestion = {}) {
  const std::string help = "`" + command.path + " --help`";
  return suggestion.empty() ? "see " + help : "did you mean `" + suggestion + "`? See " + help;
}

std::string NearestCommand(const CommandWords& parent, const std::string& word) {
  std::vector<std::string> names;
  names.reserve(parent.commands.size());
  for (const CommandWords& command : parent.commands) names.push_back(command.name);
  for (const auto& [synonym, name] : kCommandSynonyms) {
    const bool exists = std::find(names.begin(), names.end(), name) != names.end();
    if (synonym == word && exists) return std::string(name);
  }
  // "decree drain" is meant as "decree node drain".
  for (const CommandWords& command : parent.commands) {
    for (const CommandWords& below : command.commands) {
      if (below.name == word) return command.name + " " + below.name;
    }
  }
  return NearestWord(word, names);
}

// Options of the enclosing commands apply too.
std::string NearestOption(const CLI::App& command, const std::string& option) {
  std::vector<std::string> names;
  for (const CLI::App* app = &command; app != nullptr; app = app->get_parent()) {
    for (const CLI::Option* known : app->get_options()) {
      names.insert(names.end(), known->get_lnames().begin(), known->get_lnames().end());
    }
  }
  const std::string name = option.substr(0, option.find('='));
  const std::size_t dashes = std::min(name.find_first_not_of('-'), name.size());
  const std::string nearest = NearestWord(name.substr(dashes), names);
  return nearest.empty() ? nearest : "--" + nearest;
}

// A URL can hold a password or a token.
std::string ShownArgument(const std::string& word) {
  const std::size_t scheme_end = word.find("://");
  const bool may_be_secret =
      scheme_end != std::string::npos && word.find_first_of("@?", scheme_end) != std::string::npos;
  return Excerpt(may_be_secret ? word.substr(0, scheme_end) + "://..." : word);
}

// "decree backup list URL" is meant as "decree backups list URL". Empty if there is no such
// command.
std::string PluralCommand(const CLI::App& program, const CLI::App& command) {
  const CommandWords all = WordsOf(program);
  const auto plural =
      std::ranges::find(all.commands, command.get_name() + "s", &CommandWords::name);
  if (plural == all.commands.end()) return {};
  for (const CLI::Option* option : OwnOptions(command)) {
    if (option->nonpositional() || option->count() == 0) continue;
    const auto meant =
        std::ranges::find(plural->commands, option->results().front(), &CommandWords::name);
    if (meant != plural->commands.end()) return meant->path;
  }
  return {};
}

int UnexpectedArgument(const CommandWords& command, const std::string& word, Context& context) {
  const bool has_prefix = std::ranges::any_of(
      command.options, [](const OptionWords& option) { return option.names.back() == "--prefix"; });
  // A word that is shortened or hidden in the message would be another prefix.
  const std::string prefix = ShownArgument(word) == Printable(word) ? ShellWord(word) : "PREFIX";
  const std::string hint = has_prefix && command.arguments.empty()
                               ? HelpHint(command, command.path + " --prefix " + prefix)
                               : "the usage is `" + Synopsis(command) + "`; " + HelpHint(command);
  return context.FailWith(kExitUsage, "unexpected argument '" + ShownArgument(word) + "'", hint);
}

int MissingCommand(const CommandWords& parent, Context& context) {
  context.FailWith(kExitUsage, "a command is required", HelpHint(parent));
  context.err << CommandList(parent.commands);
  return kExitUsage;
}

}  // namespace

int UnknownOption(const CLI::App& app, const std::string& option, Context& context) {
  const CLI::App& command = InnermostCommand(app);
  // A word with two dashes was almost certainly meant as an option.
  const std::string hint =
      option.starts_with("--")
          ? HelpHint(WordsOf(command), NearestOption(command, option))
          : HelpHint(WordsOf(command)) + "; put -- before a value that begins with a dash";
  return context.FailWith(kExitUsage, "unknown option '" + ShownArgument(option) + "'", hint);
}

int UnknownCommand(const CLI::App& parent, const std::string& word, Context& context) {
  const CommandWords words = WordsOf(parent);
  const std::string nearest = NearestCommand(words, word);
  return context.FailWith(kExitUsage, "unknown command '" + ShownArgument(word) + "'",
                          HelpHint(words, nearest.empty() ? "" : words.path + " " + nearest));
}

// CLI11 says of a mistyped command only that one is required, or that an argument is unexpected.
int UsageError(const CLI::App& app, const CLI::ParseError& error, Context& context) {
  const std::vector<std::string> unknown = app.remaining(true);
  const CLI::App& command = InnermostCommand(app);
  if (const std::string meant = PluralCommand(app, command); !unknown.empty() && !meant.empty()) {
    return context.FailWith(kExitUsage,
                            "unexpected argument '" + ShownArgument(unknown.front()) + "'",
                            "did you mean `" + meant + "`?");
  }
  if (!unknown.empty() && unknown.front().starts_with('-')) {
    return UnknownOption(app, unknown.front(), context);
  }
  if (error.get_exit_code() == 0) return app.exit(error, context.out, context.err);
  const CommandWords words = WordsOf(command);
  if (!unknown.empty() && !words.commands.empty() && words.arguments.empty()) {
    return UnknownCommand(command, unknown.front(), context);
  }
  if (!unknown.empty() && dynamic_cast<const CLI::ExtrasError*>(&error) != nullptr) {
    return UnexpectedArgument(words, unknown.front(), context);
  }
  if (words.needs_command && dynamic_cast<const CLI::RequiredError*>(&error) != nullptr) {
    return MissingCommand(words, context);
  }
  return context.FailWith(kExitUsage, error.what(), HelpHint(words));
}

}  // namespace decree::cli
