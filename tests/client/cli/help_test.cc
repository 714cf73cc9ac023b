// The help is complete and readable, its examples parse, and usage errors point to it.
#include "client/cli/help.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sstream>

#include "client/cli/context.h"
#include "client/cli/examples.h"

namespace decree::cli {
namespace {

using testing::EndsWith;
using testing::HasSubstr;
using testing::Not;

struct CliParser {
  CliParser() { DefineCli(app, context); }

  std::stringstream stream;
  Context context{stream, stream, stream};
  CLI::App app;
};

void CollectCommands(const CommandWords& command, std::vector<CommandWords>* all) {
  all->push_back(command);
  for (const CommandWords& below : command.commands) CollectCommands(below, all);
}

std::vector<CommandWords> AllCommands() {
  std::vector<CommandWords> all;
  CollectCommands(WordsOf(CliParser().app), &all);
  return all;
}

std::string CliOutput(const std::vector<std::string>& arguments, int status = kExitOk) {
  std::stringstream stream;
  Context context(stream, stream, stream);
  EXPECT_EQ(RunCli(arguments, context), status);
  return stream.str();
}

TEST(HelpTest, EveryCommandHasAGroupAndAnExample) {
  const CliParser parser;
  const std::string help = CliOutput({"--help"});
  for (const CLI::App* command : parser.app.get_subcommands([](const CLI::App*) { return true; })) {
    SCOPED_TRACE(command->get_name());
    EXPECT_THAT(command->get_group(), testing::AnyOf("Data", "Import, export and backup", "Cluster",
                                                     "Rebalancing", "Tools"));
    EXPECT_THAT(help, HasSubstr("\n" + command->get_group() + ":\n"));
    EXPECT_THAT(help, HasSubstr("\n  " + command->get_name() + " "));
    EXPECT_THAT(HelpText(WordsOf(*command)), HasSubstr("\nExamples:\n"));
  }
}

TEST(HelpTest, EveryCommandAndOptionIsDescribedByASentence) {
  const auto sentence = testing::AllOf(testing::ContainsRegex("^[A-Z]"), EndsWith("."));
  for (const CommandWords& command : AllCommands()) {
    SCOPED_TRACE(command.path);
    EXPECT_THAT(command.about, sentence);
    for (const auto* options : {&command.arguments, &command.options}) {
      for (const OptionWords& option : *options) {
        EXPECT_THAT(option.about, sentence) << option.names.front();
      }
    }
  }
}

TEST(HelpTest, FitsATerminalAndHidesParserTypes) {
  for (const CommandWords& command : AllCommands()) {
    std::istringstream help(HelpText(command));
    for (std::string line; std::getline(help, line);) {
      EXPECT_LE(line.size(), 80u) << line;
      for (const char* type : {"UINT", " INT", "FLOAT", "TEXT", "e+0"}) {
        EXPECT_THAT(line, Not(HasSubstr(type))) << command.path;
      }
    }
  }
}

TEST(HelpTest, ShowsValuesDefaultsAndCaveats) {
  const std::string help = CliOutput({"import", "--help"});
  EXPECT_THAT(help, HasSubstr("Usage: decree import [OPTIONS] FILE\n"));
  EXPECT_THAT(help, HasSubstr("--in-flight N (default 4096)"));
  EXPECT_THAT(help, HasSubstr("100000."));
  EXPECT_THAT(help, HasSubstr("escapes"));
  EXPECT_THAT(CliOutput({"export", "--help"}), HasSubstr("expires_at"));
  EXPECT_THAT(CliOutput({"move", "start", "--help"}), HasSubstr("--to NODE[:DISK] "));
  EXPECT_THAT(CliOutput({"--help"}), HasSubstr("--endpoints HOST:PORT,... "));
}

// Parsing selects a command but does not run it.
TEST(HelpTest, EveryExampleParses) {
  constexpr std::string_view kProgram = "decree ";
  for (const CommandWords& command : AllCommands()) {
    for (const std::string& example : ExamplesFor(command.path)) {
      const std::string rest = example.substr(example.find(kProgram) + kProgram.size());
      CliParser parser;
      EXPECT_NO_THROW(parser.app.parse(rest.substr(0, rest.find_first_of("<>|)")))) << example;
    }
  }
}

TEST(HintTest, UsageErrorsPointToTheHelpOfTheCommand) {
  EXPECT_EQ(CliOutput({"del", "--unknown", "a"}, kExitUsage),
            "error: unknown option '--unknown'\n  next: see `decree del --help`\n");
  EXPECT_THAT(CliOutput({"move", "start"}, kExitUsage), HasSubstr("`decree move start --help`"));
  EXPECT_THAT(CliOutput({"put", "k", "-x"}, kExitUsage), HasSubstr("put -- before a value"));
}

TEST(HintTest, AsksForCredentialsOnlyIfNoneWereGiven) {
  for (const bool given : {false, true}) {
    std::stringstream stream;
    Context context(stream, stream, stream);
    if (given) context.token = "secret";
    context.Fail(Error(Errc::kUnauthorized, "denied"));
    EXPECT_THAT(stream.str(), HasSubstr(given ? "role and key prefix" : "pass credentials"));
    EXPECT_THAT(stream.str(), Not(HasSubstr("secret")));
  }
}

}  // namespace
}  // namespace decree::cli
