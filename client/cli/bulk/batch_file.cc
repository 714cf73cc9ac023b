#include "client/cli/bulk/batch_file.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

#include "client/cli/output.h"
#include "kv/api/limits.h"
#include "kv/base/base64.h"
#include "kv/base/c_locale.h"
#include "kv/text/whole_text.h"

namespace decree::cli {
namespace {

Error Bad(std::string what) { return Error(Errc::kInvalidArgument, std::move(what)); }

std::string_view TextOf(const json::value& value) {
  const json::string* text = value.if_string();
  return text == nullptr ? std::string_view() : std::string_view(text->data(), text->size());
}

std::string Quoted(std::string_view name) { return std::string(1, '"').append(name) + '"'; }

struct Draft {
  std::string op;
  std::optional<std::string> key;
  std::optional<std::string> value;
  std::optional<std::int64_t> delta;
  WriteOptions options;
  bool has_ttl = false;  // with options.ttl zero: "never"
};

Status SetBytes(std::string_view name, const json::value& value,
                std::optional<std::string>* bytes) {
  const std::string plain(name.substr(0, name.find('_')));
  if (*bytes) return Bad(Quoted(plain) + " and " + Quoted(plain + "_b64") + " cannot be combined");
  if (!value.is_string()) {
    return Bad(Quoted(name) + " must be a string, found " + JsonTypeName(value));
  }
  if (!name.ends_with("_b64")) return *bytes = std::string(TextOf(value)), Status();
  auto decoded = FromBase64(TextOf(value));
  if (!decoded) return Bad(Quoted(name) + " is not valid base64");
  *bytes = std::move(*decoded);
  return {};
}

// As versions are printed, in JSON and elsewhere.
Status SetVersion(const json::value& value, WriteOptions* options) {
  const std::string number =
      value.is_string() ? std::string(TextOf(value)) : json::serialize(value);
  Version version;
  const char* end = number.data() + number.size();
  const auto [at, bad] = std::from_chars(number.data(), end, version.value);
  if (bad != std::errc() || at != end) {
    return Bad("\"if_version\" must be a non-negative integer, found " + Excerpt(number));
  }
  options->if_version = version;
  return {};
}

Status SetTtl(const json::value& value, WriteOptions* options) {
  if (!value.is_string()) {
    return Bad("\"ttl\" must be a string such as \"30s\", found " + JsonTypeName(value));
  }
  if (TextOf(value) == "never") return options->ttl = {}, Status();
  const auto ttl = ParseDuration(TextOf(value));
  if (!ttl) {
    return Bad("\"ttl\" must be a duration such as \"30s\", found " +
               Excerpt(json::serialize(value)));
  }
  options->ttl = *ttl;
  return {};
}

Status SetDelta(const json::value& value, Draft* draft) {
  draft->delta = value.is_int64() ? value.get_int64() : ParseCounter(TextOf(value));
  if (draft->delta) return {};
  if (value.is_double()) {
    return Bad("\"delta\" must be a signed 64-bit integer, without a decimal point or exponent");
  }
  return Bad("\"delta\" must be a signed 64-bit integer, found " + Excerpt(json::serialize(value)));
}

Status SetField(std::string_view name, const json::value& value, Draft* draft) {
  if (value.is_null()) return {};  // not set
  if (name == "op") return draft->op = AsciiLower(std::string(TextOf(value))), Status();
  if (name == "key" || name == "key_b64") return SetBytes(name, value, &draft->key);
  if (name == "value" || name == "value_b64") return SetBytes(name, value, &draft->value);
  if (name == "if_version") return SetVersion(value, &draft->options);
  if (name == "ttl") return draft->has_ttl = true, SetTtl(value, &draft->options);
  if (name == "delta") return SetDelta(value, draft);
  if (name != "if_absent") return Bad("unknown field " + Quoted(Excerpt(name)));
  if (!value.is_bool()) {
    return Bad("\"if_absent\" must be true or false, found " + JsonTypeName(value));
  }
  draft->options.if_absent = value.get_bool();
  return {};
}

// What belongs to which operation; the client checks the rest.
Status CheckDraft(const Draft& draft) {
  constexpr std::string_view kNames[] = {"put", "delete", "check", "get", "add", "touch"};
  if (!draft.key) return Bad("missing field \"key\"");
  if (std::ranges::find(kNames, draft.op) == std::end(kNames)) {
    return Bad("\"op\" must be put, delete, check, get, add or touch, found " +
               Quoted(Excerpt(draft.op)));
  }
  const bool put = draft.op == "put";
  const bool add = draft.op == "add";
  const bool touch = draft.op == "touch";
  if (put != draft.value.has_value()) {
    return Bad(put ? "put requires a \"value\"" : "\"value\" is only valid for put");
  }
  if (add != draft.delta.has_value()) {
    return Bad(add ? "add requires a \"delta\"" : "\"delta\" is only valid for add");
  }
  const WriteOptions& options = draft.options;
  if (draft.op == "check" && options.if_absent == options.if_version.has_value()) {
    return Bad("check requires exactly one of \"if_version\" and \"if_absent\"");
  }
  if (draft.op == "get" && (options.if_absent || options.if_version)) {
    return Bad("get does not accept a condition; add a check of the same key");
  }
  if (touch && options.if_absent) return Bad("touch does not accept \"if_absent\"");
  if (touch) return draft.has_ttl ? Status() : Bad("touch requires a \"ttl\"");
  if (!draft.has_ttl) return {};
  if (!put && !add) return Bad("\"ttl\" is only valid for put, add and touch");
  return options.ttl.count() != 0 ? Status() : Bad("the ttl \"never\" is only valid for touch");
}

Status Add(Draft draft, BatchFile* file) {
  if (Status checked = CheckDraft(draft); !checked) return checked;
  const std::string key = std::move(draft.key).value_or("");
  if (draft.value) {
    file->batch.Put(key, *draft.value, draft.options);
  } else if (draft.delta) {
    file->batch.Add(key, *draft.delta, draft.options);
  } else if (draft.op == "delete") {
    file->batch.Del(key, draft.options);
  } else if (draft.op == "get") {
    file->batch.Get(key);
  } else if (draft.op == "touch") {
    file->batch.Touch(key, draft.options.ttl, draft.options);
  } else {
    file->batch.Check(key, draft.options.if_version.value_or(Version{}));
  }
  file->words.push_back(std::move(draft.op));
  return {};
}

Status AddOp(const json::value& value, BatchFile* file) {
  const std::string name = "operation " + std::to_string(file->words.size());
  const json::object* object = value.if_object();
  if (object == nullptr) {
    return Bad(name + ": expected a JSON object, found " + JsonTypeName(value));
  }
  Draft draft;
  for (const json::key_value_pair& field : *object) {
    const Status set = SetField({field.key().data(), field.key().size()}, field.value(), &draft);
    if (!set) return Bad(name + ": " + set.error().detail());
  }
  const Status added = Add(std::move(draft), file);
  return added ? Status() : Bad(name + ": " + added.error().detail());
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
  if (file.batch.empty()) return Bad("the batch contains no operations");
  return file;
}

}  // namespace decree::cli
