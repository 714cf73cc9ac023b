// What is written, as it happens: Client::Watch.
//
//   auto watch = db.Watch({.prefix = "order/"});
//   for (;;) {
//     auto event = watch->Next();
//     if (!event && event.error() == decree::Errc::kDeadlineExceeded) continue;  // nothing new
//     if (!event) break;
//     if (event->kind == decree::WatchEvent::Kind::kReset) ReadEverythingAnew();
//     ...
//   }
//
// Every put and delete comes at least once (a key that expires is deleted, and a batch is one event
// a key), in the order of its shard: keys with one {tag} are of one shard. What comes twice has the
// same version. Elections and moves are passed over in silence.
//
// To keep a copy of some keys, set `initial`. The current values then come first, as puts, followed
// by kSynced and the changes, with no gap. On kReset clear the copy: the values come again.
#pragma once

#include <boost/asio/async_result.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "decree/detail/completion.h"
#include "decree/result.h"
#include "decree/types.h"

namespace decree {

// What is watched, and since when.
struct WatchOptions {
  std::string prefix{};  // only keys that start with it
  // Where another watch ended (WatchStream::cursor), also one over HTTP; unset: from now on. The
  // store keeps ten minutes, and 16 MiB a shard, of what is watched.
  std::optional<std::uint64_t> cursor{};
  // Until it has begun; zero: ten seconds, or that of the client if it is longer.
  std::chrono::milliseconds timeout{0};
  std::optional<std::string> key{};  // only this key, instead of a prefix
  // The current values come first. With a cursor, they come only after a kReset.
  bool initial = false;
};

// A put, a delete, or that some are missing.
struct WatchEvent {
  // kReset: events are missing here. Read anew what you hold; what is written since follows.
  // kSynced: all initial values have come; only with WatchOptions::initial.
  enum class Kind : std::uint8_t { kPut, kDelete, kReset, kSynced };
  Kind kind = Kind::kPut;    // what happened
  std::string key;           // empty for kReset and kSynced
  std::string value;         // of a put
  Version version;           // a delete has one, too
  std::uint64_t cursor = 0;  // where a later watch goes on after this event
  std::optional<std::chrono::system_clock::time_point> expires_at{};  // of a put; unset: never
  bool expired = false;  // the delete is an expiry
};

namespace detail {

class WatchRun;
using WatchRunPtr = std::shared_ptr<WatchRun>;
std::uint64_t NewWait(const WatchRunPtr& run);
void AwaitEvent(const WatchRunPtr& run, std::uint64_t wait,
                std::function<void(Result<WatchEvent>)> done);
void CancelWait(const std::weak_ptr<WatchRun>& run, std::uint64_t wait);

}  // namespace detail

// Thread-safe. Copies are the same stream, which ends with the last of them: then what waits for an
// event gets kCancelled. It does not need its Client any more.
class WatchStream {
 public:
  // The next event. kDeadlineExceeded: none came in this time, ask again. Any other error is the
  // end.
  Result<WatchEvent> Next(std::chrono::milliseconds timeout = kDefaultTimeout);
  // The same for any Asio completion token, as in decree/client.h; waits until it is cancelled.
  template <class Token>
  auto AsyncNext(Token&& token) {
    return boost::asio::async_initiate<Token, void(Result<WatchEvent>)>(
        [run = run_](auto&& handler) {
          auto start = [&run](std::uint64_t wait, std::function<void(Result<WatchEvent>)> done) {
            detail::AwaitEvent(run, wait, std::move(done));
          };
          auto cancel = [weak = std::weak_ptr<detail::WatchRun>(run)](std::uint64_t wait) {
            detail::CancelWait(weak, wait);
          };
          using Handler = std::decay_t<decltype(handler)>;
          detail::Initiate<Result<WatchEvent>, Handler>(std::forward<decltype(handler)>(handler),
                                                        detail::NewWait(run), std::move(start),
                                                        std::move(cancel));
        },
        token);
  }
  // Where to go on later, after everything that was taken. Moves on without events, too.
  std::uint64_t cursor() const;
  // False while a watched shard has been out of contact for 10 seconds, or events have waited that
  // long to be taken. A copy of the keys may then be old. The watch goes on trying.
  bool current() const;

  explicit WatchStream(detail::WatchRunPtr run) : run_(std::move(run)) {}  // by Client::Watch

 private:
  detail::WatchRunPtr run_;
};

}  // namespace decree
