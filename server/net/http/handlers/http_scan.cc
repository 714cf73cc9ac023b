#include "server/net/http/handlers/http_scan.h"

#include <algorithm>
#include <boost/json.hpp>
#include <charconv>
#include <utility>

#include "server/net/http/handlers/http_json.h"
#include "server/net/http/handlers/http_kv.h"
#include "server/net/http/handlers/http_snapshot.h"

namespace decree::net {
namespace {

namespace json = boost::json;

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

Status SetTimeout(const std::string& text, ScanQuery* query) {
  const auto timeout = ParseTimeout(text);
  if (!timeout) return timeout.error();
  query->timeout = *timeout;
  return {};
}

Status SetSnapshot(const std::string& text, ScanQuery* query) {
  auto snapshot = ParseSnapshot(text);
  if (!snapshot) return snapshot.error();
  query->snapshot = *std::move(snapshot);
  return {};
}

Error UnsupportedParameter(const std::string& name) {
  return {Errc::kInvalidArgument, "the parameter '" + name + "' is not supported for this request"};
}

// Marks the cursor of a reverse scan. Used in the other direction, it would repeat rows.
constexpr char kReverseCursorMark = 'r';

// An empty cursor is that of no page before: the first one.
Status SetCursor(const std::string& text, KeyRange* range) {
  if (text.empty()) return {};
  const bool reverse = text.front() == kReverseCursorMark;
  auto key = FromCursor(std::string_view(text).substr(reverse ? 1 : 0));
  if (!key) return BadParameter("cursor", text, "the cursor of a previous page");
  if (reverse != range->reverse) {
    return Error(Errc::kInvalidArgument,
                 reverse ? "the cursor belongs to a reverse scan; add reverse=true"
                         : "the cursor belongs to a forward scan; remove reverse=true");
  }
  range->after = std::move(*key);
  return {};
}

// The parameters of a GET. Some can be checked only when all are known.
struct ScanDraft {
  ScanQuery query;
  std::string cursor;
  bool has_limit = false;
  bool count = false;
};

Status SetParameter(const std::string& name, const std::string& value, ScanDraft* draft) {
  KeyRange& range = draft->query.range;
  if (name == "prefix") return range.prefix = value, Status();
  if (name == "start") return range.start = value, Status();
  if (name == "end") return range.end = value, Status();
  if (name == "cursor") return draft->cursor = value, Status();
  if (name == "keys_only") return SetFlag(name, value, &range.keys_only);
  if (name == "reverse") return SetFlag(name, value, &range.reverse);
  if (name == "range_token") return SetFlag(name, value, &draft->query.with_token);
  if (name == "count") return SetFlag(name, value, &draft->count);
  if (name == "timeout") return SetTimeout(value, &draft->query);
  if (name == "snapshot") return SetSnapshot(value, &draft->query);
  if (name != "limit") return UnsupportedParameter(name);
  draft->has_limit = draft->has_limit || !value.empty();
  return SetLimit(value, &range.limit);
}

json::object PageJson(const KeyRange& range, const ScanResult& page) {
  constexpr std::size_t kFieldsOfARow = 4;
  const json::storage_ptr arena = json::make_shared_resource<json::monotonic_resource>();
  json::array items(arena);
  items.reserve(page.rows.size());
  for (const ScanRow& row : page.rows) {
    json::object item(kFieldsOfARow, arena);
    AddText(item, "key", row.key);
    if (!range.keys_only) AddText(item, "value", row.value);
    item["version"] = std::to_string(row.version);
    if (row.expires_at_ms != 0) item["expires_at"] = row.expires_at_ms;
    items.push_back(std::move(item));
  }
  json::object answer(arena);
  answer["items"] = std::move(items);
  answer["cursor"] = nullptr;
  if (!page.complete) {
    const std::string cursor = ToCursor(page.rows.back().key);
    answer["cursor"] = range.reverse ? kReverseCursorMark + cursor : cursor;
  }
  answer["complete"] = page.complete;
  return answer;
}

json::object RangeJson(const ScanQuery& query, const OperationResult& result) {
  if (query.kind == OperationKind::kScanRange) return PageJson(query.range, result.scan);
  json::object answer;
  answer[query.kind == OperationKind::kCount ? "count" : "deleted"] = result.count;
  return answer;
}

json::object RangeJsonWithToken(const ScanQuery& query, OperationResult& result) {
  KeyRange range = query.range;
  if (query.kind == OperationKind::kCount) range.limit = UINT32_MAX;  // it covers the whole range
  const txn::RangeCheck check = CoverPage(range, result.scan);
  result.count = result.scan.rows.size();
  json::object answer = RangeJson(query, result);
  answer["range_token"] = txn::ToRangeToken(check.ToOp());
  return answer;
}

HttpResponse FailedRangeRead(const OperationResult& result) {
  // A read changes nothing, so there is no outcome to be unsure of.
  const Errc code = result.code == Errc::kOutcomeUnknown ? Errc::kUnavailable : result.code;
  const std::string where = result.shard ? "shard " + ToString(*result.shard) + ": " : "";
  return ErrorResponse(code, where + result.detail);
}

// Every other code would promise that nothing was applied.
HttpResponse FailedRangeDelete(const OperationResult& result) {
  const Errc code = result.count == 0 ? result.code : Errc::kOutcomeUnknown;
  return ErrorResponse(code, DetailOf(result.code, result),
                       "\"deleted\":" + std::to_string(result.count));
}

}  // namespace

Result<ScanQuery> ParseScanQuery(const Target& target) {
  ScanDraft draft;
  ReadBound bound;
  for (const auto& [name, value] : target.query) {
    const auto known = bound.Take(name, value);
    if (!known) return known.error();
    if (*known) continue;
    const Status set = SetParameter(name, value, &draft);
    if (!set) return set.error();
  }
  KeyRange& range = draft.query.range;
  if (draft.count) {
    if (draft.has_limit || !draft.cursor.empty()) {
      return Error(Errc::kInvalidArgument,
                   "count=true counts the whole range and accepts no limit or cursor");
    }
    draft.query.kind = OperationKind::kCount;
    range.reverse = false;
  }
  if (const Status cursor = SetCursor(draft.cursor, &range); !cursor) return cursor.error();
  range.consistency = bound.consistency();
  if (const Status limits = CheckLimits(range); !limits) return limits.error();
  return std::move(draft.query);
}

Result<ScanQuery> ParseDeleteQuery(const Target& target) {
  ScanQuery query;
  query.kind = OperationKind::kDeleteRange;
  int prefixes = 0;
  for (const auto& [name, value] : target.query) {
    if (name == "prefix") {
      query.range.prefix = value;
      ++prefixes;
    } else if (name != "timeout") {
      return UnsupportedParameter(name);
    } else if (const Status set = SetTimeout(value, &query); !set) {
      return set.error();
    }
  }
  if (prefixes != 1 || query.range.prefix.empty()) {
    return Error(Errc::kInvalidArgument, "DELETE /v1/kv needs exactly one non-empty ?prefix=");
  }
  if (const Status limits = CheckLimits(query.range); !limits) return limits.error();
  return query;
}

// The token of a count needs the keys and their versions.
Operation ToOperation(const ScanQuery& query) {
  if (query.kind != OperationKind::kCount || !query.with_token) {
    return ToOperation(query.range, query.timeout, query.kind);
  }
  KeyRange range = query.range;
  range.keys_only = true;
  range.limit = kMaxRangeKeys;
  range.max_bytes = kMaxRangeKeys * kMaxKeyBytes;
  range.page_time = PageTime::kUnlimited;
  return ToOperation(std::move(range), query.timeout);
}

HttpResponse ScanResponse(const ScanQuery& query, OperationResult result) {
  HttpResponse response;
  const bool needs_all_keys = query.kind == OperationKind::kCount && query.with_token;
  if (result.code == Errc::kOk && needs_all_keys && !result.scan.complete) {
    response = ErrorResponse(Errc::kTooLarge, txn::TooManyRangeKeys().detail());
  } else if (result.code == Errc::kOk) {
    response.content_type = "application/json";
    response.body = json::serialize(query.with_token ? RangeJsonWithToken(query, result)
                                                     : RangeJson(query, result));
  } else if (query.kind == OperationKind::kDeleteRange) {
    response = FailedRangeDelete(result);
  } else {
    response = FailedRangeRead(result);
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
