// For each watched shard, one stream of the events that any subscriber of a WatchHub wants. The
// feeds of all shards that a node leads share one NodeSubscription.
//
// A feed finds its shard's leader with a request through the Caller. It does so again after every
// failure, so redirects, retries and splits are handled in one place.
//
// Timeouts count ticks instead of reading the clock, so that a process that was busy or stopped
// does not blame other nodes. Of its methods, only Tick may call the listener.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "kv/routing/operation_runner.h"
#include "kv/routing/watch/key_watch.h"
#include "kv/routing/watch/node_subscription.h"

namespace decree {

inline constexpr Duration kWatchTick = 500ms;
// An idle feed asks for its position this often, which also shows whether its node is alive.
inline constexpr std::uint64_t kFeedHeartbeatTicks = 8;

struct FeedUpdate {
  ShardId shard;
  Generation generation = 0;  // 0: the feed's first position, which comes without events
  ShardChanges changes;
  NodeId node;
  Epoch epoch;
  std::string_view allowed_prefix;  // by the token
};

class FeedListener {
 public:
  virtual ~FeedListener() = default;
  // Called before and after the feed's position moves. They must not call into ShardFeeds.
  virtual void OnFeedEvents(const FeedUpdate& update) = 0;
  virtual void OnFeedMoved(const FeedUpdate& update) = 0;
  // The feed tries again at the next tick. After kStaleMap, the ranges must be brought up to date.
  virtual void OnFeedError(ShardId shard, const Error& error) = 0;
};

class ShardFeeds {
 public:
  ShardFeeds(OperationRunner& runner, Courier& courier, FeedListener& listener)
      : runner_(runner), courier_(courier), listener_(listener) {}

  const FeedPositions& positions() const { return positions_; }
  bool Contains(ShardId shard) const { return feeds_.contains(shard); }
  bool empty() const { return feeds_.empty(); }
  // How much longer than usual it now takes to notice a silent node.
  std::uint64_t extra_ticks() const { return timeout_ticks_ - kMinTimeoutTicks; }

  // Each of the shards soon delivers an update of the returned generation or a later one.
  Generation Subscribe(const SubscribedPrefix& prefix, const std::vector<ShardAtDepth>& shards);
  // Must be called once for each Subscribe. The feeds continue until Retain drops them.
  void Unsubscribe(const SubscribedPrefix& prefix);
  void Retain(const std::function<bool(ShardId)>& is_watched);
  // Asks the feed of one shard, or of all, to reach this time. Must be repeated until they have.
  void Advance(std::optional<ShardId> only, WallMs time_ms);
  // `ranges` must contain all splits of the earlier calls.
  void FollowSplits(const ShardRanges& ranges);
  // Must be called every kWatchTick while there is a feed.
  void Tick();

 private:
  enum class State : std::uint8_t { kBackingOff, kLocating, kQueued, kPolling };
  struct Feed {
    Depth depth = 0;
    Generation wanted = 0;
    Generation polled = 0;
    State state = State::kBackingOff;
    std::uint64_t ticket = 0;  // of its pending request; responses to others are ignored
    NodeId node = {};
    std::uint64_t due_tick = 0;    // when its poll is overdue; 0: the poll may wait for an event
    std::uint64_t next_bytes = 0;  // of an event that did not fit
    WallMs asked_ms = 0;           // the time that its pending poll is to reach
    bool failed = false;           // since its last update
  };
  static constexpr std::uint64_t kMinTimeoutTicks = 3;

  void Locate(ShardId shard, Feed& feed);
  void OnLocated(ShardId shard, std::uint64_t ticket, OperationResult&& result);
  void Poll(ShardId shard, Feed& feed, bool waits);
  std::uint64_t PollBytes(ShardId shard) const;
  void NoteDemand(ShardId shard, const ShardChanges& changes);
  void PollQueued();
  void Flush(ShardId shard, Feed& feed);
  NodeSubscription& SubscriptionTo(NodeId node, ShardId shard);
  void OnUpdate(const ShardUpdate& update, std::string_view allowed_prefix);
  void Deliver(const FeedUpdate& update);
  void Retry(ShardId shard, Feed& feed);
  void DropSubscription(NodeId node, const Error& reason);

  OperationRunner& runner_;
  Courier& courier_;
  FeedListener& listener_;
  std::map<ShardId, Feed> feeds_;
  FeedPositions positions_;
  std::map<SubscribedPrefix, std::size_t> subscribers_;
  std::map<NodeId, NodeSubscription> subscriptions_;
  std::map<ShardId, std::uint64_t> demands_;  // the bytes that busy feeds want for a poll
  std::set<ShardId> reading_large_;           // feeds whose poll is for a large event
  std::deque<ShardId> queued_;                // those that wait to become one of them
  Generation generation_ = 0;
  std::uint64_t last_ticket_ = 0;
  std::uint64_t tick_ = 0;
  std::uint64_t timeout_ticks_ = kMinTimeoutTicks;
  Scope scope_;
};

}  // namespace decree
