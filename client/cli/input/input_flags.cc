#include "client/cli/input/input_flags.h"

#include <string>
#include <utility>
#include <vector>

namespace decree::cli::input {
namespace {

template <class T>
void AddChoice(CLI::App& command, const char* flag, const char* help, T& target,
               const std::vector<std::pair<std::string, T>>& choices) {
  std::vector<std::string> names;
  names.reserve(choices.size());
  for (const auto& choice : choices) names.push_back(choice.first);
  const auto choose = [&target, choices](const std::string& name) {
    for (const auto& choice : choices) {
      if (choice.first == name) target = choice.second;
    }
  };
  command.add_option_function<std::string>(flag, choose, help)->check(CLI::IsMember(names));
}

}  // namespace

void AddInputFlags(CLI::App& command, InputOptions& options) {
  AddChoice<FileFormat>(command, "--format",
                        "File format. tsv decodes backslash escapes, and tsv-raw does not.",
                        options.format,
                        {{"auto", FileFormat::kAuto},
                         {"jsonl", FileFormat::kJsonLines},
                         {"json", FileFormat::kJson},
                         {"csv", FileFormat::kCsv},
                         {"tsv", FileFormat::kTsv},
                         {"tsv-raw", FileFormat::kTsvRaw},
                         {"etcd", FileFormat::kEtcd},
                         {"consul", FileFormat::kConsul}});
  auto* header = command.add_flag_callback(
      "--header", [&options] { options.header = true; }, "The CSV or TSV file has a header.");
  command
      .add_flag_callback(
          "--no-header", [&options] { options.header = false; }, "Every row is a record.")
      ->excludes(header);
  command
      .add_option("--key-column", options.key_column,
                  "Column with the keys, by name or by number from 1. In JSON, a field name "
                  "or a path such as Item.id.S.")
      ->type_name("COLUMN");
  command
      .add_option("--value-column", options.value_column,
                  "Column with the values. In JSON, a field name or a path. A single dot stores "
                  "the whole record or row as JSON.")
      ->type_name("COLUMN");
  AddChoice<std::optional<char>>(
      command, "--separator", "CSV separator. Detected by default.", options.separator,
      {{"comma", ','}, {"semicolon", ';'}, {"tab", '\t'}, {"pipe", '|'}});
  AddChoice<std::optional<text::Encoding>>(
      command, "--encoding", "Text encoding. Detected by default; utf-8 keeps any bytes.",
      options.encoding,
      {{"utf-8", text::Encoding::kUtf8},
       {"utf-16le", text::Encoding::kUtf16Le},
       {"utf-16be", text::Encoding::kUtf16Be}});
  AddChoice<std::optional<std::chrono::milliseconds>>(
      command, "--ttl-unit", "Unit of a ttl that is a bare number.", options.ttl_unit,
      {{"s", std::chrono::seconds(1)}, {"ms", std::chrono::milliseconds(1)}});
  command.add_option("--skip", options.skip, "Skip the first N lines.");
}

}  // namespace decree::cli::input
