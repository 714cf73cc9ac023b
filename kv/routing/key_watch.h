// One stream of what is written to all shards, in the order of each shard. Every shard is asked
// again and again for what follows (kv/api/watch.h).
//
// The place in the stream is a time: everything written before it, in each shard's replicated time,
// has been handed over. So it is that of the shard that is furthest behind. Going on from there
// repeats what the others wrote since, and leaves nothing out.
//
// Where a shard no longer has what follows, the stream says kReset: read anew what you hold, and go
// on with the events. It stands for everything that came and was not taken before it.
//
// A watch with initial values delivers them as puts, then kSynced, then the events. It does the
// same after every kReset. Until kSynced its cursor is kExpiredCursor, so a resume starts over.
//
// Pure, single-threaded: whoever uses it asks for Next() and carries the polls, and takes what
// came.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "decree/result.h"
#include "kv/api/shard_ranges.h"
#include "kv/api/watch.h"
#include "kv/base/flat_map.h"
#include "kv/base/ids.h"
#include "kv/routing/caller.h"
#include "kv/routing/initial_values.h"

namespace decree {

// So many shards are asked at a time, and each may wait so long; more of them take turns, which are
// shorter. What a shard answers is small, so that little is held for a reader who is slow: the next
// event is asked for by itself where it is larger.
inline constexpr std::size_t kWatchPollsAtOnce = 64;
inline constexpr milliseconds kWatchWait{5000};
inline constexpr std::uint64_t kWatchPollBytes = std::uint64_t{16} << 10;

// Too old to resume from: a watch that starts there begins with kReset.
inline constexpr WallMs kExpiredCursor = 1;

enum class WatchItemKind : std::uint8_t { kPut, kDelete, kReset, kSynced };

struct WatchItem {
  WatchItemKind kind = WatchItemKind::kPut;
  std::string key;
  std::string value;
  std::uint64_t version = 0;
  WallMs cursor = 0;  // where to resume, once this one and all before it were taken
  EventExpiry expiry = {};
};

struct WatchScope {
  enum class Kind : std::uint8_t {
    kPrefix,
    kKey,   // exactly this one
    kLock,  // a prefix, but only in the shards of that lock and of its queue
  };
  std::string text;
  Kind kind = Kind::kPrefix;
  bool initial = false;  // the current values come first, unless the watch resumes from a cursor
};
// For the options of a caller. kInvalidArgument or kTooLarge names the one that is wrong.
Result<WatchScope> ToWatchScope(std::string prefix, std::optional<std::string> key, bool initial);

// Where the waiters of a lock queue up: a key that starts with the lock's, in the same root.
std::string QueueKeyOf(const std::string& lock, std::uint32_t roots);

class KeyWatch {
 public:
  // From the cursor on, or from now. `shards` is the number of roots.
  KeyWatch(WatchScope scope, std::optional<WallMs> cursor, std::uint32_t shards);

  static constexpr ShardId kAllShards{kMaxShards};
  struct Poll {
    ShardId shard;
    WatchRequest request;
    Depth depth = 0;
    std::optional<KeyRange> scan = {};  // of initial values, instead; `shard` is then kAllShards
  };
  // What to ask for next. Nothing: the answers to others come first, or what came has to be taken.
  std::optional<Poll> Next();
  // The answer to one of them. kCorruption: no shard answers like that.
  Status Take(ShardId shard, WatchResult result);
  Status TakeResult(ShardId shard, OperationResult result);  // of a poll or a scan that succeeded
  // It was not answered: it will be asked again.
  void Missed(ShardId shard);
  // X17: it ended with kStaleMap. The shards that it has split into all continue from its position.
  void Follow(ShardId shard, const ShardRanges& ranges);

  // Every shard has said where it begins: what is written from now on is seen. Nothing can be taken
  // before.
  bool started() const { return unstarted_ == 0; }
  std::optional<WatchItem> TakeItem();
  // Of everything that was taken; falls only to kExpiredCursor, for initial values.
  WallMs cursor() const;

 private:
  struct Shard {
    ShardId id;
    WatchFrom from = WatchFrom::kNow;
    std::uint64_t position = 0;
    WallMs time_ms = 0;  // what was written before it has come
    std::uint64_t next_bytes = 0;
    bool started = false;
    Depth depth = 0;
  };
  Shard& Find(ShardId id) { return shards_.at(std::uint64_t{id.value}); }
  void MoveOn(Shard& shard, const WatchResult& result);
  WallMs Earliest() const;
  void AddEvents(WatchResult& result, WallMs cursor);
  void StartOver();
  void BeginInitialValues();
  void AddInitialValues(ScanResult page);
  bool ReadsInitialValues() const { return values_ && !values_->complete(); }

  const WatchScope scope_;
  const std::uint32_t roots_;
  std::vector<std::string> only_;  // keys whose shards are watched; empty: all shards are
  FlatMap<std::uint64_t, Shard> shards_;  // by id
  std::deque<ShardId> waiting_;  // to be asked
  std::size_t under_way_ = 0;
  bool large_under_way_ = false;
  std::size_t unstarted_;
  std::multiset<WallMs> times_;  // of all shards
  bool reset_ = false;           // to be told
  bool values_due_ = false;      // once every shard has started
  std::optional<InitialValues> values_;
  std::deque<WatchItem> items_;
  WallMs taken_ = 0;  // cursor of the item taken last
};

// The operation that asks; it ends within `limit`.
Operation ToOperation(KeyWatch::Poll poll, Duration limit);
// How long one may take, from the second of each shard on; and how long a watch may take to begin,
// which is more than an operation has: whoever watches wants nothing else.
inline constexpr Duration kWatchPollTimeout = 3 * kWatchWait;
inline constexpr milliseconds kWatchBeginTimeout{10'000};
// Whether a poll that failed so may be asked again.
bool MayAskAgain(Errc code);
std::string DescribeFailure(ShardId shard, const OperationResult& result);

}  // namespace decree
