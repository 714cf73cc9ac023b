#include "server/net/http/handlers/http_snapshot.h"

#include <cstring>
#include <utility>

#include "kv/routing/read_snapshots.h"
#include "server/net/http/handlers/http_kv.h"
#include "server/node/admin/admin_snapshots.h"

namespace decree::net {
namespace {

Result<Operation> ParseTake(const HttpRequest& request, const Target& target) {
  if (!request.body.empty() && request.body != "{}") {
    return Error(Errc::kInvalidArgument, "this request has no body; use ?prefix= and ?ttl=");
  }
  TakeReadSnapshot take{.owner = SnapshotOwnerOf(request.token)};
  Result<Duration> timeout = kDefaultTakeTimeout;
  for (const auto& [name, value] : target.query) {
    if (name == "prefix") {
      take.prefix = value;
    } else if (name == "ttl") {
      const std::optional<Duration> ttl = ParseDuration(value);
      if (!ttl || *ttl > kMaxSnapshotTtl) {
        return BadParameter(name, value, "a duration such as 30s or 10m, up to 1h");
      }
      take.ttl_ms = static_cast<std::uint64_t>(*ttl / 1ms);
    } else if (name == "narrow") {
      if (const Status set = SetFlag(name, value, &*take.narrow); !set) return set.error();
    } else if (name == "timeout") {
      timeout = ParseTimeout(value);
      if (!timeout) return timeout.error();
    } else {
      return Error(Errc::kInvalidArgument,
                   "the parameter '" + name + "' is not supported for this request");
    }
  }
  if (*take.narrow && request.only_prefix.starts_with(take.prefix)) {
    take.prefix = request.only_prefix;
  }
  if (const Status limits = CheckLimits(take); !limits) return limits.error();
  return TakeSnapshotOperation(std::move(take), *timeout);
}

// It accepts a timeout as every route does, but needs none.
Result<Operation> ParseRelease(const Target& target) {
  for (const auto& [name, value] : target.query) {
    if (name != "timeout") return Error(Errc::kInvalidArgument, "unknown parameter '" + name + "'");
    if (const auto timeout = ParseTimeout(value); !timeout) return timeout.error();
  }
  auto snapshot = ParseSnapshot(target.path.substr(kSnapshotsPath.size() + 1));
  if (!snapshot) return snapshot.error();
  return ReleaseSnapshotOperation(*std::move(snapshot));
}

}  // namespace

bool IsSnapshotPath(std::string_view path) {
  return path.starts_with(kSnapshotsPath) &&
         (path.size() == kSnapshotsPath.size() || path[kSnapshotsPath.size()] == '/');
}

Result<std::shared_ptr<const ReadSnapshotId>> ParseSnapshot(std::string_view text) {
  Result<ReadSnapshotId> id = ReadSnapshotId::Parse(text);
  if (id) return std::make_shared<const ReadSnapshotId>(*std::move(id));
  return Error(Errc::kInvalidArgument, "a snapshot is named by the id from POST /v1/snapshots");
}

std::uint64_t SnapshotOwnerOf(const std::optional<TokenHash>& token) {
  std::uint64_t owner = 0;
  if (token) std::memcpy(&owner, token->data(), sizeof owner);
  return owner;
}

// Of two parameters with one name the last counts, so the caller cannot override this one.
void LimitSnapshotList(const std::optional<TokenHash>& token, std::string* target) {
  if (!target->starts_with("/v1/admin/snapshots")) return;
  *target += target->find('?') == std::string::npos ? '?' : '&';
  *target += std::string(node::kSnapshotViewer) + '=' + std::to_string(SnapshotOwnerOf(token));
}

std::optional<HttpResponse> ParseSnapshotRequest(const HttpRequest& request, const Target& target,
                                                 Operation* operation) {
  const bool takes = target.path == kSnapshotsPath;
  if (request.verb != (takes ? Verb::kPost : Verb::kDelete)) {
    return MethodNotAllowed(request.method, takes ? "POST" : "DELETE");
  }
  Result<Operation> parsed = takes ? ParseTake(request, target) : ParseRelease(target);
  if (!parsed) return ToResponse({400, ErrcName(parsed.error().code()), parsed.error().detail()});
  *operation = *std::move(parsed);
  return std::nullopt;
}

HttpResponse SnapshotResponse(const OperationResult& result) {
  if (result.code != Errc::kOk) return ErrorResponse(result.code, DetailOf(result.code, result));
  if (!result.snapshot) return {.status = 204};
  const std::string id = result.snapshot->ToText();
  return {.status = 201, .content_type = "application/json", .body = "{\"id\":\"" + id + "\"}\n"};
}

}  // namespace decree::net
