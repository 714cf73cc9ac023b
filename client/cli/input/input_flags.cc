#include "client/cli/input/input_flags.h"

#include <string>
#include <utility>
#include <vector>

#include "client/cli/input/record_fields.h"
#include "client/cli/output.h"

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

void AddEncodingFlag(CLI::App& command, std::string& encoding) {
  const auto set = [&encoding](const std::string& name) {
    const bool utf8 = EqualIgnoringCase(name, "utf-8") || EqualIgnoringCase(name, "utf8");
    encoding = utf8 ? text::kUtf8 : name;
  };
  const auto check = [](const std::string& name) {
    if (text::IsKnownEncoding(name)) return std::string();
    return "unknown encoding '" + Excerpt(name) + "'; `iconv -l` lists the names";
  };
  command
      .add_option_function<std::string>(
          "--encoding", set,
          "Encoding of a file without a byte-order mark, such as cp1252. The default is UTF-8 "
          "text, and utf-8 keeps any bytes.")
      ->type_name("NAME")
      ->check(check);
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
                  "or a path such as Item.id.S or users[].id.")
      ->type_name("COLUMN");
  command
      .add_option("--value-column", options.value_column,
                  "Column with the values. In JSON, a field name or a path. A single dot stores "
                  "the whole record or row as JSON.")
      ->type_name("COLUMN");
  AddChoice<std::optional<char>>(
      command, "--separator", "CSV separator. Detected by default.", options.separator,
      {{"comma", ','}, {"semicolon", ';'}, {"tab", '\t'}, {"pipe", '|'}});
  AddEncodingFlag(command, options.encoding);
  AddChoice<Repeats>(command, "--repeats", "Which record to keep if a key has several.",
                     options.repeats, {{"first", Repeats::kFirst}, {"last", Repeats::kLast}});
  command
      .add_option("--expiry-column", options.expiry_column,
                  "Name of the column or field with the time at which a key expires.")
      ->type_name("NAME");
  AddChoice<std::optional<std::chrono::milliseconds>>(
      command, "--ttl-unit", "Unit of a ttl that is a bare number.", options.ttl_unit,
      {{"s", std::chrono::seconds(1)}, {"ms", std::chrono::milliseconds(1)}});
  command.add_option("--skip", options.skip, "Skip the first N lines.");
}

}  // namespace decree::cli::input
