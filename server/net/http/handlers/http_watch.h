// GET /v1/watch: what is written, as server-sent events. One object a request, on its worker.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "kv/base/executor.h"
#include "kv/routing/key_watch.h"
#include "server/net/door.h"
#include "server/net/http/handlers/http_kv.h"
#include "server/net/http/http_message.h"
#include "server/net/http/http_stream.h"
#include "server/net/http/http_target.h"

namespace decree::net {

inline constexpr std::string_view kWatchPath = "/v1/watch";
// Of a worker. Each has a call waiting at every shard.
inline constexpr std::size_t kMaxWatchers = 512;

struct WatchQuery {
  WatchScope scope;
  std::optional<WallMs> cursor;           // Last-Event-ID, else ?cursor=
  Duration timeout = kWatchBeginTimeout;  // until every shard has said where it begins
};
// kInvalidArgument or kTooLarge names what is wrong.
Result<WatchQuery> ParseWatchQuery(const HttpRequest& request, const Target& target);

// An EventSource closes permanently on any status but 200 (HTML standard, 9.2.3). For a watch that
// resumes or accepts text/event-stream, this returns the cursor with which it should reconnect
// after a temporary failure. A new watch gets one that is too old to resume from: it has missed
// changes since its 200, and learns that from a `reset` event.
std::optional<WallMs> ReconnectCursor(const HttpRequest& request);
// Replaces a 503 or 429 by an event stream that only asks the client to reconnect.
void ReplaceTemporaryFailure(WallMs cursor, HttpResponse* response);

// event, data and id, with the empty line that ends them.
std::string ToServerSentEvent(const WatchItem& item);

class HttpWatch final : public HttpStream, public std::enable_shared_from_this<HttpWatch> {
 public:
  // `watchers` counts those of the worker.
  HttpWatch(NodeDoor& door, std::size_t worker, Executor& executor, WatchQuery query,
            std::shared_ptr<std::size_t> watchers, HttpDone done);
  ~HttpWatch() override { --*watchers_; }

  // The head of the answer comes when whatever is written from then on is sure to be seen.
  void Run();

  void Begin(std::function<void()> ready) override;
  std::optional<std::string> Take() override;
  void End() override;

 private:
  void Ask();
  void OnAnswer(ShardId shard, OperationResult result);
  void Refuse(Errc code, std::string detail);
  void Beat();
  void EndIfCutOff();

  NodeDoor& door_;
  const std::size_t worker_;
  Executor& executor_;
  const WatchQuery query_;
  const std::shared_ptr<std::size_t> watchers_;
  const Instant deadline_;                  // of the start
  HttpDone done_;                           // null once the head was given
  Places places_;                           // who answered until then
  std::optional<KeyWatch> watch_;           // once the number of shards is known
  std::map<ShardId, std::uint64_t> calls_;  // under way
  std::map<ShardId, Instant> asked_since_;  // without an answer
  std::function<void()> ready_;             // while somebody takes
  bool beat_due_ = true;                    // the first one brings an id before there is an event
  bool ended_ = false;
};

}  // namespace decree::net
