#include "server/net/http/handlers/http_kv.h"

#include <boost/beast/core/string.hpp>
#include <utility>

#include "kv/routing/idempotency.h"
#include "server/net/http/handlers/http_repeat_key.h"
#include "server/net/http/handlers/http_session.h"
#include "server/net/http/handlers/http_snapshot.h"

namespace decree::net {
namespace {

constexpr Duration kLongestTimeout = std::chrono::hours(1);

Status SetParameters(const Target& target, Operation* operation) {
  const bool read = operation->kind == OperationKind::kGet;
  ReadBound bound;
  for (const auto& [name, value] : target.query) {
    const auto known = read ? bound.Take(name, value) : Result<bool>(false);
    if (!known) return known.error();
    if (*known || (!read && IsSessionParameter(name))) continue;
    if (name == "timeout") {
      const auto timeout = ParseTimeout(value);
      if (!timeout) return timeout.error();
      operation->timeout = *timeout;
    } else if (name == "snapshot" && read) {
      auto snapshot = ParseSnapshot(value);
      if (!snapshot) return snapshot.error();
      operation->snapshot = *std::move(snapshot);
    } else if (name == "ttl" && value == "keep" && operation->kind == OperationKind::kPut) {
      operation->ttl_ms = kKeepTtlMs;
    } else if (name == "ttl" && operation->kind == OperationKind::kPut) {
      const auto duration = ParseDuration(value);
      if (!duration)
        return BadParameter(name, value, "a duration such as 500ms, 30s or 1h30m, up to 36500d");
      operation->ttl_ms = static_cast<std::uint64_t>(duration->count() / 1'000'000);
    } else {
      return Error(Errc::kInvalidArgument,
                   "the parameter '" + name + "' is not supported for this request");
    }
  }
  operation->consistency = bound.consistency();
  return {};
}

OperationKind KindOf(Verb verb) {
  if (verb == Verb::kPut) return OperationKind::kPut;
  return verb == Verb::kDelete ? OperationKind::kDelete : OperationKind::kGet;
}

std::string Tag(std::uint64_t version) { return '"' + std::to_string(version) + '"'; }

HttpResponse ReadResponse(const KvRequest& request, OperationResult& result) {
  HttpResponse response;
  const ReadResult& read = result.read;
  if (request.if_match && !NamesVersion(*request.if_match, read.version, false)) {
    response = ErrorResponse(Errc::kPreconditionFailed,
                             "the key's version does not satisfy the condition");
  } else if (request.if_none_match && NamesVersion(*request.if_none_match, read.version)) {
    response.status = 304;
  } else {
    response.content_type = "application/octet-stream";
    response.body = std::move(result.read.value);
  }
  response.AddField("ETag", Tag(read.version));
  if (read.expires_at_ms != 0) {
    response.AddField("Decree-Expires-At", std::to_string(read.expires_at_ms));
  }
  return response;
}

HttpResponse WriteResponse(const KvRequest& request, const CommandResult& command) {
  HttpResponse response;
  if (request.kind == OperationKind::kDelete) {
    response.status = 204;
    response.AddField("Decree-Deleted", command.created ? "true" : "false");
    return response;
  }
  response.status = command.created ? 201 : 200;
  response.AddField("ETag", Tag(command.version));
  if (command.expires_at_ms != 0) {
    response.AddField("Decree-Expires-At", std::to_string(command.expires_at_ms));
  }
  return response;
}

}  // namespace

// What is not known is left out: 0 would look like an epoch or a node.
void AddPlace(const OperationResult& result, HttpResponse* response) {
  if (result.shard) response->AddField("Decree-Shard", ToString(*result.shard));
  if (result.epoch) response->AddField("Decree-Epoch", ToString(result.epoch));
  if (result.node) response->AddField("Decree-Node", ToString(result.node));
}

void Places::Add(ShardId shard, const OperationResult& result) {
  last_ = OperationResult{};
  last_.shard = shard;
  last_.epoch = result.epoch;
  last_.node = result.node;
  first_shard_ = std::min(first_shard_.value_or(shard), shard);
  last_shard_ = std::max(last_shard_, shard);
  epoch_ = std::max(epoch_, result.epoch);
}

void Places::AddTo(HttpResponse* response) const {
  if (!first_shard_) return;
  if (*first_shard_ == last_shard_) return AddPlace(last_, response);
  response->AddField("Decree-Shard", ToString(*first_shard_) + "-" + ToString(last_shard_));
  if (epoch_) response->AddField("Decree-Epoch", ToString(epoch_));
}

std::string DetailOf(Errc code, const OperationResult& result) {
  if (!result.detail.empty()) return result.detail;
  if (!result.command.detail.empty()) return result.command.detail;
  switch (code) {
    case Errc::kNotFound:
      return "key not found";
    case Errc::kPreconditionFailed:
      return result.command.version == 0 ? "the key does not exist"
                                         : "the key's version does not satisfy the condition";
    case Errc::kUnavailable:
      return "no quorum responded; the request was not applied";
    case Errc::kOutcomeUnknown:
      return "timed out waiting for a response; the request may have been applied";
    default:
      return std::string(ErrcName(code));
  }
}

Error BadParameter(const std::string& name, const std::string& value, const char* wanted) {
  return {Errc::kInvalidArgument, "?" + name + "=" + value + ": expected " + wanted};
}

Result<bool> ReadBound::Take(const std::string& name, const std::string& value) {
  if (name == "consistency") {
    using enum Consistency;
    for (const auto& [word, consistency] :
         {std::pair("linearizable", kLinearizable), std::pair("per_shard", kPerShard),
          std::pair("stale", kStale)}) {
      if (value != word) continue;
      options_.consistency = consistency;
      return true;
    }
    return BadParameter(name, value, "linearizable, per_shard or stale");
  }
  if (name != "max_staleness") return false;
  const auto longest = ParseDuration(value);
  if (!longest) return BadParameter(name, value, "a duration such as 500ms");
  options_.max_staleness = std::chrono::ceil<std::chrono::milliseconds>(*longest);
  return true;
}

// "?keys_only" alone means yes, too. Python spells them True and False.
Status SetFlag(const std::string& name, const std::string& text, bool* flag) {
  const auto is = [&text](const char* word) { return boost::beast::iequals(text, word); };
  *flag = text.empty() || is("true") || text == "1";
  if (*flag || is("false") || text == "0") return {};
  return BadParameter(name, text, "true or false");
}

Result<Duration> ParseTimeout(const std::string& value) {
  const auto duration = ParseDuration(value);
  if (duration && *duration <= kLongestTimeout) return *duration;
  return BadParameter("timeout", value, "a duration such as 500ms or 2s, up to 1h");
}

Result<std::string> TakeIdempotencyKey(HttpRequest& request) {
  if (!request.idempotency_key) return std::string();
  std::string key = std::move(*request.idempotency_key);
  if (key.empty()) return Error(Errc::kInvalidArgument, "the Idempotency-Key is empty");
  if (key.size() <= kMaxIdempotencyKeyBytes) return key;
  return Error(Errc::kInvalidArgument, "the Idempotency-Key is longer than " +
                                           std::to_string(kMaxIdempotencyKeyBytes) + " bytes");
}

Status SetIdempotencyKey(HttpRequest& request, Operation* operation) {
  if (request.idempotency_key && IsRepeatKey(*request.idempotency_key)) {
    operation->idempotency_key = *std::move(request.idempotency_key);  // for HttpSessions::Attach
    return {};
  }
  Result<std::string> key = TakeIdempotencyKey(request);
  if (!key) return key.error();
  if (!key->empty()) operation->tenant = request.only_prefix;
  operation->idempotency_key = std::move(*key);
  return {};
}

Result<KvRequest> ParseKvRequest(HttpRequest& request, const Target& target, Operation* operation) {
  KvRequest kv;
  kv.kind = operation->kind = KindOf(request.verb);
  auto key = ParseKey(target.path.substr(kKvPrefix.size()));
  if (!key) return key.error();
  operation->key = std::move(*key);
  const Status parameters = SetParameters(target, operation);
  if (!parameters) return parameters.error();
  if (operation->kind == OperationKind::kGet) {
    kv.if_match = std::move(request.if_match);
    kv.if_none_match = std::move(request.if_none_match);
    return kv;
  }
  auto condition = ParseCondition(request.if_match, request.if_none_match);
  if (!condition) return condition.error();
  if (operation->kind == OperationKind::kDelete && condition->kind == ConditionKind::kAbsent) {
    return Error(Errc::kInvalidArgument, "DELETE does not accept If-None-Match; use If-Match");
  }
  if (const Status key = SetIdempotencyKey(request, operation); !key) return key.error();
  if (request.if_match && IsTagList(*request.if_match)) {
    // The idempotency key would remember the 412 of the first version that is tried.
    if (!operation->idempotency_key.empty()) {
      return Error(Errc::kInvalidArgument, "with an Idempotency-Key, If-Match takes one version");
    }
    kv.if_match = std::move(request.if_match);
  }
  operation->condition = std::move(*condition);
  operation->value = std::move(request.body);
  if (kv.if_match) kv.listed_write = std::make_shared<Operation>(*operation);
  return kv;
}

std::optional<std::uint64_t> NextListedVersion(const KvRequest& request,
                                               const OperationResult& result) {
  const Errc code = result.code != Errc::kOk ? result.code : result.command.code;
  if (code != Errc::kPreconditionFailed || !request.listed_write) return std::nullopt;
  const std::uint64_t current = result.command.version;
  const bool untried = current > request.listed_write->condition.version;
  if (!untried || !NamesVersion(*request.if_match, current, false)) return std::nullopt;
  return current;
}

HttpResponse KvResponse(const KvRequest& request, OperationResult&& result) {
  Errc code = result.code != Errc::kOk ? result.code : result.command.code;
  const bool deleted = request.kind == OperationKind::kDelete && code == Errc::kNotFound;
  if (deleted) code = Errc::kOk;
  HttpResponse response;
  if (code != Errc::kOk) {
    response = ErrorResponse(code, DetailOf(code, result));
    const bool has_current = code == Errc::kPreconditionFailed && result.command.version != 0;
    if (has_current) response.AddField("ETag", Tag(result.command.version));
  } else if (request.kind == OperationKind::kGet) {
    response = ReadResponse(request, result);
  } else {
    response = WriteResponse(request, result.command);
  }
  AddPlace(result, &response);
  return response;
}

}  // namespace decree::net
