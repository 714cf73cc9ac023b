// The watch functions of the shared library as programs linked to release 0.2.0 call them. Their
// types had fewer fields. A member function takes its object as the first argument, so a free
// function with the released symbol can stand in for it.
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "decree/client.h"

namespace decree::release_0_2 {

struct Options {
  std::string prefix;
  std::optional<std::uint64_t> cursor;
  std::chrono::milliseconds timeout{0};
};

struct Event {
  WatchEvent::Kind kind = WatchEvent::Kind::kPut;
  std::string key;
  std::string value;
  Version version;
  std::uint64_t cursor = 0;
};

// clang-format off
Result<WatchStream> Watch(const Client& client, Options options)
    asm("_ZNK6decree6Client5WatchENS_12WatchOptionsE");

// WatchCall had the options as its only field.
void Launch(const detail::StatePtr& state, std::uint64_t call, Options options,
            detail::Done<WatchStream> done)
    asm("_ZN6decree6detail6LaunchERKSt10shared_ptrINS0_11ClientStateEEmNS0_9WatchCallE"
        "St8functionIFvN5boost6system6resultINS_11WatchStreamENS_5ErrorEEEEE");

Result<Event> Next(WatchStream& stream, std::chrono::milliseconds timeout)
    asm("_ZN6decree11WatchStream4NextENSt6chrono8durationIlSt5ratioILl1ELl1000EEEE");

void AwaitEvent(const detail::WatchRunPtr& run, std::uint64_t wait, detail::Done<Event> done)
    asm("_ZN6decree6detail10AwaitEventERKSt10shared_ptrINS0_8WatchRunEEm"
        "St8functionIFvN5boost6system6resultINS_10WatchEventENS_5ErrorEEEEE");
// clang-format on

namespace {

WatchOptions FromRelease(Options options) {
  return {std::move(options.prefix), options.cursor, options.timeout};
}

Result<Event> ToRelease(Result<WatchEvent> event) {
  if (!event) return event.error();
  return Event{event->kind, std::move(event->key), std::move(event->value), event->version,
               event->cursor};
}

}  // namespace

Result<WatchStream> Watch(const Client& client, Options options) {
  return client.Watch(FromRelease(std::move(options)));
}

void Launch(const detail::StatePtr& state, std::uint64_t call, Options options,
            detail::Done<WatchStream> done) {
  detail::Launch(state, call, detail::WatchCall{FromRelease(std::move(options))}, std::move(done));
}

Result<Event> Next(WatchStream& stream, std::chrono::milliseconds timeout) {
  return ToRelease(stream.Next(timeout));
}

void AwaitEvent(const detail::WatchRunPtr& run, std::uint64_t wait, detail::Done<Event> done) {
  detail::AwaitEvent(run, wait, [done = std::move(done)](Result<WatchEvent> event) {
    done(ToRelease(std::move(event)));
  });
}

}  // namespace decree::release_0_2
