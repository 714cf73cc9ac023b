#include "server/net/http/handlers/http_watch.h"

#include <algorithm>
#include <boost/json.hpp>
#include <charconv>
#include <utility>
#include <vector>

#include "kv/base/check.h"
#include "server/net/http/handlers/http_json.h"
#include "server/net/http/handlers/http_kv.h"

namespace decree::net {
namespace {

// So often a client hears something, and gives up a connection that is silent for longer; and a
// client that vanished is noticed.
constexpr Duration kBeatEvery = 5s;
// A poll is answered within kWatchWait. If most shards do not answer for this long, this node is
// probably cut off, and the client is better served by another one.
constexpr Duration kCutOffAfter = kWatchWait + 2500ms;
constexpr std::size_t kPieceBytes = std::size_t{64} << 10;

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

std::optional<WallMs> ReconnectCursor(const HttpRequest& request) {
  const auto target = ParseTarget(request.target);
  if (request.verb != Verb::kGet || !target || target->path != kWatchPath) return std::nullopt;
  const auto query = ParseWatchQuery(request, *target);
  if (!query) return std::nullopt;
  if (query->cursor || !request.accepts_events) return query->cursor;
  return kExpiredCursor;
}

void ReplaceTemporaryFailure(WallMs cursor, HttpResponse* response) {
  // A 429 that closes the connection rejects credentials, which a retry does not change.
  if (response->status != 503 && (response->status != 429 || response->close)) return;
  HttpResponse retry = EventStreamResponse();
  retry.fields += response->fields;
  // The problem is one line of JSON with its line feed, so it can be sent as a comment.
  DECREE_CHECK(response->body.find('\n') + 1 == response->body.size());
  retry.body = ": " + response->body + "retry: 1000\nid: " + std::to_string(cursor) + "\n\n";
  retry.close = true;
  *response = std::move(retry);
}

std::string ToServerSentEvent(const WatchItem& item) {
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
  text.append(NameOf(item.kind)).append("\ndata: ").append(boost::json::serialize(data));
  return text.append("\nid: ").append(std::to_string(item.cursor)).append("\n\n");
}

HttpWatch::HttpWatch(NodeDoor& door, std::size_t worker, Executor& executor, WatchQuery query,
                     std::shared_ptr<std::size_t> watchers, HttpDone done)
    : door_(door),
      worker_(worker),
      executor_(executor),
      query_(std::move(query)),
      watchers_(std::move(watchers)),
      deadline_(executor.Now() + query_.timeout),
      done_(std::move(done)) {
  ++*watchers_;
}

void HttpWatch::Run() {
  if (*watchers_ > kMaxWatchers)
    return Refuse(Errc::kBusy, "too many watches on this node; retry later or use another node");
  door_.CountShards(worker_, query_.timeout,
                    [self = shared_from_this()](Result<std::uint32_t> count) {
                      if (!count) return self->Refuse(count.error().code(), count.error().detail());
                      self->watch_.emplace(self->query_.scope, self->query_.cursor, *count);
                      self->Ask();
                    });
}

void HttpWatch::Ask() {
  while (!ended_) {
    auto poll = watch_->Next();
    if (!poll) return;
    const ShardId shard = poll->shard;
    asked_since_.try_emplace(shard, executor_.Now());
    const Duration limit = done_ ? deadline_ - executor_.Now() : kWatchPollTimeout;
    calls_[shard] = door_.Operate(worker_, ToOperation(std::move(*poll), limit),
                                  [self = shared_from_this(), shard](OperationResult result) {
                                    self->OnAnswer(shard, std::move(result));
                                  });
  }
}

void HttpWatch::OnAnswer(ShardId shard, OperationResult result) {
  if (ended_) return;
  calls_.erase(shard);
  if (done_ && !result.ranges) places_.Add(shard, result);
  if (result.ranges) {
    asked_since_.erase(shard);
    watch_->Follow(shard, *result.ranges);
  } else if (result.code == Errc::kOk) {
    asked_since_.erase(shard);
    const Status taken = watch_->TakeResult(shard, std::move(result));
    if (!taken) return Refuse(taken.error().code(), taken.error().detail());
  } else if (done_ || !MayAskAgain(result.code)) {
    return Refuse(result.code, DescribeFailure(shard, result));
  } else {
    watch_->Missed(shard);
  }
  if (!done_) {
    Ask();
    return ready_();
  }
  if (!watch_->started()) return Ask();
  HttpResponse response = EventStreamResponse();
  places_.AddTo(&response);
  response.stream = shared_from_this();
  std::exchange(done_, nullptr)(std::move(response));
}

// A watch that has begun has no status to give any more: it ends, and the client comes again. The
// other calls end by themselves: what brings us here is usually the end of whoever carries them.
void HttpWatch::Refuse(Errc code, std::string detail) {
  ended_ = true;
  calls_.clear();
  // A read changes nothing, so there is no outcome to be unsure of.
  if (code == Errc::kOutcomeUnknown) code = Errc::kUnavailable;
  if (const HttpDone done = std::exchange(done_, nullptr)) {
    done(ErrorResponse(code, std::move(detail)));
  } else if (ready_) {
    ready_();
  }
}

void HttpWatch::Begin(std::function<void()> ready) {
  ready_ = std::move(ready);
  Ask();
  Beat();
  EndIfCutOff();
}

void HttpWatch::EndIfCutOff() {
  if (ended_) return;
  const Instant now = executor_.Now();
  std::vector<Instant> asked;
  for (const auto& [shard, since] : asked_since_) asked.push_back(since);
  std::ranges::sort(asked);
  const Instant due = (asked.empty() ? now : asked[asked.size() / 2]) + kCutOffAfter;
  if (due <= now) {
    const std::function<void()> ready = ready_;
    End();
    return ready();
  }
  executor_.RunAt(due, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->EndIfCutOff();
  });
}

std::optional<std::string> HttpWatch::Take() {
  if (ended_) return std::nullopt;
  std::string piece;
  while (piece.size() < kPieceBytes) {
    const auto item = watch_->TakeItem();
    if (!item) break;
    piece += ToServerSentEvent(*item);
  }
  // A comment keeps the connection; the id beside it makes a later resume repeat less.
  if (piece.empty() && beat_due_) {
    piece = ": watching\nid: " + std::to_string(watch_->cursor()) + "\n\n";
  }
  if (!piece.empty()) beat_due_ = false;
  Ask();
  return piece;
}

void HttpWatch::Beat() {
  executor_.RunAt(executor_.Now() + kBeatEvery, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self || self->ended_) return;
    self->beat_due_ = true;
    self->Beat();
    self->ready_();
  });
}

void HttpWatch::End() {
  if (std::exchange(ended_, true)) return;
  ready_ = nullptr;
  for (const auto& [shard, call] : std::exchange(calls_, {})) door_.Cancel(worker_, call);
}

}  // namespace decree::net
