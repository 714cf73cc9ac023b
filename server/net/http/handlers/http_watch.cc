#include "server/net/http/handlers/http_watch.h"

#include <boost/json.hpp>
#include <charconv>
#include <utility>

#include "kv/base/check.h"
#include "server/net/http/handlers/http_json.h"
#include "server/net/http/handlers/http_kv.h"

namespace decree::net {
namespace {

// A connection holds a copy of its piece, so a large event is sent in several.
constexpr std::size_t kPieceBytes = std::size_t{32} << 10;

std::string_view NameOf(WatchItemKind kind) {
  switch (kind) {
    case WatchItemKind::kPut:
      return "put";
    case WatchItemKind::kDelete:
      return "delete";
    case WatchItemKind::kSynced:
      return "synced";
    case WatchItemKind::kReset:
      break;
  }
  return "reset";
}

Result<WallMs> ParseCursor(const char* source, const std::string& text) {
  WallMs cursor = 0;
  const char* end = text.data() + text.size();
  const auto [at, bad] = std::from_chars(text.data(), end, cursor);
  if (bad == std::errc() && at == end) return cursor;
  return Error(Errc::kInvalidArgument, source + text + ": expected the id of a previous event");
}

// The event up to the value of its id, which differs between watchers.
std::string RenderEvent(const WatchItem& item) {
  boost::json::object data;
  if (item.kind == WatchItemKind::kPut || item.kind == WatchItemKind::kDelete) {
    AddText(data, "key", item.key);
    if (item.kind == WatchItemKind::kPut) {
      AddText(data, "value", item.value);
    } else {
      data["value"] = nullptr;
    }
    data["version"] = std::to_string(item.version);
    if (item.expiry.expires_at_ms != 0) data["expires_at"] = item.expiry.expires_at_ms;
    if (item.expiry.expired) data["expired"] = true;
  }
  std::string text = "event: ";
  text.append(NameOf(item.kind)).append("\ndata: ");
  text.append(EscapeLineSeparators(boost::json::serialize(data)));
  return text.append("\nid: ");
}

// Some parsers, such as that of Node's eventsource, discard an id that has no data.
std::string RenderPosition(std::uint64_t cursor, bool as_event) {
  const std::string id = std::to_string(cursor);
  const std::string event = as_event ? "event: progress\ndata: {\"cursor\":\"" + id + "\"}\n" : "";
  return event + "id: " + id + "\n\n";
}

}  // namespace

Result<WatchQuery> ParseWatchQuery(const HttpRequest& request, const Target& target) {
  WatchQuery query;
  std::string prefix;
  std::optional<std::string> key;
  bool initial = false;
  for (const auto& [name, value] : target.query) {
    if (name == "prefix") {
      prefix = value;
    } else if (name == "key") {
      key = value;
    } else if (name == "initial") {
      if (const Status set = SetFlag(name, value, &initial); !set) return set.error();
    } else if (name == "progress") {
      if (const Status set = SetFlag(name, value, &query.progress); !set) return set.error();
    } else if (name == "cursor") {
      if (value.empty()) continue;
      const auto cursor = ParseCursor("?cursor=", value);
      if (!cursor) return cursor.error();
      query.cursor = *cursor;
    } else if (name == "timeout") {
      const auto timeout = ParseTimeout(value);
      if (!timeout) return timeout.error();
      query.timeout = *timeout;
    } else {
      return Error(Errc::kInvalidArgument,
                   "the parameter '" + name + "' is not supported for this request");
    }
  }
  auto scope = ToWatchScope(std::move(prefix), std::move(key), initial);
  if (!scope) return scope.error();
  query.scope = *std::move(scope);
  if (!request.last_event_id || request.last_event_id->empty()) return query;
  // An EventSource reconnects with its original URL, so the header is the later position.
  const auto cursor = ParseCursor("Last-Event-ID: ", *request.last_event_id);
  if (!cursor) return cursor.error();
  query.cursor = *cursor;
  return query;
}

std::optional<std::string> ReconnectPosition(const HttpRequest& request) {
  const auto target = ParseTarget(request.target);
  if (request.verb != Verb::kGet || !target || target->path != kWatchPath) return std::nullopt;
  const auto query = ParseWatchQuery(request, *target);
  if (!query) return std::nullopt;
  if (!query->cursor && !request.accepts_events) return std::nullopt;
  return RenderPosition(query->cursor.value_or(kExpiredCursor), query->progress);
}

void ReplaceTemporaryFailure(const std::string& position, HttpResponse* response) {
  // A 429 that closes the connection rejects credentials, which a retry does not change.
  if (response->status != 503 && (response->status != 429 || response->close)) return;
  HttpResponse retry = EventStreamResponse();
  retry.fields += response->fields;
  // The problem is one line of JSON with its line feed, so it can be sent as a comment.
  DECREE_CHECK(response->body.find('\n') + 1 == response->body.size());
  retry.body = ": " + response->body + "retry: 1000\n" + position;
  retry.close = true;
  *response = std::move(retry);
}

HttpWatch::HttpWatch(NodeDoor& door, std::size_t worker, WatchQuery query, HttpDone done)
    : door_(door),
      worker_(worker),
      timeout_(query.timeout),
      progress_(query.progress),
      spec_(
          std::make_shared<const WatchSpec>(WatchSpec{std::move(query.scope), query.cursor, true})),
      done_(std::move(done)) {}

void HttpWatch::Run() { Ask(); }

void HttpWatch::Ask() {
  page_ = {};
  next_entry_ = 0;
  call_ = door_.Operate(
      worker_, {.kind = OperationKind::kWatch, .watch = spec_, .timeout = timeout_},
      [self = shared_from_this()](OperationResult&& result) { self->OnPage(std::move(result)); });
}

// A watch that has begun has no status to give any more: it ends, and the client comes again.
void HttpWatch::OnPage(OperationResult&& result) {
  call_.reset();
  if (!spec_) return;
  if (result.code != Errc::kOk) spec_.reset();
  page_ = std::move(result.watch);
  const HttpDone done = std::exchange(done_, nullptr);
  if (!done) return ready_();
  if (!spec_) return done(ErrorResponse(result.code, std::move(result.detail)));
  HttpResponse response = EventStreamResponse();
  Places places;
  places.Add(result.shard.value_or(result.last_shard), result);
  places.Add(result.last_shard, result);
  places.AddTo(&response);
  response.stream = shared_from_this();
  done(std::move(response));
}

void HttpWatch::Begin(std::function<void()> ready) { ready_ = std::move(ready); }

std::optional<std::string> HttpWatch::Take() {
  if (!spec_) return std::nullopt;
  std::string piece;
  if (call_) return piece;
  // A comment keeps the connection; the id beside it makes a later resume repeat less.
  if (std::exchange(said_current_, page_.current) != page_.current || page_.entries.empty()) {
    piece = page_.current ? ": watching\n" : ": out of contact\n";
  }
  if (page_.entries.empty()) piece += RenderPosition(page_.cursor, progress_);
  for (; next_entry_ < page_.entries.size(); ++next_entry_, sent_bytes_ = 0) {
    const auto& [item, cursor] = page_.entries[next_entry_];
    if (item->rendered.empty()) item->rendered = RenderEvent(*item);
    const std::size_t left = item->rendered.size() - sent_bytes_;
    if (!piece.empty() && piece.size() + left > kPieceBytes) return piece;
    piece.append(item->rendered, sent_bytes_, kPieceBytes);
    sent_bytes_ += kPieceBytes;
    if (left > kPieceBytes) return piece;
    piece.append(std::to_string(cursor)).append("\n\n");
  }
  Ask();
  return piece;
}

void HttpWatch::End() {
  if (std::exchange(spec_, nullptr) && call_) door_.Cancel(worker_, *call_);
}

}  // namespace decree::net
