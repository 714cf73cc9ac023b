#include "client/cli/bulk/batch_file.h"

#include <charconv>
#include <optional>
#include <sstream>
#include <utility>

#include "client/cli/output.h"
#include "kv/base/base64.h"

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
  WriteOptions options;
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
  const auto ttl = ParseDuration(TextOf(value));
  if (!ttl) {
    return Bad("\"ttl\" must be a duration such as \"30s\", found " +
               Excerpt(json::serialize(value)));
  }
  options->ttl = *ttl;
  return {};
}

Status SetField(std::string_view name, const json::value& value, Draft* draft) {
  if (name == "op") return draft->op = std::string(TextOf(value)), Status();
  if (name == "key" || name == "key_b64") return SetBytes(name, value, &draft->key);
  if (name == "value" || name == "value_b64") return SetBytes(name, value, &draft->value);
  if (name == "if_version") return SetVersion(value, &draft->options);
  if (name == "ttl") return SetTtl(value, &draft->options);
  if (name != "if_absent") return Bad("unknown field " + Quoted(Excerpt(name)));
  if (!value.is_bool()) {
    return Bad("\"if_absent\" must be true or false, found " + JsonTypeName(value));
  }
  draft->options.if_absent = value.get_bool();
  return {};
}

// What belongs to which operation; the client checks the rest.
Status Add(Draft draft, BatchFile* file) {
  if (!draft.key) return Bad("missing field \"key\"");
  const bool put = draft.op == "put";
  if (!put && draft.op != "delete" && draft.op != "check") {
    return Bad("\"op\" must be put, delete or check, found " + Quoted(Excerpt(draft.op)));
  }
  if (put != draft.value.has_value()) {
    return Bad(put ? "put requires a \"value\"" : "\"value\" is only valid for put");
  }
  if (put) {
    file->batch.Put(*draft.key, *draft.value, draft.options);
  } else if (draft.op == "delete") {
    file->batch.Del(*draft.key, draft.options);
  } else {
    if (draft.options.if_absent == draft.options.if_version.has_value()) {
      return Bad("check requires exactly one of \"if_version\" and \"if_absent\"");
    }
    if (draft.options.ttl.count() != 0) return Bad("\"ttl\" is only valid for put");
    file->batch.Check(*draft.key, draft.options.if_version.value_or(Version{}));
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

Status AddLines(const std::string& text, BatchFile* file) {
  std::istringstream lines(text);
  std::string line;
  for (std::size_t number = 1; std::getline(lines, line); ++number) {
    if (line.find_first_not_of(" \t\r") == std::string::npos) continue;
    boost::system::error_code bad;
    const json::value value = json::parse(line, bad);
    if (bad) return Bad("line " + std::to_string(number) + " is not valid JSON: " + bad.message());
    if (const Status added = AddOp(value, file); !added) return added;
  }
  return {};
}

}  // namespace

Result<BatchFile> ParseBatchFile(const std::string& text) {
  BatchFile file;
  boost::system::error_code bad;
  const json::value whole = json::parse(text, bad);
  const json::object* object = bad ? nullptr : whole.if_object();
  const json::value* ops = object == nullptr ? nullptr : object->if_contains("ops");
  if (ops == nullptr) {
    const Status added = AddLines(text, &file);
    if (!added) return added.error();
  } else if (!ops->is_array() || object->size() != 1) {
    return Bad("expected {\"ops\":[...]} with no other fields");
  } else {
    for (const json::value& op : ops->get_array()) {
      if (const Status added = AddOp(op, &file); !added) return added.error();
    }
  }
  if (file.batch.empty()) return Bad("the batch contains no operations");
  return file;
}

}  // namespace decree::cli
