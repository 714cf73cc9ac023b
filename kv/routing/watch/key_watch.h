// One watcher's stream of what is written to its shards, in the order of each shard.
//
// The cursor is a time: everything written before it, in each shard's watch time, has been taken.
// So it is that of the shard that is furthest behind. Resuming there repeats what the others wrote
// since, and leaves nothing out. To keep that short, the owner advances the shards to WantedTime.
//
// In each shard, the watch is in one of three states:
//
//   attached  It gets its events from the hub's shared feed, and has no position of its own.
//   joining   It is at or ahead of the feed, and waits until the feed has reached its position.
//   behind    It reads the shard's history itself, as after a resume or when its watcher was slow.
//
// Where a shard no longer has what follows, the stream says kReset, which replaces all items that
// were not taken. A watch with initial values delivers them as puts, then kSynced, then the events.
// Until kSynced its cursor is kExpiredCursor, so a resume starts over. It stays so for as long as a
// resume could bring events that are older than the values.
//
// This class does no I/O. After any call that changes it, its owner must do what must_restart,
// WantsFeeds, TakeJoining, NextRead and NextValues ask for, in that order.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "kv/api/shard_ranges.h"
#include "kv/api/subscription.h"
#include "kv/routing/watch/feed_positions.h"
#include "kv/routing/watch/initial_values.h"
#include "kv/routing/watch/item_pool.h"

namespace decree {

// A watch reads this many shards at a time. Together, the responses have at most kWatchReadBytes,
// so that little is held for a slow watcher. A larger event is read by itself.
inline constexpr std::size_t kWatchPollsAtOnce = 64;
inline constexpr std::uint64_t kWatchPollBytes = std::uint64_t{16} << 10;
inline constexpr std::uint64_t kWatchReadBytes = kWatchPollsAtOnce * kWatchPollBytes;
// A watch with more queued than this leaves the feeds until its watcher has taken everything.
inline constexpr std::size_t kMaxWatchQueueBytes = std::size_t{2} << 20;

// Counts the subscribers of a hub. A poll of generation N includes the prefixes of subscribers 1
// to N, and was sent after they had subscribed.
using Generation = std::uint64_t;

class KeyWatch {
 public:
  // Starts at the cursor's time, or now. The last three arguments must outlive the watch.
  KeyWatch(WatchScope scope, std::optional<WallMs> cursor, const ShardRanges& ranges,
           const FeedPositions& feeds, ItemPool& items);
  ~KeyWatch() { ClearQueue(); }

  const WatchScope& scope() const { return scope_; }
  SubscribedPrefix prefix() const;
  std::optional<ShardId> only_shard() const;  // none: it watches all
  std::vector<ShardAtDepth> Shards() const;
  // Must be called when `ranges` has gained splits. The pending reads of those shards are void.
  void FollowSplits();
  // The owner must replace this watch by one that starts at kExpiredCursor.
  bool must_restart() const { return must_restart_; }

  // ---- the shared feeds ----
  bool WantsFeeds() const { return !paused_ && !ReadsValues(); }
  bool subscribed() const { return generation_ != 0; }
  void Subscribe(Generation generation);
  void Unsubscribe();
  // Returns the shards that it has begun to join. The owner must pass all their updates to
  // OnFeedMoved, until that returns false.
  std::vector<ShardId> TakeJoining();
  // These two must be called before the feed's position moves, and OnFeedMoved afterwards.
  void OnFeedEvent(ShardId shard, Generation generation, const WatchItemPtr& item);
  void Detach(ShardId shard);
  bool OnFeedMoved(ShardId shard, Generation generation, const ShardChanges& changes);
  // What its shards' times should reach, so that the cursor passes the events it knows. 0: nothing.
  WallMs WantedTime() const;

  // ---- its own reads ----
  struct Read {
    ShardAtDepth shard;
    WatchRequest request;
  };
  std::optional<Read> NextRead();
  // One of these two must follow each read that is not void. kCorruption: the result is impossible.
  Status OnRead(ShardId shard, const WatchResult& result);
  void OnReadFailed(ShardId shard);
  // The operation that reads the next initial values, if they are due. One may run at a time. It
  // is offered again until its result has been passed to OnValues.
  std::optional<Operation> NextValues() const;
  void OnValues(OperationResult&& result);
  // The last values and kSynced wait for a cursor. TrySync must then follow each move of a feed and
  // each read. With `at_once` they stop waiting.
  bool awaits_sync() const { return values_ && values_->holding(); }
  void TrySync(bool at_once);

  // ---- the watcher ----
  // Every shard has said where it begins, so all later writes will be seen.
  bool started() const { return unstarted_.empty(); }
  ShardId first_unstarted() const;
  bool has_items() const { return started() && !queue_.empty(); }
  WatchPage TakePage();  // only once it has started
  WallMs cursor() const;

 private:
  enum class State : std::uint8_t { kMoved, kJoining, kBehind, kReading };
  struct Position {
    Depth depth = 0;
    WatchFrom from = WatchFrom::kNow;
    std::uint64_t value = 0;  // a version or a time
    WallMs time_ms = 0;       // all events from before it have been queued
    std::uint64_t next_bytes = 0;
    State state = State::kMoved;  // TakeJoining has to decide on the next one
  };
  void SetPosition(ShardId shard, Position position);
  void ErasePosition(ShardId shard);
  void MarkStarted(ShardId shard);
  WallMs Earliest() const;
  WallMs ResumeTime() const;
  void EnqueueValue(ScanRow&& row);
  bool IsAttachedTo(ShardId shard) const;
  void AddEvent(const WatchItemPtr& item);
  void Enqueue(WatchItemPtr item, WallMs cursor);
  void ClearQueue();
  void BeginValues();
  bool ReadsValues() const { return values_ && !values_->complete(); }

  const WatchScope scope_;
  const std::optional<std::uint64_t> hash_;  // of all its keys, if they have only one
  const ShardRanges& ranges_;
  const FeedPositions& feeds_;
  ItemPool& items_;
  Generation generation_ = 0;  // 0: not subscribed, and so attached to no feed

  std::map<ShardId, Position> positions_;  // of the shards to whose feeds it is not attached
  std::multiset<WallMs> times_;            // of those positions
  std::set<ShardId> moved_;
  std::set<ShardId> behind_;
  std::set<ShardId> unstarted_;
  ShardId last_read_;  // shards take turns
  std::size_t reads_ = 0;
  bool reads_large_event_ = false;
  WallMs latest_ms_ = 0;  // of the events that it has got, or that came before its start

  bool reset_due_ = false;   // once every shard has started
  bool values_due_ = false;  // likewise
  bool must_restart_ = false;
  std::unique_ptr<InitialValues> values_;

  std::deque<WatchEntry> queue_;
  std::size_t queued_bytes_ = 0;
  bool paused_ = false;  // the queue was full, and has not been empty since
  WallMs taken_;         // the cursor of the last item that was taken
};

}  // namespace decree
