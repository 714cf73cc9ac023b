#include "server/net/http/handlers/http_scan.h"

#include <algorithm>
#include <boost/beast/core/string.hpp>
#include <boost/json.hpp>
#include <charconv>
#include <utility>

#include "server/net/http/handlers/http_json.h"
#include "server/net/http/handlers/http_kv.h"

namespace decree::net {
namespace {

namespace json = boost::json;

// "?keys_only" alone means yes, too. Python spells them True and False.
std::optional<bool> ParseFlag(const std::string& text) {
  const auto is = [&text](const char* word) { return boost::beast::iequals(text, word); };
  if (text.empty() || is("true") || text == "1") return true;
  if (is("false") || text == "0") return false;
  return std::nullopt;
}

// Empty (`?limit=`): the usual one. A page has no more than it can have, and says that more follow.
Status SetLimit(const std::string& text, std::uint32_t* limit) {
  if (text.empty()) return {};
  const char* end = text.data() + text.size();
  const auto [at, bad] = std::from_chars(text.data(), end, *limit);
  const bool huge = bad == std::errc::result_out_of_range;
  if ((bad != std::errc() && !huge) || at != end || *limit == 0) {
    return BadParameter("limit", text, "a number above zero");
  }
  *limit = huge ? kMaxScanRows : std::min(*limit, kMaxScanRows);
  return {};
}

// An empty cursor is that of no page before: the first one.
Status SetCursor(const std::string& text, std::string* after) {
  if (text.empty()) return {};
  auto key = FromCursor(text);
  if (!key) return BadParameter("cursor", text, "the cursor of a previous page");
  *after = std::move(*key);
  return {};
}

Status SetParameter(const std::string& name, const std::string& value, ScanQuery* query) {
  KeyRange& range = query->range;
  if (name == "prefix") return range.prefix = value, Status();
  if (name == "start") return range.start = value, Status();
  if (name == "end") return range.end = value, Status();
  if (name == "limit") return SetLimit(value, &range.limit);
  if (name == "cursor") return SetCursor(value, &range.after);
  if (name == "keys_only") {
    const auto flag = ParseFlag(value);
    if (!flag) return BadParameter(name, value, "true or false");
    range.keys_only = *flag;
    return {};
  }
  if (name == "timeout") {
    const auto timeout = ParseTimeout(value);
    if (!timeout) return timeout.error();
    query->timeout = *timeout;
    return {};
  }
  return Error(Errc::kInvalidArgument,
               "the parameter '" + name + "' is not supported for this request");
}

}  // namespace

Result<ScanQuery> ParseScanQuery(const Target& target) {
  ScanQuery query;
  ReadBound bound;
  for (const auto& [name, value] : target.query) {
    const auto known = bound.Take(name, value);
    if (!known) return known.error();
    if (*known) continue;
    const Status set = SetParameter(name, value, &query);
    if (!set) return set.error();
  }
  query.range.consistency = bound.consistency();
  if (const Status limits = CheckLimits(query.range); !limits) return limits.error();
  return query;
}

std::string ToJson(ScanResult result, bool keys_only) {
  json::array items;
  items.reserve(result.rows.size());
  for (const ScanRow& row : result.rows) {
    json::object item;
    AddText(item, "key", row.key);
    if (!keys_only) AddText(item, "value", row.value);
    item["version"] = std::to_string(row.version);
    items.push_back(std::move(item));
  }
  json::object answer;
  answer["items"] = std::move(items);
  answer["cursor"] = nullptr;
  if (!result.complete) answer["cursor"] = ToCursor(result.rows.back().key);
  answer["complete"] = result.complete;
  return json::serialize(answer);
}

HttpResponse ScanResponse(OperationResult result, bool keys_only) {
  HttpResponse response;
  if (result.code == Errc::kOk) {
    response.content_type = "application/json";
    response.body = ToJson(std::move(result.scan), keys_only);
  } else {
    // A read changes nothing, so there is no outcome to be unsure of.
    const Errc code = result.code == Errc::kOutcomeUnknown ? Errc::kUnavailable : result.code;
    const std::string where = result.shard ? "shard " + ToString(*result.shard) + ": " : "";
    response = ErrorResponse(code, where + result.detail);
  }
  Places places;
  if (result.shard) {
    places.Add(*result.shard, result);
    places.Add(result.last_shard, result);
  }
  places.AddTo(&response);
  return response;
}

}  // namespace decree::net
