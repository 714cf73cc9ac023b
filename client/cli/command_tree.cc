#include "client/cli/command_tree.h"

#include <algorithm>
#include <sstream>

namespace decree::cli {
namespace {

// Strips the validators that CLI11 appends after a colon. A value name may itself contain a colon,
// as in HOST:PORT, so those that end in punctuation are kept whole.
std::string ValueName(const std::string& type) {
  if (type.ends_with("...") || (type.ends_with(']') && type.find(' ') == std::string::npos)) {
    return type;
  }
  std::string name = type.substr(0, type.find_first_of(":{"));
  if (name == "UINT" || name == "INT") return "N";
  if (name == "FLOAT") return "NUMBER";
  return name;
}

// "UINT:INT in [1 - 16]" gives "1 to 16".
std::string ValueRange(const std::string& type) {
  const std::size_t open = type.find('[');
  const std::size_t dash = type.find(" - ", open);
  if (dash == std::string::npos) return {};
  std::ostringstream range;
  range.precision(15);  // avoids 1e+06
  range << std::stod(type.substr(open + 1)) << " to " << std::stod(type.substr(dash + 3));
  return range.str();
}

// "TEXT:{table,json,plain}": the parser keeps them in no other form.
void SplitType(const std::string& type, OptionWords* words) {
  const std::size_t open = type.find('{');
  words->value = ValueName(type);
  words->range = ValueRange(type);
  if (open == std::string::npos) return;
  const std::string list = type.substr(open + 1, type.find('}') - open - 1);
  for (std::size_t at = 0; at <= list.size();) {
    const std::size_t comma = std::min(list.find(',', at), list.size());
    words->choices.push_back(list.substr(at, comma - at));
    at = comma + 1;
  }
}

OptionWords WordsOfOption(const CLI::Option& option) {
  OptionWords words;
  if (option.get_positional()) {
    words.names = {option.get_name(true)};
  } else {
    for (const std::string& name : option.get_snames()) words.names.push_back("-" + name);
    for (const std::string& name : option.get_lnames()) words.names.push_back("--" + name);
  }
  if (option.get_type_size() > 0) SplitType(option.get_type_name(), &words);
  words.about = option.get_description();
  if (!words.value.empty()) words.fallback = option.get_default_str();
  words.repeated = option.get_expected_max() > 1;
  if (words.repeated) std::erase_if(words.fallback, [](char c) { return c == '[' || c == ']'; });
  for (const CLI::Option* other : option.get_excludes()) {
    words.excludes.push_back(other->get_name());
  }
  std::sort(words.excludes.begin(), words.excludes.end());
  words.environment = option.get_envname();
  words.required = option.get_required();
  return words;
}

std::string CommandPath(const CLI::App* app) {
  if (app == nullptr) return {};
  return Joined({CommandPath(app->get_parent()), app->get_name()}, " ");
}

CommandWords WordsUnder(const CLI::App& app, const std::string& parent) {
  CommandWords words;
  words.name = app.get_name();
  words.path = (parent.empty() ? "" : parent + " ") + words.name;
  words.group = app.get_group();
  words.about = app.get_description();
  words.needs_command = app.get_require_subcommand_min() > 0;
  for (const CLI::Option* option : OwnOptions(app)) {
    if (option->get_group().empty()) continue;
    (option->get_positional() ? words.arguments : words.options).push_back(WordsOfOption(*option));
  }
  for (const CLI::App* command : app.get_subcommands([](const CLI::App*) { return true; })) {
    if (!command->get_group().empty()) words.commands.push_back(WordsUnder(*command, words.path));
  }
  return words;
}

}  // namespace

std::string Joined(const std::vector<std::string>& words, const char* between) {
  std::string text;
  for (const std::string& word : words) text += (text.empty() ? "" : between) + word;
  return text;
}

// From version 2.5, CLI11 reads a value such as [[11]] as [1] with every character doubled, so such
// values are doubled once more.
std::string EscapeForParser(const std::string& value) {
  constexpr bool kHalvesValues = CLI11_VERSION_MAJOR * 100 + CLI11_VERSION_MINOR >= 205;
  if (!kHalvesValues || !value.starts_with("[[") || !value.ends_with("]]")) return value;
  std::string doubled;
  for (const char c : value) doubled.append(2, c);
  return doubled;
}

std::vector<const CLI::Option*> OwnOptions(const CLI::App& app) {
  std::vector<const CLI::Option*> options = app.get_options();
  if (const CLI::App* parent = app.get_parent()) {
    for (const CLI::Option* inherited : parent->get_options()) std::erase(options, inherited);
  }
  return options;
}

CommandWords WordsOf(const CLI::App& app) { return WordsUnder(app, CommandPath(app.get_parent())); }

}  // namespace decree::cli
