// batch
#include <algorithm>
#include <iostream>

#include "client/cli/bulk/batch_file.h"
#include "client/cli/bulk/rows.h"
#include "client/cli/context.h"
#include "client/cli/input/input_file.h"
#include "kv/base/base64.h"
#include "kv/base/utf8.h"

namespace decree::cli {
namespace {

// As in the HTTP API: an absent key has the version null, but "0" for a get.
json::object BatchResultJson(WriteBatch::Kind kind, const OpResult& result) {
  json::object object{{"version", nullptr}};
  if (result.version != Version{} || kind == WriteBatch::Kind::kGet) {
    object["version"] = std::to_string(result.version.value);
  }
  if (result.value && IsUtf8(*result.value)) {
    object["value"] = *result.value;
  } else if (result.value) {
    object["value_b64"] = ToBase64(*result.value);
  }
  AddExpiry(object, result.expires_at);
  return object;
}

// Only a batch that can return values has a column for them.
int PrintBatchResults(Context& context, const BatchFile& file,
                      const std::vector<OpResult>& results) {
  const std::vector<WriteBatch::Op>& ops = file.batch.ops();
  const bool has_values = std::ranges::any_of(ops, [](const WriteBatch::Op& op) {
    return op.kind == WriteBatch::Kind::kGet || op.kind == WriteBatch::Kind::kAdd;
  });
  const auto cell = [&context](const std::string& bytes) {
    return context.format() == Format::kTable ? Printable(bytes) : EscapeTsv(bytes);
  };
  json::array objects;
  Table table{{"op", "key", "version"}, {}};
  if (has_values) table.columns.emplace_back("value");
  for (std::size_t i = 0; i < results.size(); ++i) {
    const OpResult& result = results[i];
    objects.push_back(BatchResultJson(ops[i].kind, result));
    const bool there = result.version != Version{};
    table.rows.push_back(
        {file.words[i], cell(ops[i].key), there ? std::to_string(result.version.value) : "-"});
    if (has_values) table.rows.back().push_back(cell(result.value.value_or("")));
  }
  return context.Show(json::object{{"results", std::move(objects)}}, table);
}

int Batch(Context& context, const std::string& name) {
  const auto text = input::ReadInput(name, context.in, kMaxBatchFileBytes);
  if (!text) return context.Fail(text.error());
  const auto file = ParseBatchFile(*text);
  if (!file) return context.Fail(file.error());
  const auto results = context.db().Execute(file->batch);
  if (!results) return context.Fail(results.error());
  return PrintBatchResults(context, *file, *results);
}

}  // namespace

void AddBatchCommand(CLI::App& app, Context& context) {
  auto name = std::make_shared<std::string>();
  auto* batch = app.add_subcommand(
      "batch",
      "Read and write several keys atomically.\n"
      "The operations are put, delete, check, check_range, get, add and touch. The keys may be in "
      "any shards.");
  batch
      ->add_option("FILE", *name,
                   "Operations, as {\"ops\":[...]} (the body of POST /v1/batch), as an array or "
                   "as one JSON object per line. Use - for standard input.")
      ->required();
  batch->callback(
      [&context, name] { context.run = [name](Context& c) { return Batch(c, *name); }; });
}

}  // namespace decree::cli
