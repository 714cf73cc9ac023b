// The manual page decree(1): made from the parser's own tree, so that it tells what there is.
#include "client/cli/manual.h"

#include "client/cli/context.h"
#include "client/cli/examples.h"
#include "client/cli/help.h"

namespace decree::cli {
namespace {

// Text for troff: nothing in it is a request or an escape, and hyphens stay what can be typed.
std::string Plain(const std::string& text) {
  std::string out;
  bool begins = true;
  for (const char c : text) {
    if (begins && (c == '.' || c == '\'')) out += "\\&";
    if (c == '\\') {
      out += "\\e";
    } else if (c == '`') {
      out += "\\(ga";
    } else if (c == '-') {
      out += "\\-";
    } else {
      out.push_back(c);
    }
    begins = c == '\n';
  }
  return out;
}

std::string Bold(const std::string& text) { return "\\fB" + Plain(text) + "\\fR"; }
std::string Italic(const std::string& text) { return "\\fI" + Plain(text) + "\\fR"; }

std::string Item(const std::string& tag, const std::string& text) {
  return ".TP\n" + tag + "\n" + Plain(text) + "\n";
}

std::string TagOf(const OptionWords& option) {
  std::string tag;
  for (const std::string& name : option.names) tag += (tag.empty() ? "" : ", ") + Bold(name);
  return option.value.empty() ? tag : tag + " " + Italic(ValueSyntax(option));
}

std::string TextOf(const OptionWords& option) {
  return OptionHelp(option) + (option.fallback.empty() ? "" : " Default: " + option.fallback + ".");
}

std::string ExampleBlock(const CommandWords& command) {
  const std::vector<std::string> examples = ExamplesFor(command.path);
  return examples.empty() ? "" : ".PP\n.EX\n" + Plain(Joined(examples, "\n")) + "\n.EE\n";
}

std::string Options(const CommandWords& command) {
  std::string page;
  for (const OptionWords& option : command.options) page += Item(TagOf(option), TextOf(option));
  return page;
}

// One that runs by itself: "put KEY VALUE [options]", what it does, what it takes.
std::string Section(const CommandWords& command) {
  std::string page = ".SS " + Plain(command.path.substr(command.path.find(' ') + 1));
  for (const OptionWords& argument : command.arguments) {
    page += " " + (argument.required ? argument.names[0] : "[" + argument.names[0] + "]");
  }
  page += "\n" + Plain(command.about) + "\n";
  for (const OptionWords& argument : command.arguments) {
    if (!argument.about.empty()) page += Item(Italic(argument.names[0]), TextOf(argument));
  }
  for (const OptionWords& option : command.options) {
    if (option.names.back() != "--help") page += Item(TagOf(option), TextOf(option));
  }
  return page + ExampleBlock(command);
}

std::string Sections(const CommandWords& command) {
  if (command.commands.empty()) return Section(command);
  std::string page;
  if (!command.needs_command) page = Section(command);  // does something by itself
  for (const CommandWords& below : command.commands) page += Sections(below);
  return page;
}

constexpr const char* kExits =
    ".SH EXIT STATUS\n"
    ".TP\n\\fB0\\fR\nSuccess.\n"
    ".TP\n\\fB1\\fR\nAn error occurred, or a check found a difference.\n"
    ".TP\n\\fB2\\fR\nInvalid command line.\n"
    ".TP\n\\fB3\\fR\nNot found.\n"
    ".TP\n\\fB4\\fR\nA precondition failed.\n"
    ".TP\n\\fB5\\fR\nNo node is reachable, or there is no quorum. The request was not applied.\n"
    ".TP\n\\fB6\\fR\nTimed out. The request may have been applied.\n"
    ".TP\n\\fB130\\fR\nInterrupted.\n";

}  // namespace

std::string ManualPage(const CommandWords& program) {
  std::string page = ".TH DECREE 1 \"\" \"Decree " DECREE_VERSION
                     "\" \"User Commands\"\n"
                     ".SH NAME\n"
                     "decree \\- command\\-line client for the Decree key\\-value store\n"
                     ".SH SYNOPSIS\n"
                     ".B decree\n[\\fIoptions\\fR] \\fIcommand\\fR [\\fIarguments\\fR]\n"
                     ".SH DESCRIPTION\n" +
                     Plain(program.about) +
                     "\nIt connects to any node of a cluster run by\n"
                     ".BR decreed (8).\n"
                     "Results go to standard output, and errors to standard error.\n"
                     ".SH OPTIONS\n"
                     "These options may appear before or after the command.\n";
  page += Options(program) + ".SH COMMANDS\n";
  for (const CommandWords& command : program.commands) page += Sections(command);
  return page + kExits + ".SH EXAMPLES\n" + ExampleBlock(program) +
         ".SH SEE ALSO\n.BR decreed (8)\n";
}

void AddManualCommand(CLI::App& app, Context& context) {
  app.add_subcommand("man", "Print the manual page.")->callback([&app, &context] {
    context.run = [&app](Context& c) {
      c.out << ManualPage(WordsOf(app));
      return static_cast<int>(kExitOk);
    };
  });
}

}  // namespace decree::cli
