// What a watch asks of one shard: the puts and deletes it applied, in their order. While somebody
// watches a shard, its rows hold this history (kv/state/history.h). KeyWatch (key_watch.h) makes
// one stream of the answers of all shards.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "decree/types.h"
#include "kv/base/codec.h"
#include "kv/base/time.h"

namespace decree {

enum class KeyEventKind : std::uint8_t { kPut = 0, kDelete = 1, kMax = kDelete };

struct KeyEvent {
  KeyEventKind kind = KeyEventKind::kPut;  // a key that expired was deleted
  std::string key;
  std::string value;  // of a put
  std::uint64_t version = 0;
  DECREE_FIELDS(kind, key, value, version)
};

// What the events of releases 0.1.0 and 0.2.0 lack. Recorded from format level 3 on.
struct EventExpiry {
  WallMs expires_at_ms = 0;  // of a put, in wall time; 0: never
  bool expired = false;      // of a delete
  bool operator==(const EventExpiry&) const = default;
  DECREE_FIELDS(expires_at_ms, expired)
};

enum class WatchFrom : std::uint8_t {
  kNow = 0,      // what is written from now on; answered at once, with the place where that begins
  kTime = 1,     // events at or after `position`, in watch time
  kVersion = 2,  // events above `position`: where an earlier answer ended
  kMax = kVersion
};

class PrefixFilter;  // kv/api/subscription.h

// Waits until there is an event, but no longer than `wait_ms`.
struct WatchRequest {
  std::string prefix;
  WatchFrom from = WatchFrom::kNow;
  std::uint64_t position = 0;
  std::uint64_t wait_ms = 0;
  std::uint64_t max_bytes = 0;  // of the events of one answer (EventBytes)
  Trailing<bool> with_expiries = {};
  Trailing<bool> with_times = {};  // only together with the expiries
  // A node sets these two for the polls of a subscription, which are answered with ShardChanges.
  std::shared_ptr<const PrefixFilter> filter = nullptr;
  std::uint64_t subscription = 0;
  DECREE_FIELDS(prefix, from, position, wait_ms, max_bytes, with_expiries, with_times)
};

struct EventTimes {
  WallMs latest_ms = 0;           // no event that the shard has applied is later
  std::vector<WallMs> of_events;  // one for each event of the result
  bool operator==(const EventTimes&) const = default;
  DECREE_FIELDS(latest_ms, of_events)
};

struct WatchResult {
  std::vector<KeyEvent> events;
  std::uint64_t after = 0;  // the version above which it goes on
  // Every event before this time is at or below `after`. Such times, of all shards together, are a
  // place to resume from: the log vouches for them, so no clock has to be trusted.
  WallMs time_ms = 0;
  bool reset = false;  // what was asked for is gone; `after` is now
  // The next event alone has so many bytes, more than were asked for; 0: it does not.
  std::uint64_t next_bytes = 0;
  TrailingVector<EventExpiry> expiries = {};  // one for each event, if they were asked for
  // If they were asked for. `expiries` then has at least one entry, or it would not be encoded.
  Trailing<EventTimes> times = {};
  DECREE_FIELDS(events, after, time_ms, reset, next_bytes, expiries, times)
};

// What an event counts in an answer. One of kLargestEvent has room for any.
inline constexpr std::uint64_t EventBytes(std::size_t key, std::size_t value) {
  constexpr std::uint64_t kAround = 32;
  return key + value + kAround;
}
inline constexpr std::uint64_t kLargestEvent = EventBytes(kMaxKeyBytes, kMaxValueBytes);

}  // namespace decree
