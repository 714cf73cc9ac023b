#include "client/cli/bulk/batch_file.h"

#include <utility>

#include "client/cli/output.h"
#include "kv/api/limits.h"
#include "kv/api/range_check.h"
#include "kv/json/batch_json.h"
#include "kv/text/whole_text.h"

namespace decree::cli {
namespace {

Error Bad(std::string what) { return Error(Errc::kInvalidArgument, std::move(what)); }

WriteBatch& Append(const BatchOp& op, WriteBatch& batch) {
  WriteOptions options;
  (SetsTtlIfNew(op) ? options.ttl_if_new : options.ttl) = milliseconds(TtlOf(op));
  options.if_absent = op.condition.kind == ConditionKind::kAbsent;
  if (op.condition.kind == ConditionKind::kVersionIs)
    options.if_version = Version{op.condition.version};
  switch (op.kind) {
    case BatchOpKind::kPut:
      break;
    case BatchOpKind::kDelete:
      return batch.Del(op.key, options);
    case BatchOpKind::kCheck:
      return batch.Check(op.key, Version{op.condition.version});
    case BatchOpKind::kCheckRange:
      return batch.CheckRange(txn::ToRangeToken(op));
    case BatchOpKind::kGet:
      return batch.Get(op.key);
    case BatchOpKind::kAdd:
      return batch.Add(op.key, ParseCounter(op.value).value_or(0), options);
    case BatchOpKind::kTouch:
      return batch.Touch(op.key, options.ttl, options);
  }
  return batch.Put(op.key, op.value, options);
}

Status AddOp(const json::value& value, BatchFile* file) {
  const Result<BatchOp> op = ParseBatchOp(value, file->words.size(), UnknownNulls::kIgnore);
  if (!op) return op.error();
  Append(*op, file->batch);
  file->words.emplace_back(TraitsOf(op->kind).name);
  return {};
}

// A top-level value: {"ops":[...]}, an array of operations or one operation.
Status AddValue(const json::value& value, BatchFile* file) {
  const json::object* object = value.if_object();
  const json::value* ops = object == nullptr ? nullptr : object->if_contains("ops");
  if (ops != nullptr && (!ops->is_array() || object->size() != 1)) {
    return Bad("expected {\"ops\":[...]} with no other fields");
  }
  const json::array* array = ops == nullptr ? value.if_array() : ops->if_array();
  if (array == nullptr) return AddOp(value, file);
  for (const json::value& op : *array) {
    if (Status added = AddOp(op, file); !added) return added;
  }
  return {};
}

constexpr std::string_view kJsonSpace = " \t\r\n";

// A bracket or the end is unexpected because of what precedes it, which may be on an earlier line.
// Columns count bytes, as over HTTP.
Error SyntaxError(std::string_view content, std::size_t start, std::size_t offset,
                  const boost::system::error_code& code) {
  const std::string_view rest = content.substr(offset);
  const bool closes = rest.starts_with('}') || rest.starts_with(']');
  if ((rest.empty() || closes || rest.starts_with('{')) && offset > start) {
    offset = content.find_last_not_of(kJsonSpace, offset - 1);
  }
  std::string problem = code.message();
  if (closes && content[offset] == ',') problem = "a trailing comma";
  if (rest.starts_with("//") || rest.starts_with("/*") || rest.starts_with('#')) {
    problem = "a comment";
  }
  const std::size_t line_start = content.substr(0, offset).rfind('\n') + 1;  // npos + 1 is 0
  return Bad("line " + std::to_string(text::LineAt(content, offset)) + " is not valid JSON: " +
             problem + " at column " + std::to_string(offset - line_start + 1));
}

// A parsed value takes many times the memory of its text, so a file of tiny values is refused.
constexpr std::size_t kMaxJsonSeparators = 100'000;

bool HasTooManyValues(std::string_view content) {
  std::size_t separators = 0;
  bool in_string = false;
  for (std::size_t i = 0; i < content.size(); ++i) {
    if (content[i] == '"') in_string = !in_string;
    if (in_string && content[i] == '\\') ++i;
    if (!in_string && content[i] == ',') ++separators;
  }
  return separators > kMaxJsonSeparators;
}

}  // namespace

Result<BatchFile> ParseBatchFile(const std::string& bytes) {
  const auto decoded = text::DecodeText(bytes);
  if (!decoded) return decoded.error();
  const std::string_view content = *decoded;
  if (HasTooManyValues(content)) {
    return Error(Errc::kTooLarge, "the file has too many operations for one batch");
  }
  // An empty list is a batch, but an empty file is more likely the output of a failed command.
  if (content.find_first_not_of(kJsonSpace) == std::string_view::npos) {
    return Bad("the batch contains no operations");
  }
  BatchFile file;
  json::parser parser;
  for (std::size_t at = content.find_first_not_of(kJsonSpace); at < content.size();) {
    boost::system::error_code bad;
    parser.reset();
    const std::size_t end = at + parser.write_some(content.data() + at, content.size() - at, bad);
    if (bad) return SyntaxError(content, at, end, bad);
    if (const Status added = AddValue(parser.release(), &file); !added) return added.error();
    at = content.find_first_not_of(kJsonSpace, end);
  }
  return file;
}

}  // namespace decree::cli
