#include "server/net/auth/access.h"

#include <algorithm>
#include <boost/beast/core/string.hpp>

#include "kv/api/cache.h"
#include "kv/api/command.h"
#include "kv/api/read_many.h"
#include "kv/api/scan_shards.h"
#include "kv/api/subscription.h"
#include "kv/api/watch.h"
#include "kv/routing/idempotency.h"
#include "server/net/http/handlers/http_batch.h"
#include "server/net/http/handlers/http_kv.h"
#include "server/net/http/handlers/http_scan.h"
#include "server/net/http/handlers/http_session.h"
#include "server/net/http/handlers/http_snapshot.h"
#include "server/net/http/handlers/http_ui.h"
#include "server/net/http/handlers/http_versions.h"
#include "server/net/http/handlers/http_watch.h"
#include "server/net/http/http_cors.h"
#include "server/net/http/http_target.h"

namespace decree::net {
namespace {

constexpr std::string_view kScheme = "Bearer ";
constexpr std::string_view kChallenge = "Bearer realm=\"decree\"";

std::string Forbidden(Role needed) {
  return "this request requires the role " + std::string(RoleName(needed));
}

std::string WholeStoreOnly() { return "this request requires a token without a prefix"; }

// ---- HTTP ----

// What those must reach who have no key: whoever watches over the process, and the page on which a
// token can be given.
bool IsOpen(std::string_view path) { return path == "/livez" || path == "/readyz" || IsUi(path); }

// Who may come in is for those who decide it.
Role NeededToAsk(std::string_view path) {
  return path.starts_with("/v1/admin/tokens") ? Role::kAdmin : Role::kRead;
}

Role Needed(const HttpRequest& request, std::string_view path) {
  if (request.safe()) return NeededToAsk(path);
  if (request.verb == Verb::kPost && path == kBatchPath) return Role::kRead;  // see read_only
  if (IsSnapshotPath(path)) return Role::kRead;
  return IsData(path) ? Role::kWrite : Role::kAdmin;
}

std::optional<std::string_view> TokenOf(const HttpRequest& request) {
  if (!request.authorization) return std::nullopt;
  const std::string_view field = *request.authorization;
  if (!boost::beast::iequals(field.substr(0, kScheme.size()), kScheme)) return "";
  return field.substr(std::min(field.find_first_not_of(' ', kScheme.size()), field.size()));
}

HttpResponse Unauthorized(std::string detail, std::string_view error) {
  HttpResponse response = ErrorResponse(Errc::kUnauthorized, std::move(detail));
  response.AddField("WWW-Authenticate", std::string(kChallenge).append(error));
  return response;
}

HttpResponse UnknownToken(Guard& guard, const Visitor& visitor) {
  if (guard.NoteUnknown(visitor)) {
    return Unauthorized("the token is unknown", ", error=\"invalid_token\"");
  }
  HttpResponse response =
      ErrorResponse(Errc::kBusy, "too many unknown tokens came from " + visitor.address);
  response.close = true;
  return response;
}

HttpResponse ForbiddenResponse(std::string detail) {
  return ToResponse({403, "forbidden", std::move(detail)});
}

// ---- native ----

std::string OutsideText(std::string_view allowed) {
  return "only keys that begin with '" + std::string(allowed) + "' are allowed";
}

template <class Request>
std::string NarrowBody(std::string_view allowed, RpcRequest& request) {
  auto body = Decode<Request>(request.body);
  if (!body) return {};  // refused as malformed by whoever reads it
  if (!Narrow(allowed, &body->prefix)) return OutsideText(allowed);
  request.body = Encode(*body);
  return {};
}

// Not narrowed unasked, because the ID would then cover less than its taker believes.
template <class Request>
std::string WhyNotSnapshot(std::string_view allowed, const RpcRequest& request) {
  const auto body = Decode<Request>(request.body);
  return !body || body->prefix.starts_with(allowed) ? std::string() : OutsideText(allowed);
}

std::string WhyNotWrite(std::string_view allowed, RpcRequest& request) {
  auto command = DecodeRequest<Method::kWrite>(request);
  if (!command) return {};
  bool changed = command->once.has_value();
  if (command->once) command->once = OfTenant(*command->once, allowed);
  // The client does not know that its scan was narrowed in the same way.
  for (BatchOp& op : command->ops) changed |= IsRange(op.kind) && Narrow(allowed, &op.key);
  if (changed) request.body = Encode(*command);
  bool inside = true;
  switch (command->kind) {
    case CommandKind::kPut:
    case CommandKind::kDelete:
      inside = command->key.starts_with(allowed);
      break;
    case CommandKind::kBatch:
    case CommandKind::kCrossShardBatch:
      for (const BatchOp& op : command->ops) inside = inside && op.key.starts_with(allowed);
      break;
    case CommandKind::kOpenSession:
    case CommandKind::kClaim:
      break;
    default:
      return WholeStoreOnly();
  }
  return inside ? std::string() : OutsideText(allowed);
}

// Sessions and idempotency keys are stored, so a batch that has one is a write.
bool IsReadOnlyBatch(const RpcRequest& request) {
  if (request.method != Method::kWrite) return false;
  const auto command = Decode<CommandView>(request.body);
  if (!command || command->session.client != 0 || command->once) return false;
  const bool batch =
      command->kind == CommandKind::kBatch || command->kind == CommandKind::kCrossShardBatch;
  return batch && std::ranges::none_of(command->ops, Writes, &BatchOpView::kind);
}

Role Needed(const RpcRequest& request) {
  if (request.method == Method::kWrite) {
    CommandKind kind{};  // its first field
    Reader reader(request.body);
    Get(reader, kind);
    if (kind == CommandKind::kSkip || kind == CommandKind::kTransactionStep) return Role::kAdmin;
  } else if (request.method == Method::kAdmin) {
    const auto admin = DecodeRequest<Method::kAdmin>(request);
    if (admin && admin->method == "GET") return NeededToAsk(admin->target);
  }
  const MethodTraits::Callers callers = TraitsOf(request.method).callers;
  if (callers == MethodTraits::Callers::kReaders) return Role::kRead;
  return callers == MethodTraits::Callers::kWriters ? Role::kWrite : Role::kAdmin;
}

}  // namespace

bool IsData(std::string_view path) {
  return path.starts_with(kKvPrefix) || path == kScanPath || path == kWatchPath ||
         path == kBatchPath || path == kSessionsPath || path == kVersionsPath ||
         IsSnapshotPath(path);
}

bool Narrow(std::string_view allowed, std::string* prefix) {
  if (prefix->starts_with(allowed)) return true;
  if (!allowed.starts_with(*prefix)) return false;
  *prefix = allowed;
  return true;
}

HttpResponse OutsideThePrefix(std::string_view allowed) {
  return ForbiddenResponse(OutsideText(allowed));
}

HttpResponse NotAReadOnlyBatch(const std::string& parse_error) {
  return ForbiddenResponse(Forbidden(Role::kWrite) +
                           "; the role read allows only a batch of gets and checks without an "
                           "Idempotency-Key" +
                           (parse_error.empty() ? "" : " (" + parse_error + ")"));
}

std::optional<HttpResponse> Refusal(Guard& guard, const Visitor& visitor, HttpRequest& request) {
  const auto target = ParseTarget(request.target);
  const std::string_view path = target ? target->path : std::string_view();
  if (IsOpen(path)) return std::nullopt;
  const auto token = TokenOf(request);
  if (token) request.token = HashToken(*token);
  const auto known = request.token ? guard.With(*request.token) : guard.Without(visitor);
  if (!known) return ErrorResponse(Errc::kUnavailable, kTokenNotHeardOf);
  const Access& access = *known;
  if (access.role == Role::kNone) {
    if (token) return UnknownToken(guard, visitor);
    return Unauthorized(
        "credentials required: send a token, or a client certificate signed by the cluster's CA",
        "");
  }
  const Role needed = Needed(request, path);
  if (access.role < needed) return ForbiddenResponse(Forbidden(needed));
  if (!access.prefix.empty() && !IsData(path)) return ForbiddenResponse(WholeStoreOnly());
  request.only_prefix = access.prefix;
  request.read_only = access.role < Role::kWrite;
  request.below_admin = access.role < Role::kAdmin;
  return std::nullopt;
}

// Whoever owns a domain can let it point here, so that the browser takes his page for one of this
// node (DNS rebinding). An address, or a name without a dot, is nobody's but the network's.
std::optional<HttpResponse> RefusalToPage(const HttpRequest& request, std::string_view own_page) {
  if (!own_page.empty() && request.page == own_page) return std::nullopt;
  const std::string name = request.page.substr(0, request.page.rfind(':'));
  const bool address = name.starts_with('[') || name.find_first_not_of("0123456789.") == name.npos;
  if (address || name.find('.') == name.npos || name.ends_with(".localhost")) return std::nullopt;
  return ForbiddenResponse("a web page at " + name +
                           " cannot make changes while authentication is off: open this node by "
                           "its IP address, or add this host name to --allowed-hosts");
}

std::optional<HttpResponse> Screen(Guard* guard, const Visitor& visitor, HttpPart part,
                                   HttpRequest& request) {
  const bool host_allowed = guard == nullptr || guard->AdmitsHost(request.host);
  if (!host_allowed || part == HttpPart::kAdmin) request.cors_fields.clear();
  if (!host_allowed) {
    return ForbiddenResponse("the host '" + request.host +
                             "' is not allowed; add it to decreed --allowed-hosts, or use the "
                             "node's IP address");
  }
  if (part != HttpPart::kAdmin) {
    if (auto preflight = PreflightResponse(request)) return preflight;
  }
  if (guard == nullptr) return RefusalToPage(request, "");
  if (guard->closed()) return Refusal(*guard, visitor, request);
  if (request.page.empty() || guard->allowed_hosts.Lists(request.page)) return std::nullopt;
  return RefusalToPage(request, part == HttpPart::kAdmin ? guard->own_admin_page : guard->own_page);
}

std::string WhyNot(const Access& access, RpcRequest& request) {
  if (access.role == Role::kAdmin) return {};
  if (access.role == Role::kNone) {
    return "credentials required: send a token, or a client certificate signed by the cluster's CA";
  }
  const Role needed = Needed(request);
  if (access.role < needed && !IsReadOnlyBatch(request)) return Forbidden(needed);
  if (access.prefix.empty()) return {};
  switch (request.method) {
    case Method::kGetMap:
      return {};
    case Method::kRead: {
      const auto read = DecodeRequest<Method::kRead>(request);
      const bool inside = !read || read->key.starts_with(access.prefix);
      return inside ? std::string() : OutsideText(access.prefix);
    }
    case Method::kReadMany: {
      const auto read = DecodeRequest<Method::kReadMany>(request);
      const auto inside = [&](const std::string& key) { return key.starts_with(access.prefix); };
      const bool all = !read || std::all_of(read->keys.begin(), read->keys.end(), inside);
      return all ? std::string() : OutsideText(access.prefix);
    }
    case Method::kFillCache: {
      const auto fill = DecodeRequest<Method::kFillCache>(request);
      if (fill && !fill->key.starts_with(access.prefix)) return OutsideText(access.prefix);
      return NarrowBody<CacheFill>(access.prefix, request);
    }
    case Method::kPollCache:
      return NarrowBody<CachePoll>(access.prefix, request);
    case Method::kRenewCache:
      return NarrowBody<CacheRenewal>(access.prefix, request);
    case Method::kScan:
      return NarrowBody<ScanRequest>(access.prefix, request);
    case Method::kScanShards:
      return NarrowBody<ScanShardsRequest>(access.prefix, request);
    case Method::kWatch:
      return NarrowBody<WatchRequest>(access.prefix, request);
    case Method::kSubscribe:
      return NarrowBody<SubscribeRequest>(access.prefix, request);
    case Method::kTakeReadSnapshot: {
      const auto take = DecodeRequest<Method::kTakeReadSnapshot>(request);
      return take && *take->narrow ? NarrowBody<TakeReadSnapshot>(access.prefix, request)
                                   : WhyNotSnapshot<TakeReadSnapshot>(access.prefix, request);
    }
    case Method::kReleaseReadSnapshot:
      return WhyNotSnapshot<ReleaseReadSnapshot>(access.prefix, request);
    case Method::kWrite:
      return WhyNotWrite(access.prefix, request);
    default:
      return WholeStoreOnly();
  }
}

}  // namespace decree::net
