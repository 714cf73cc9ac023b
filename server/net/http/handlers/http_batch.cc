#include "server/net/http/handlers/http_batch.h"

#include <algorithm>
#include <boost/json.hpp>
#include <utility>

#include "decree/types.h"
#include "kv/api/limits.h"
#include "kv/json/batch_json.h"
#include "server/net/http/handlers/http_json.h"
#include "server/net/http/handlers/http_kv.h"
#include "server/net/http/handlers/http_session.h"

namespace decree::net {
namespace {

namespace json = boost::json;

Error Invalid(std::string what) { return {Errc::kInvalidArgument, std::move(what)}; }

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
    auto op = ParseBatchOp(each, ops.size(), UnknownNulls::kRefuse);
    if (!op) return op.error();
    const Status key = IsRange(op->kind) ? Status() : CheckKey(op->key);
    if (!key) {  // 413 is for bodies, as at /v1/kv
      return Invalid("operation " + std::to_string(ops.size()) + ": " + key.error().detail());
    }
    ops.push_back(std::move(*op));
  }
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
  if (ReturnsOldValue(kind)) object["version"] = std::to_string(result.version);
  const bool has_value = TraitsOf(kind).returns == BatchOpTraits::Returns::kNumber ||
                         (ReturnsOldValue(kind) && result.version != 0);
  if (has_value && index < batch.values.size()) AddText(object, "value", batch.values[index]);
  if (kind == BatchOpKind::kPut) object["created"] = result.created;
  if (kind == BatchOpKind::kDelete && result.created) object["deleted"] = true;
  if (result.expires_at_ms != 0) object["expires_at"] = result.expires_at_ms;
  return object;
}

HttpResponse Failed(Errc code, const OperationResult& result) {
  std::string detail = DetailOf(code, result);
  const std::string index = std::to_string(result.command.ops.size());
  std::string more;
  if (code == Errc::kPreconditionFailed) {
    more = "\"op\":" + index + ",\"version\":" + json::serialize(ToJson(result.command.version));
  } else if (FailedAtOneOperation(result.command)) {
    more = "\"op\":" + index;
  }
  return ErrorResponse(code, std::move(detail), std::move(more));
}

}  // namespace

Result<Operation> ParseBatch(const Target& target, std::string_view body) {
  Operation operation;
  operation.kind = OperationKind::kBatch;
  for (const auto& [name, value] : target.query) {
    if (IsSessionParameter(name)) continue;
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
