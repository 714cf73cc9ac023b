// batch
#include <iostream>

#include "client/cli/bulk/batch_file.h"
#include "client/cli/bulk/rows.h"
#include "client/cli/context.h"
#include "client/cli/input/input_file.h"

namespace decree::cli {
namespace {

// JSON as the HTTP interface has it, of which the versions: of what is not there, null.
int PrintVersions(Context& context, const BatchFile& file, const std::vector<Version>& versions) {
  json::array results;
  Table table{{"op", "key", "version"}, {}};
  for (std::size_t i = 0; i < versions.size(); ++i) {
    const bool there = versions[i] != Version{};
    const std::string number = std::to_string(versions[i].value);
    json::object result{{"version", nullptr}};
    if (there) result["version"] = number;
    results.push_back(std::move(result));
    const std::string& key = file.batch.ops()[i].key;
    const std::string shown = context.format() == Format::kTable ? Printable(key) : EscapeTsv(key);
    table.rows.push_back({file.words[i], shown, there ? number : "-"});
  }
  return context.Show(json::object{{"results", std::move(results)}}, table);
}

int Batch(Context& context, const std::string& name) {
  const auto text = input::ReadInput(name, context.in, kMaxBatchFileBytes);
  if (!text) return context.Fail(text.error());
  const auto file = ParseBatchFile(*text);
  if (!file) return context.Fail(file.error());
  const auto versions = context.db().Batch(file->batch);
  if (!versions) return context.Fail(versions.error());
  return PrintVersions(context, *file, *versions);
}

}  // namespace

void AddBatchCommand(CLI::App& app, Context& context) {
  auto name = std::make_shared<std::string>();
  auto* batch = app.add_subcommand("batch",
                                   "Write several keys of one shard atomically.\n"
                                   "Give all keys the same {tag} to place them in one shard.");
  batch
      ->add_option("FILE", *name,
                   "Operations, as {\"ops\":[...]} (the body of POST /v1/batch), as an array or "
                   "as one JSON object per line. Use - for standard input.")
      ->required();
  batch->callback(
      [&context, name] { context.run = [name](Context& c) { return Batch(c, *name); }; });
}

}  // namespace decree::cli
