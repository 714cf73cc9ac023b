// What the demo works on: the user's records, or the machine's own package index.
#include <stdio.h>

#include <map>

#include "bench/demo/demo.h"
#include "client/cli/input/input_file.h"
#include "client/cli/input/record_reader.h"

namespace decree::cli {
namespace {

using Unique = std::map<std::string, std::string>;

// Expiries are dropped, because every record is verified.
Status ReadFile(const DemoArgs& args, Context& context, Unique& records) {
  const auto bytes = input::OpenInput(args.input, context.in);
  if (!bytes) return bytes.error();
  input::InputOptions options = args.input_options;
  options.file_name = args.input;
  input::RecordReader reader(**bytes, options);
  const std::string name = input::InputName(args.input);
  bool expiries = false;
  while (auto record = reader.Next()) {
    if (!*record) {
      return Error(record->error().code(), name + ", " + reader.unit() + " " +
                                               std::to_string(reader.position()) + ": " +
                                               record->error().detail());
    }
    expiries = expiries || RemainingTtl(**record, bulk::ClusterTime()).count() != 0;
    records[(*record)->key] = std::move((*record)->value);
  }
  if (const Status& read = reader.status(); !read) {
    const std::string subject = read.error() == Errc::kIo ? "cannot read " + name : name;
    return Error(read.error().code(), subject + ": " + read.error().detail());
  }
  for (const std::string& note : reader.notes()) context.err << note << '\n';
  if (expiries) context.err << "note: the demo ignores ttl and expires_at\n";
  return {};
}

std::string ReadAll(const char* command) {
  std::string text;
  FILE* const pipe = popen(command, "r");
  if (pipe == nullptr) return text;
  char chunk[65536];
  for (std::size_t size = 0; (size = fread(chunk, 1, sizeof chunk, pipe)) > 0;) {
    text.append(chunk, size);
  }
  pclose(pipe);
  return text;
}

std::string FieldOf(const std::string& stanza, const std::string& name) {
  const auto at = stanza.starts_with(name) ? 0 : stanza.find("\n" + name);
  if (at == std::string::npos) return {};
  const auto begin = stanza.find_first_not_of(' ', stanza.find(':', at) + 1);
  return stanza.substr(begin, stanza.find('\n', begin) - begin);
}

// One stanza a package version; key = name and version, value = the stanza.
void ReadPackageIndex(Unique& records) {
  const std::string text = ReadAll("apt-cache dumpavail 2>/dev/null");
  std::size_t begin = 0;
  while (begin < text.size()) {
    const auto end = std::min(text.find("\n\n", begin), text.size());
    const std::string stanza = text.substr(begin, end - begin);
    begin = end + 2;
    const std::string name = FieldOf(stanza, "Package:");
    const std::string version = FieldOf(stanza, "Version:");
    if (!name.empty() && !version.empty()) records[name + " " + version] = stanza;
  }
}

}  // namespace

Status Demo::ReadInput() {
  Unique unique;
  input_name_ = args_.input.empty() ? "this machine's package index" : args_.input;
  if (args_.input.empty()) {
    ReadPackageIndex(unique);
  } else if (auto ok = ReadFile(args_, context_, unique); !ok) {
    return ok;
  }
  if (unique.empty()) {
    return Error(Errc::kInvalidArgument,
                 "no records in " + input_name_ + "; pass a file of records with --input");
  }
  for (auto& [key, value] : unique) {
    report_.megabytes += static_cast<double>(key.size() + value.size()) / 1e6;
    records_.push_back({key, std::move(value)});
  }
  report_.records = records_.size();
  return {};
}

}  // namespace decree::cli
