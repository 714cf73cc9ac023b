#include "server/net/http/handlers/http_batch.h"

#include <algorithm>
#include <boost/beast/core/string.hpp>
#include <boost/json.hpp>
#include <array>
#include <charconv>
#include <optional>
#include <utility>

#include "decree/types.h"
#include "kv/api/display_detail.h"
#include "kv/api/limits.h"
#include "kv/base/base64.h"
#include "server/net/http/handlers/http_json.h"
#include "server/net/http/handlers/http_kv.h"

namespace decree::net {
namespace {

namespace json = boost::json;

// An operation as far as it was read.
struct OpDraft {
  std::optional<BatchOpKind> kind;
  std::optional<std::string> key;
  std::optional<std::string> value;
  std::optional<std::uint64_t> if_version;
  bool if_absent = false;
  std::optional<std::uint64_t> ttl_ms;  // 0: "never"
  std::optional<std::int64_t> delta;
};

constexpr char kOpNames[] = "put, delete, check, get, add or touch";

std::string_view TextOf(const json::value& value) {
  const json::string& text = value.get_string();
  return {text.data(), text.size()};
}

Error Invalid(std::string what) { return {Errc::kInvalidArgument, std::move(what)}; }

std::string Quoted(std::string_view name) { return std::string(1, '\'').append(name) + '\''; }

Error Wrong(std::string_view name, const char* wanted) {
  return Invalid(Quoted(name) + " must be " + wanted);
}

Status SetKind(const json::value& value, OpDraft* draft) {
  const std::string_view word = value.is_string() ? TextOf(value) : "";
  if (boost::beast::iequals(word, "put")) draft->kind = BatchOpKind::kPut;
  if (boost::beast::iequals(word, "delete")) draft->kind = BatchOpKind::kDelete;
  if (boost::beast::iequals(word, "check")) draft->kind = BatchOpKind::kCheck;
  if (boost::beast::iequals(word, "get")) draft->kind = BatchOpKind::kGet;
  if (boost::beast::iequals(word, "add")) draft->kind = BatchOpKind::kAdd;
  if (boost::beast::iequals(word, "touch")) draft->kind = BatchOpKind::kTouch;
  if (!draft->kind) return Wrong("op", kOpNames);
  return {};
}

Status SetBytes(std::string_view name, const json::value& value,
                std::optional<std::string>* bytes) {
  const bool coded = name.ends_with("_b64");
  const std::string_view plain = name.substr(0, name.find('_'));
  if (*bytes) return Invalid("more than one field sets the " + std::string(plain));
  if (!value.is_string()) return Wrong(name, "a string");
  const std::string_view text = TextOf(value);
  if (!coded) return *bytes = std::string(text), Status();
  auto decoded = FromBase64(text);
  if (!decoded) return Wrong(name, "base64");
  *bytes = std::move(*decoded);
  return {};
}

// A string as versions are given out, or a number. Zero is the version of a key that is not there.
Status SetVersion(const json::value& value, OpDraft* draft) {
  std::uint64_t version = 0;
  bool good = value.is_uint64() || (value.is_int64() && value.get_int64() >= 0);
  if (value.is_string()) {
    const std::string_view text = TextOf(value);
    const auto [end, bad] = std::from_chars(text.data(), text.data() + text.size(), version);
    good = bad == std::errc() && end == text.data() + text.size();
  } else if (good) {
    version = value.to_number<std::uint64_t>();
  }
  if (!good) return Wrong("if_version", "a version such as \"42\"");
  draft->if_version = version;
  return {};
}

Status SetTtl(const json::value& value, OpDraft* draft) {
  if (!value.is_string()) return Wrong("ttl", "a string such as \"30s\"");
  const auto ttl = TextOf(value) == "never" ? Duration{0} : ParseDuration(TextOf(value));
  if (!ttl) return Wrong("ttl", "a duration such as 500ms, 30s or 1h30m, up to 36500d");
  draft->ttl_ms = static_cast<std::uint64_t>(*ttl / milliseconds(1));
  return {};
}

// A string serves clients whose JSON numbers cannot hold 64 bits.
Status SetDelta(const json::value& value, OpDraft* draft) {
  draft->delta = value.is_string() ? ParseCounter(TextOf(value)) : std::nullopt;
  if (value.is_int64()) draft->delta = value.get_int64();
  if (!draft->delta) return Wrong("delta", "a signed 64-bit integer such as -5");
  return {};
}

Status SetField(std::string_view name, const json::value& value, OpDraft* draft) {
  constexpr std::array<std::string_view, 9> kFields = {
      "op", "key", "key_b64", "value", "value_b64", "if_version", "if_absent", "ttl", "delta"};
  if (std::ranges::count(kFields, name) == 0) return Invalid(Quoted(name) + " is an unknown field");
  if (value.is_null()) return {};  // how most languages write an option that is not set
  if (name == "op") return SetKind(value, draft);
  if (name == "key" || name == "key_b64") return SetBytes(name, value, &draft->key);
  if (name == "value" || name == "value_b64") return SetBytes(name, value, &draft->value);
  if (name == "if_version") return SetVersion(value, draft);
  if (name == "ttl") return SetTtl(value, draft);
  if (name == "delta") return SetDelta(value, draft);
  if (!value.is_bool()) return Wrong(name, "true or false");
  draft->if_absent = value.get_bool();
  return {};
}

Status CheckOperands(BatchOpKind kind, const OpDraft& draft) {
  const bool put = kind == BatchOpKind::kPut;
  const bool add = kind == BatchOpKind::kAdd;
  const bool touch = kind == BatchOpKind::kTouch;
  if (put && !draft.value) return Invalid("a put needs a value");
  if (add && !draft.delta) return Invalid("an add needs a delta");
  if (touch && !draft.ttl_ms) return Invalid("a touch needs a ttl");
  if (!put && draft.value) return Invalid("only a put accepts a value");
  if (!add && draft.delta) return Invalid("only an add accepts a delta");
  if (!put && !add && !touch && draft.ttl_ms) {
    return Invalid("only put, add and touch accept a ttl");
  }
  if (!touch && draft.ttl_ms == std::uint64_t{0}) {
    return Invalid("only a touch accepts the ttl \"never\"");
  }
  return {};
}

Status CheckConditions(BatchOpKind kind, const OpDraft& draft) {
  const bool conditional = draft.if_version || draft.if_absent;
  if (draft.if_version && draft.if_absent) {
    return Invalid("if_version and if_absent are mutually exclusive");
  }
  if (kind == BatchOpKind::kDelete && draft.if_absent) {
    return Invalid("a delete does not accept if_absent; use if_version");
  }
  if (kind == BatchOpKind::kTouch && draft.if_absent) {
    return Invalid("a touch does not accept if_absent; use if_version");
  }
  if (kind == BatchOpKind::kCheck && !conditional) {
    return Invalid("a check needs if_version or if_absent");
  }
  if (kind == BatchOpKind::kGet && conditional) {
    return Invalid("a get does not accept a condition; add a check of the same key");
  }
  return {};
}

// Whether the fields belong together.
Status CheckShape(const OpDraft& draft) {
  if (!draft.kind) return Wrong("op", kOpNames);
  if (!draft.key) return Invalid("the key is missing");
  // 413 is for bodies, as at /v1/kv.
  if (draft.key->size() > kMaxKeyBytes) {
    return Invalid("the key has " + std::to_string(draft.key->size()) + " bytes, the limit is " +
                   std::to_string(kMaxKeyBytes));
  }
  const Status operands = CheckOperands(*draft.kind, draft);
  return operands ? CheckConditions(*draft.kind, draft) : operands;
}

Result<BatchOp> ParseOp(const json::value& value) {
  if (!value.is_object()) return Invalid("must be an object");
  OpDraft draft;
  for (const json::key_value_pair& field : value.get_object()) {
    const std::string_view name(field.key().data(), field.key().size());
    const Status set = SetField(name, field.value(), &draft);
    if (!set) return set.error();
  }
  if (const Status shape = CheckShape(draft); !shape) return shape.error();
  BatchOp op;
  op.kind = *draft.kind;
  op.key = std::move(*draft.key);
  op.value = draft.delta ? std::to_string(*draft.delta) : std::move(draft.value).value_or("");
  op.ttl_ms = draft.ttl_ms.value_or(0);
  if (draft.if_absent) op.condition.kind = ConditionKind::kAbsent;
  if (draft.if_version) op.condition = {ConditionKind::kVersionIs, *draft.if_version, {}};
  return op;
}

// "line 3, column 7" of the byte that follows `before`. Columns count bytes.
std::string PositionAfter(std::string_view before) {
  const std::size_t line_start = before.rfind('\n') + 1;  // npos + 1 is 0
  return "line " + std::to_string(std::count(before.begin(), before.end(), '\n') + 1) +
         ", column " + std::to_string(before.size() - line_start + 1);
}

Result<json::value> ParseJsonBody(std::string_view body) {
  if (body.starts_with("\xFF\xFE") || body.starts_with("\xFE\xFF")) {
    return Invalid("the body is UTF-16; send JSON as UTF-8");
  }
  boost::system::error_code bad;
  json::parser parser;
  const std::size_t parsed = parser.write(body.data(), body.size(), bad);
  if (!bad) return parser.release();
  return Invalid("the body is not valid JSON: " + bad.message() + " at " +
                 PositionAfter(body.substr(0, parsed)));
}

Result<std::vector<BatchOp>> ParseOps(std::string_view body) {
  const Result<json::value> root = ParseJsonBody(WithoutByteOrderMark(body));
  if (!root) return root.error();
  const json::object* object = root->if_object();
  const json::value* list = object != nullptr ? object->if_contains("ops") : nullptr;
  if (list == nullptr || !list->is_array() || object->size() != 1) {
    return Invalid("the body must be {\"ops\":[..]} with no other fields");
  }
  std::vector<BatchOp> ops;
  for (const json::value& each : list->get_array()) {
    auto op = ParseOp(each);
    if (!op) return Invalid("operation " + std::to_string(ops.size()) + ": " + op.error().detail());
    ops.push_back(std::move(*op));
  }
  if (const Status limits = CheckBatchForDisplay(ops); !limits) return limits.error();
  return ops;
}

// Versions are strings, as everywhere; of what is not there, null.
json::value ToJson(std::uint64_t version) {
  return version == 0 ? json::value(nullptr) : json::value(std::to_string(version));
}

// A get of an absent key has version "0", which can be passed on as if_version.
json::object ToJson(BatchOpKind kind, const CommandResult& batch, std::size_t index) {
  const BatchOpResult& result = batch.ops[index];
  json::object object{{"version", ToJson(result.version)}};
  if (kind == BatchOpKind::kGet) object["version"] = std::to_string(result.version);
  const bool has_value =
      kind == BatchOpKind::kAdd || (kind == BatchOpKind::kGet && result.version != 0);
  if (has_value && index < batch.values.size()) AddText(object, "value", batch.values[index]);
  if (kind == BatchOpKind::kPut) object["created"] = result.created;
  if (result.expires_at_ms != 0) object["expires_at"] = result.expires_at_ms;
  return object;
}

HttpResponse Failed(Errc code, const OperationResult& result) {
  std::string detail = DetailOf(code, result);
  const std::string index = std::to_string(result.command.ops.size());
  std::string more;
  if (code == Errc::kPreconditionFailed) {
    more = "\"op\":" + index + ",\"version\":" + json::serialize(ToJson(result.command.version));
  } else if (detail.starts_with("operation " + index + ": ")) {
    // The same codes also refuse a batch as a whole, as for a reused idempotency key.
    more = "\"op\":" + index;
  }
  return ErrorResponse(code, std::move(detail), std::move(more));
}

}  // namespace

Result<Operation> ParseBatch(const Target& target, std::string_view body) {
  Operation operation;
  operation.kind = OperationKind::kBatch;
  for (const auto& [name, value] : target.query) {
    if (name != "timeout")
      return Invalid("the parameter '" + name + "' is not supported for this request");
    const auto timeout = ParseTimeout(value);
    if (!timeout) return timeout.error();
    operation.timeout = *timeout;
  }
  auto ops = ParseOps(body);
  if (!ops) return ops.error();
  operation.ops = std::move(*ops);
  return operation;
}

HttpResponse BatchResponse(const std::vector<BatchOpKind>& kinds, const OperationResult& result) {
  const Errc code = result.code != Errc::kOk ? result.code : result.command.code;
  HttpResponse response;
  if (code != Errc::kOk) {
    response = Failed(code, result);
  } else {
    json::array results;
    for (std::size_t i = 0; i < kinds.size() && i < result.command.ops.size(); ++i) {
      results.push_back(ToJson(kinds[i], result.command, i));
    }
    response.content_type = "application/json";
    response.body = json::serialize(json::object{{"results", std::move(results)}});
  }
  AddPlace(result, &response);
  return response;
}

}  // namespace decree::net
