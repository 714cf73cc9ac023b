#include "server/net/http/http_routes.h"

#include <algorithm>
#include <array>
#include <boost/beast/core/string.hpp>
#include <utility>

#include "kv/base/cluster_name.h"
#include "kv/base/hex.h"
#include "server/net/auth/access.h"
#include "server/net/http/handlers/http_batch.h"
#include "server/net/http/handlers/http_events.h"
#include "server/net/http/handlers/http_json.h"
#include "server/net/http/handlers/http_kv.h"
#include "server/net/http/handlers/http_ready.h"
#include "server/net/http/handlers/http_scan.h"
#include "server/net/http/handlers/http_snapshot.h"
#include "server/net/http/handlers/http_ui.h"
#include "server/net/http/handlers/http_versions.h"
#include "server/net/http/handlers/http_watch.h"
#include "server/net/http/handlers/openapi.h"
#include "server/net/http/http_compress.h"
#include "server/net/http/http_target.h"

namespace decree::net {
namespace {

constexpr std::string_view kAdminPrefix = "/v1/admin/";
constexpr Duration kAdminTimeout = 2s;  // unless ?timeout= says another

HttpResponse Text(std::string body, std::string content_type) {
  HttpResponse response;
  response.body = std::move(body);
  response.content_type = std::move(content_type);
  return response;
}

// The node speaks of GET only: HEAD is the same, and the door's business.
std::string WithHead(std::string methods) {
  const std::size_t get = methods.find("GET");
  if (get != std::string::npos) methods.insert(get + 3, ", HEAD");
  return methods;
}

HttpResponse FromAdmin(AdminResponse answer) {
  HttpResponse response;
  response.status = static_cast<int>(answer.status);
  response.body = std::move(answer.body);
  response.content_type = answer.status >= 400 ? "application/problem+json" : "application/json";
  if (!answer.location.empty()) response.AddField("Location", answer.location);
  if (!answer.allow.empty()) response.AddField("Allow", WithHead(std::move(answer.allow)));
  if (answer.status == 503 || answer.status == 429) response.AddField("Retry-After", "1");
  return response;
}

// Storing the encoded bytes would change the value, because the header is not kept with it.
std::optional<HttpResponse> WrongEncoding(const HttpRequest& request) {
  if (request.content_encoding.empty() || request.body.empty()) return std::nullopt;
  HttpResponse response = ToResponse(
      {415, "unsupported_media_type",
       "Content-Encoding " + request.content_encoding +
           " is not supported; send the body unencoded, or omit the header to store these bytes"});
  response.AddField("Accept-Encoding", "identity");
  return response;
}

// A body that says it is something else than JSON. Clients that were not told call it a form (curl)
// or plain text (fetch), and mean it well.
std::optional<HttpResponse> WrongType(const HttpRequest& request) {
  if (request.body.empty() || !request.content_type) return std::nullopt;
  std::string_view type = *request.content_type;
  type = type.substr(0, type.find_first_of("; \t"));
  const bool json = type.size() > 5 && boost::beast::iequals(type.substr(type.size() - 5), "+json");
  for (const char* taken : {"application/json", "text/json", "text/plain",
                            "application/x-www-form-urlencoded", "application/octet-stream"}) {
    if (json || boost::beast::iequals(type, taken)) return std::nullopt;
  }
  return ToResponse({415, "unsupported_media_type",
                     "the body must be application/json, not " + *request.content_type});
}

// Nobody should believe that a change was protected.
std::optional<HttpResponse> WrongCondition(const HttpRequest& request) {
  if (request.safe() || !(request.if_match || request.if_none_match)) return std::nullopt;
  return BadRequest("If-Match and If-None-Match are supported only for single keys");
}

std::optional<HttpResponse> WrongRangeRequest(const HttpRequest& request) {
  if (request.safe()) return std::nullopt;
  if (request.verb != Verb::kDelete) return MethodNotAllowed(request.method, kScanAllow);
  if (request.idempotency_key) {
    return BadRequest(
        "a delete by prefix does not accept an Idempotency-Key; it is safe to repeat");
  }
  return WrongCondition(request);
}

bool IsAdministration(std::string_view path) {
  return path.starts_with(kAdminPrefix) || path == "/metrics" || IsUi(path);
}

// Of two ports each takes what is its own, and both tell how the node is. Whoever asks at the wrong
// one may be a stranger: he is told of the option, and of no address.
std::optional<HttpResponse> WrongPort(HttpPart part, std::string_view path) {
  std::string detail(path);
  if (part == HttpPart::kData && IsAdministration(path)) {
    detail += " is not served at this port; use the admin port (decreed --admin-http)";
  } else if (part == HttpPart::kAdmin && IsData(path)) {
    detail += " is not served at this port; use the data port (decreed --http)";
  } else {
    return std::nullopt;
  }
  return ToResponse({404, "no_such_route", std::move(detail)});
}

std::optional<HttpResponse> WrongCluster(const HttpRequest& request, const NodeDoor& door) {
  if (!request.expected_cluster) return std::nullopt;
  const ClusterId own = door.cluster();
  const std::string& text = *request.expected_cluster;
  const std::optional<std::uint64_t> expected = ParseHex64(text);
  if (!expected) return BadRequest("Decree-Cluster: " + text + ": expected 16 hexadecimal digits");
  if (!own) return ErrorResponse(Errc::kUnavailable, "this node has not joined a cluster yet");
  if (*expected == own.value) return std::nullopt;
  if (!door.store().admits_clients()) {
    return ErrorResponse(Errc::kUnavailable, "this node is starting, or waits for a restore");
  }
  return ToResponse({421, ErrcName(Errc::kWrongCluster),
                     "this node belongs to cluster " + ClusterName(own) + ", not " + text +
                         "; check the client's endpoints"});
}

bool IsKvVerb(const HttpRequest& request) {
  return request.safe() || request.verb == Verb::kPut || request.verb == Verb::kDelete;
}

using Cancellable = HttpRoutes::Cancellable;

Cancellable Answer(const HttpDone& done, HttpResponse response) {
  done(std::move(response));
  return HttpRoutes::kNothingToCancel;
}

// Returns its number if it may outlast the default timeout.
Cancellable Operate(NodeDoor& door, std::size_t worker, Operation&& operation,
                    OperationCallback done) {
  const bool long_running = operation.timeout > kDefaultTimeout;
  const std::uint64_t number = door.Operate(worker, std::move(operation), std::move(done));
  return long_running ? number : HttpRoutes::kNothingToCancel;
}

}  // namespace

// An absolute URI is rare enough to be parsed twice.
bool HasPathPrefix(const HttpRequest& request, std::string_view prefix) {
  if (request.target.starts_with('/')) return request.target.starts_with(prefix);
  const auto target = ParseTarget(request.target);
  return target && target->path.starts_with(prefix);
}

bool ReadsKey(const HttpRequest& request) {
  return request.safe() && HasPathPrefix(request, kKvPrefix);
}

bool PostsBatch(const HttpRequest& request) {
  return request.verb == Verb::kPost && HasPathPrefix(request, kBatchPath);
}

// A count and a delete by prefix read pages too.
bool ReadsPages(const HttpRequest& request) {
  return (request.safe() || request.verb == Verb::kDelete) && HasPathPrefix(request, kScanPath) &&
         !HasPathPrefix(request, kKvPrefix);
}

HttpRoutes::HttpRoutes(Runtime& runtime, NodeDoor& door)
    : runtime_(runtime), door_(door), metrics_(runtime, door) {
  for (std::size_t i = 0; i < runtime.size(); ++i) {
    viewers_.push_back(std::make_shared<std::size_t>(0));
  }
}

struct HttpRoutes::Route {
  enum Trait : std::uint8_t {
    kPrefix = 1,    // it also takes every longer path
    kReadOnly = 2,  // it takes only GET and HEAD
    kSigned = 4,    // the answer gets Decree-Node
  };
  std::string_view path;
  Handler HttpRoutes::* handler;
  unsigned traits = 0;
};

// The first match counts. A key signs its own answers, which spares it an allocation.
const HttpRoutes::Route* HttpRoutes::FindRoute(std::string_view path) {
  using enum Route::Trait;
  static constexpr auto kRoutes = std::to_array<Route>({
      {kKvPrefix, &HttpRoutes::Key, kPrefix},
      {kScanPath, &HttpRoutes::Scan, kSigned},
      {kBatchPath, &HttpRoutes::Batch, kSigned},
      {kVersionsPath, &HttpRoutes::Versions, kSigned},
      {kSnapshotsPath, &HttpRoutes::Snapshot, kSigned},
      {"/v1/snapshots/", &HttpRoutes::Snapshot, kPrefix | kSigned},
      {kWatchPath, &HttpRoutes::Watch, kReadOnly | kSigned},
      {kSessionsPath, &HttpRoutes::Session, kSigned},
      {kEventsPath, &HttpRoutes::Events, kReadOnly},
      {kAdminPrefix, &HttpRoutes::Admin, kPrefix},
      {"/", &HttpRoutes::Ui},
      {"/ui", &HttpRoutes::Ui},
      {kUiPrefix, &HttpRoutes::Ui, kPrefix},
      {"/livez", &HttpRoutes::Live, kReadOnly},
      {"/readyz", &HttpRoutes::Ready, kReadOnly},
      {"/metrics", &HttpRoutes::Metrics, kReadOnly},
      {"/openapi.json", &HttpRoutes::OpenApi, kReadOnly},
      {"/version", &HttpRoutes::Version, kReadOnly},
  });
  const auto* const found = std::ranges::find_if(kRoutes, [path](const Route& route) {
    return (route.traits & kPrefix) != 0 ? path.starts_with(route.path) : path == route.path;
  });
  return found == kRoutes.end() ? nullptr : found;
}

Cancellable HttpRoutes::Handle(std::size_t worker, HttpRequest&& request, HttpDone done) {
  if (auto wrong = WrongCluster(request, door_)) return Answer(done, Signed(std::move(*wrong)));
  if (auto wrong = WrongEncoding(request)) return Answer(done, Signed(std::move(*wrong)));
  const auto target = ParseTarget(request.target);
  if (!target) return Answer(done, BadRequest(target.error().detail()));
  const std::string_view path = target->path;
  if (auto wrong = WrongPort(request.part, path)) return Answer(done, std::move(*wrong));
  if (const std::string_view why = door_.WhyRefusesClients(); !why.empty() && IsData(path)) {
    return Answer(done, Signed(ErrorResponse(Errc::kUnavailable, std::string(why))));
  }
  const Route* route = FindRoute(path);
  if (route == nullptr) return Answer(done, NotFoundRoute(path));
  if ((route->traits & Route::kSigned) != 0) done = Signing(std::move(done));
  if ((route->traits & Route::kReadOnly) != 0 && !request.safe()) {
    return Answer(done, MethodNotAllowed(request.method, "GET, HEAD"));
  }
  return (this->*route->handler)(worker, request, *target, std::move(done));
}

Cancellable HttpRoutes::Session(std::size_t worker, HttpRequest& request, const Target& target,
                                HttpDone&& done) {
  return Answer(done, SessionsOf(worker, request).Create(request, target));
}

Cancellable HttpRoutes::Ui(std::size_t /*worker*/, HttpRequest& request, const Target& target,
                           HttpDone&& done) {
  return Answer(done, UiResponse(request, target.path));
}

Cancellable HttpRoutes::Live(std::size_t /*worker*/, HttpRequest& /*request*/,
                             const Target& /*target*/, HttpDone&& done) {
  return Answer(done, Text("ok\n", "text/plain"));
}

Cancellable HttpRoutes::Ready(std::size_t worker, HttpRequest& /*request*/, const Target& target,
                              HttpDone&& done) {
  ServeReady(door_, runtime_.executor(worker), target, done);
  return kNothingToCancel;
}

Cancellable HttpRoutes::Metrics(std::size_t worker, HttpRequest& /*request*/,
                                const Target& /*target*/, HttpDone&& done) {
  metrics_.Tell(worker, [done = std::move(done)](std::string page) {
    done(Text(std::move(page), "text/plain; version=0.0.4"));
  });
  return kNothingToCancel;
}

Cancellable HttpRoutes::OpenApi(std::size_t /*worker*/, HttpRequest& /*request*/,
                                const Target& /*target*/, HttpDone&& done) {
  return Answer(done, Text(std::string(kOpenApi), "application/json"));
}

Cancellable HttpRoutes::Version(std::size_t /*worker*/, HttpRequest& /*request*/,
                                const Target& /*target*/, HttpDone&& done) {
  const char* const body = "{\"program\":\"decreed\",\"version\":\"" DECREE_VERSION "\"}\n";
  return Answer(done, Text(body, "application/json"));
}

HttpSessions HttpRoutes::SessionsOf(std::size_t worker, const HttpRequest& request) const {
  return {door_, runtime_.executor(worker), request};
}

// Every answer about data names a node: the one that held the shard, else this one, which refused
// before it asked anybody, or gathered what several hold.
HttpResponse HttpRoutes::Signed(HttpResponse response) const {
  if (response.fields.find("Decree-Node: ") == std::string::npos) {
    response.AddField("Decree-Node", ToString(door_.id()));
  }
  return response;
}

HttpDone HttpRoutes::Signing(HttpDone done) const {
  return [this, done = std::move(done)](HttpResponse response) {
    done(Signed(std::move(response)));
  };
}

Cancellable HttpRoutes::Key(std::size_t worker, HttpRequest& request, const Target& target,
                            HttpDone&& done) {
  const auto refuse = [&](HttpResponse why) { return Answer(done, Signed(std::move(why))); };
  if (!IsKvVerb(request)) return refuse(MethodNotAllowed(request.method, kKvAllow));
  if (request.too_large) {
    return refuse(ErrorResponse(Errc::kTooLarge, "the value exceeds the limit of 1 MiB"));
  }
  if (request.verb == Verb::kPut && !request.has_length) {
    return refuse(
        ToResponse({411, ErrcName(Errc::kInvalidArgument), "PUT needs a Content-Length"}));
  }
  Operation operation;
  auto kv = ParseKvRequest(request, target, &operation);
  // 400 for a key that is too long, too: 413 is for bodies.
  if (!kv) return refuse(ToResponse({400, ErrcName(kv.error().code()), kv.error().detail()}));
  if (!operation.key.starts_with(request.only_prefix)) {
    return refuse(OutsideThePrefix(request.only_prefix));
  }
  const HttpSessions sessions = SessionsOf(worker, request);
  if (auto wrong = sessions.Attach(target, &operation)) return refuse(std::move(*wrong));
  // The session would remember the 412 of the first version that is tried.
  if (kv->listed_write && operation.session.client != 0) {
    return refuse(BadRequest("in a session, If-Match takes one version"));
  }
  return RunKey(worker, sessions, *std::move(kv), std::move(operation), std::move(done));
}

Cancellable HttpRoutes::RunKey(std::size_t worker, const HttpSessions& sessions, KvRequest&& kv,
                               Operation&& operation, HttpDone&& done) {
  Executor& executor = runtime_.executor(worker);
  auto respond = [this, worker, sessions, begun = executor.Now(), &executor, kv = std::move(kv),
                  done = std::move(done)](OperationResult&& result) mutable {
    HttpMetrics& metrics = metrics_.at(worker);
    (kv.kind == OperationKind::kGet ? metrics.reads : metrics.writes)
        .Record(executor.Now() - begun);
    if (result.code == Errc::kSessionExpired) return done(Signed(sessions.Expired(result)));
    const auto next = NextListedVersion(kv, result);
    if (!next) return done(Signed(KvResponse(kv, std::move(result))));
    kv.listed_write->condition.version = *next;
    Operation again = *kv.listed_write;
    RunKey(worker, sessions, std::move(kv), std::move(again), std::move(done));
  };
  std::optional<OperationResult> leased = door_.TryRead(worker, operation);
  if (!leased) return Operate(door_, worker, std::move(operation), std::move(respond));
  respond(*std::move(leased));
  return kNothingToCancel;
}

Cancellable HttpRoutes::Scan(std::size_t worker, HttpRequest& request, const Target& target,
                             HttpDone&& done) {
  if (auto wrong = WrongRangeRequest(request)) return Answer(done, std::move(*wrong));
  auto query = request.safe() ? ParseScanQuery(target) : ParseDeleteQuery(target);
  if (!query) {
    return Answer(done, ToResponse({400, ErrcName(query.error().code()), query.error().detail()}));
  }
  if (!Narrow(request.only_prefix, &query->range.prefix)) {
    return Answer(done, OutsideThePrefix(request.only_prefix));
  }
  done = Compressing(runtime_.executor(worker), request.accept_encoding, std::move(done));
  Operation operation = ToOperation(*query);
  operation.snapshot = query->snapshot;
  return door_.Operate(
      worker, std::move(operation),
      [query = std::move(*query), done = std::move(done)](OperationResult&& result) {
        done(ScanResponse(query, std::move(result)));
      });
}

Cancellable HttpRoutes::Snapshot(std::size_t worker, HttpRequest& request, const Target& target,
                                 HttpDone&& done) {
  Operation operation;
  if (auto wrong = ParseSnapshotRequest(request, target, &operation)) {
    return Answer(done, std::move(*wrong));
  }
  if (!operation.key.starts_with(request.only_prefix)) {
    return Answer(done, OutsideThePrefix(request.only_prefix));
  }
  return Operate(door_, worker, std::move(operation),
                 [done = std::move(done)](const OperationResult& result) {
                   done(SnapshotResponse(result));
                 });
}

Cancellable HttpRoutes::Versions(std::size_t worker, HttpRequest& request, const Target& target,
                                 HttpDone&& done) {
  Operation operation;
  if (auto wrong = ParseVersionsRequest(request, target, &operation)) {
    return Answer(done, std::move(*wrong));
  }
  return door_.Operate(
      worker, std::move(operation),
      [done = std::move(done)](OperationResult&& result) { done(VersionsResponse(result)); });
}

Cancellable HttpRoutes::Watch(std::size_t worker, HttpRequest& request, const Target& target,
                              HttpDone&& done) {
  auto query = ParseWatchQuery(request, target);
  if (!query) {
    return Answer(done, ToResponse({400, ErrcName(query.error().code()), query.error().detail()}));
  }
  WatchScope& scope = query->scope;
  const bool allowed = scope.kind == WatchScope::Kind::kKey
                           ? scope.text.starts_with(request.only_prefix)
                           : Narrow(request.only_prefix, &scope.text);
  if (!allowed) return Answer(done, OutsideThePrefix(request.only_prefix));
  std::make_shared<HttpWatch>(door_, worker, std::move(*query), std::move(done))->Run();
  return kNothingToCancel;
}

Cancellable HttpRoutes::Events(std::size_t worker, HttpRequest& /*request*/, const Target& target,
                               HttpDone&& done) {
  if (!target.query.empty())
    return Answer(done, BadRequest("this route accepts no query parameters"));
  const auto& viewers = viewers_[worker];
  if (*viewers >= kMaxViewers) {
    return Answer(
        done,
        ErrorResponse(Errc::kBusy,
                      "too many event streams on this node; retry later or use another node"));
  }
  HttpResponse response = EventStreamResponse();
  response.stream = std::make_shared<HttpEvents>(runtime_.executor(worker), door_, viewers);
  done(std::move(response));
  return kNothingToCancel;
}

Cancellable HttpRoutes::Batch(std::size_t worker, HttpRequest& request, const Target& target,
                              HttpDone&& done) {
  if (request.verb != Verb::kPost) return Answer(done, MethodNotAllowed(request.method, "POST"));
  if (request.too_large) {
    return Answer(done, ErrorResponse(Errc::kTooLarge,
                                      "the batch body exceeds the limit of 4 MiB; "
                                      "split the batch"));
  }
  if (!request.has_length) {
    return Answer(
        done, ToResponse({411, ErrcName(Errc::kInvalidArgument), "POST needs a Content-Length"}));
  }
  if (auto wrong = WrongType(request)) return Answer(done, std::move(*wrong));
  if (auto wrong = WrongCondition(request)) return Answer(done, std::move(*wrong));
  auto batch = ParseBatch(target, request.body);
  const bool writes = batch && std::ranges::any_of(batch->ops, Writes, &BatchOp::kind);
  // An idempotency key is stored, so it is a write too.
  if (request.read_only && (!batch || writes || request.idempotency_key)) {
    return Answer(done, NotAReadOnlyBatch(batch ? std::string() : batch.error().detail()));
  }
  if (!batch) return Answer(done, ErrorResponse(batch.error().code(), batch.error().detail()));
  if (const Status key = SetIdempotencyKey(request, &*batch); !key) {
    return Answer(done, BadRequest(key.error().detail()));
  }
  const HttpSessions sessions = SessionsOf(worker, request);
  if (auto wrong = sessions.Attach(target, &*batch)) return Answer(done, std::move(*wrong));
  std::vector<BatchOpKind> kinds;
  for (const BatchOp& op : batch->ops) {
    if (!op.key.starts_with(request.only_prefix)) {
      return Answer(done, OutsideThePrefix(request.only_prefix));
    }
    kinds.push_back(op.kind);
  }
  Executor& executor = runtime_.executor(worker);
  const Instant begun = executor.Now();
  return Operate(door_, worker, std::move(*batch),
                 [this, worker, sessions, begun, writes, &executor, kinds = std::move(kinds),
                  done = std::move(done)](const OperationResult& result) {
                   HttpMetrics& metrics = metrics_.at(worker);
                   (writes ? metrics.writes : metrics.reads).Record(executor.Now() - begun);
                   if (result.code == Errc::kSessionExpired) return done(sessions.Expired(result));
                   done(BatchResponse(kinds, result));
                 });
}

// The node knows which resources there are and what they take: 404 and 405 are its answers.
Cancellable HttpRoutes::Admin(std::size_t worker, HttpRequest& request, const Target& target,
                              HttpDone&& done) {
  if (request.too_large) {
    return Answer(done,
                  ErrorResponse(Errc::kTooLarge, "the request body exceeds the limit of 1 MiB"));
  }
  if (auto wrong = WrongType(request)) return Answer(done, std::move(*wrong));
  if (auto wrong = WrongCondition(request)) return Answer(done, std::move(*wrong));
  Result<Duration> timeout = kAdminTimeout;
  for (const auto& [name, value] : target.query) {
    if (name == "timeout") timeout = ParseTimeout(value);
    if (!timeout) return Answer(done, BadRequest(timeout.error().detail()));
  }
  Result<std::string> once = TakeIdempotencyKey(request);
  if (!once) return Answer(done, BadRequest(once.error().detail()));
  AdminRequest admin;
  admin.once = std::move(*once);
  admin.method = request.verb == Verb::kHead ? "GET" : request.method;
  admin.target = WithoutParameter(target, "timeout");
  if (request.below_admin) LimitSnapshotList(request.token, &admin.target);
  admin.body = WithoutByteOrderMark(request.body);
  Executor& home = runtime_.executor(worker);
  door_.Admin(std::move(admin), *timeout,
              [&home, done, safe = request.safe(),
               if_none_match = request.if_none_match](AdminResponse answer) {
                home.Post([=, answer = std::move(answer)]() mutable {
                  HttpResponse response = FromAdmin(std::move(answer));
                  if (safe && response.status == 200) {
                    TagAnswer(response, std::hash<std::string>()(response.body), if_none_match);
                  }
                  done(std::move(response));
                });
              });
  return kNothingToCancel;
}

}  // namespace decree::net
