// GET /v1/watch: what is written, as server-sent events. One object a request, on its worker.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "server/net/door.h"
#include "server/net/http/handlers/http_kv.h"
#include "server/net/http/http_message.h"
#include "server/net/http/http_stream.h"
#include "server/net/http/http_target.h"

namespace decree::net {

inline constexpr std::string_view kWatchPath = "/v1/watch";

struct WatchQuery {
  WatchScope scope;
  std::optional<WallMs> cursor;           // Last-Event-ID, else ?cursor=
  Duration timeout = kWatchBeginTimeout;  // until every shard has said where it begins
  bool progress = false;
};
// kInvalidArgument or kTooLarge names what is wrong.
Result<WatchQuery> ParseWatchQuery(const HttpRequest& request, const Target& target);

// An EventSource closes permanently on any status but 200 (HTML standard, 9.2.3). For a watch that
// resumes or accepts text/event-stream, this returns the event with the id to reconnect with
// after a temporary failure. A new watch gets one that is too old to resume from: it has missed
// changes since its 200, and learns that from a `reset` event.
std::optional<std::string> ReconnectPosition(const HttpRequest& request);
// Replaces a 503 or 429 by an event stream that only asks the client to reconnect.
void ReplaceTemporaryFailure(const std::string& position, HttpResponse* response);

class HttpWatch final : public HttpStream, public std::enable_shared_from_this<HttpWatch> {
 public:
  HttpWatch(NodeDoor& door, std::size_t worker, WatchQuery query, HttpDone done);

  // The head of the answer comes when whatever is written from then on is sure to be seen.
  void Run();

  void Begin(std::function<void()> ready) override;
  std::optional<std::string> Take() override;
  void End() override;

 private:
  void Ask();
  void OnPage(OperationResult&& result);

  NodeDoor& door_;
  const std::size_t worker_;
  const Duration timeout_;
  const bool progress_;
  bool said_current_ = true;               // in the last comment
  std::shared_ptr<const WatchSpec> spec_;  // null once the watch has ended
  HttpDone done_;                          // null once the head was given
  std::function<void()> ready_;            // while somebody takes
  std::optional<std::uint64_t> call_;      // for the next page
  WatchPage page_;                         // is being sent, unless there is a call
  std::size_t next_entry_ = 0;
  std::size_t sent_bytes_ = 0;  // of that entry
};

}  // namespace decree::net
