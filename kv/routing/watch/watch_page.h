// What a watcher asks for, and what it gets.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "decree/result.h"
#include "kv/api/watch.h"
#include "kv/api/watch_cursor.h"

namespace decree {

// The default time for a watch to begin. It is longer than that of other operations, because every
// shard may have to enable its history first.
inline constexpr milliseconds kWatchBeginTimeout{10'000};

inline constexpr milliseconds kWatchContactTimeout{10'000};

struct WatchScope {
  enum class Kind : std::uint8_t {
    kPrefix,
    kKey,   // exactly this one
    kLock,  // likewise, for a short time, so the key gets no history of its own
  };
  std::string text;
  Kind kind = Kind::kPrefix;
  bool initial = false;  // the current values come first, unless the watch resumes from a cursor
};
// For the options of a caller. kInvalidArgument or kTooLarge names the one that is wrong.
Result<WatchScope> ToWatchScope(std::string prefix, std::optional<std::string> key, bool initial);

struct WatchSpec {
  WatchScope scope;
  std::optional<std::uint64_t> cursor = std::nullopt;  // none: from now on
  // The watcher is a client of this node, and could use another. So the watch fails instead of
  // stalling if this node is cut off or has too many watches.
  bool proxied = false;
};

enum class WatchItemKind : std::uint8_t { kPut, kDelete, kReset, kSynced };

// All watchers of a key share one item, which must stay on their Router's thread.
struct WatchItem {
  WatchItemKind kind = WatchItemKind::kPut;
  std::string key;
  std::string value;
  std::uint64_t version = 0;
  EventExpiry expiry = {};
  WallMs time_ms = 0;            // of an event, in watch time
  mutable std::string rendered;  // by the first HTTP watcher, for the others
};
using WatchItemPtr = std::shared_ptr<const WatchItem>;

struct WatchEntry {
  WatchItemPtr item;
  std::uint64_t cursor = 0;  // where to resume once this item and all before it were taken
};

struct WatchPage {
  std::vector<WatchEntry> entries;
  std::uint64_t cursor = 0;  // where to resume after the page
  bool current = true;       // every watched shard has responded within kWatchContactTimeout
};

}  // namespace decree
