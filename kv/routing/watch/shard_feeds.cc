#include "kv/routing/watch/shard_feeds.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree {
namespace {

constexpr Duration kLocateTimeout = 4s;
constexpr std::uint64_t kMaxTimeoutTicks = 24;
// The polls of all feeds share this, but each gets at least kWatchPollBytes.
constexpr std::uint64_t kAllFeedsBytes = std::uint64_t{512} << 10;
// Busy feeds share this too.
constexpr std::uint64_t kBusyFeedsBytes = std::uint64_t{8} << 20;
constexpr std::size_t kLargePollsAtOnce = 8;
// Heartbeats also make idle shards renew their history. Not too many should do that at once.
constexpr std::uint32_t kShardsPerHeartbeat = 128;

}  // namespace

Generation ShardFeeds::Subscribe(const SubscribedPrefix& prefix,
                                 const std::vector<ShardAtDepth>& shards) {
  ++generation_;
  if (++subscribers_[prefix] == 1) {
    for (auto& [node, subscription] : subscriptions_) subscription.Add(prefix);
  }
  for (const ShardAtDepth shard : shards) {
    const auto [entry, is_new] = feeds_.try_emplace(shard.id, Feed{shard.depth});
    Feed& feed = entry->second;
    DECREE_CHECK(feed.depth == shard.depth);
    feed.wanted = generation_;
    is_new ? Locate(shard.id, feed) : Flush(shard.id, feed);
  }
  return generation_;
}

void ShardFeeds::Unsubscribe(const SubscribedPrefix& prefix) {
  if (--subscribers_.at(prefix) > 0) return;
  subscribers_.erase(prefix);
  for (auto& [node, subscription] : subscriptions_) subscription.Remove(prefix);
}

void ShardFeeds::Retain(const std::function<bool(ShardId)>& is_watched) {
  std::set<NodeId> in_use;
  std::erase_if(feeds_, [&](const auto& entry) {
    if (is_watched(entry.first)) {
      in_use.insert(entry.second.node);
      return false;
    }
    positions_.Erase(entry.first);
    demands_.erase(entry.first);
    reading_large_.erase(entry.first);
    return true;
  });
  std::erase_if(subscriptions_, [&](const auto& entry) { return !in_use.contains(entry.first); });
}

// The earliest time goes first, because a shard ignores one that is too far ahead of its own.
void ShardFeeds::Advance(std::optional<ShardId> only, WallMs time_ms) {
  auto [next, end] = only ? feeds_.equal_range(*only) : std::pair(feeds_.begin(), feeds_.end());
  for (; next != end; ++next) {
    auto& [shard, feed] = *next;
    if (feed.state != State::kPolling || (feed.asked_ms != 0 && feed.asked_ms <= time_ms)) continue;
    if (positions_.At(shard).time_ms >= time_ms) continue;
    feed.asked_ms = time_ms;
    subscriptions_.at(feed.node).Advance(shard, time_ms);
  }
}

// Both halves have the history of their parent, so both continue from its position.
void ShardFeeds::FollowSplits(const ShardRanges& ranges) {
  for (const auto& [shard, former] : std::map(feeds_)) {
    if (ranges.DepthOf(shard) == former.depth) continue;
    DECREE_CHECK(ranges.DepthOf(shard) > former.depth);
    SOMETIMES(feed_follows_a_split);
    reading_large_.erase(shard);
    for (const ShardAtDepth part : ranges.Within({shard, former.depth})) {
      if (const FeedPosition* position = positions_.Find(shard)) positions_.Set(part.id, *position);
      Locate(part.id, feeds_[part.id] = {part.depth, former.wanted});
    }
  }
}

void ShardFeeds::Tick() {
  ++tick_;
  std::set<NodeId> silent;
  for (auto& [shard, feed] : feeds_) {
    if (feed.state == State::kBackingOff) Locate(shard, feed);
    if ((tick_ + shard.value / kShardsPerHeartbeat) % kFeedHeartbeatTicks == 0) Flush(shard, feed);
    if (feed.state != State::kPolling || feed.due_tick == 0 || tick_ < feed.due_tick) continue;
    runner_.table().ForgetLeader(shard, feed.node);
    silent.insert(feed.node);
  }
  // The node or the link may only be slow, and then a fixed timeout would never let a poll end.
  if (!silent.empty()) {
    SOMETIMES(feed_timed_out);
    timeout_ticks_ = std::min(2 * timeout_ticks_, kMaxTimeoutTicks);
  } else if (tick_ % kFeedHeartbeatTicks == 0) {
    timeout_ticks_ = std::max(timeout_ticks_ - 1, kMinTimeoutTicks);
  }
  for (const NodeId node : silent) {
    DropSubscription(node, {Errc::kUnavailable, "no response from node " + ToString(node)});
  }
  PollQueued();
}

void ShardFeeds::Locate(ShardId shard, Feed& feed) {
  feed.state = State::kLocating;
  feed.ticket = ++last_ticket_;
  runner_.caller().Send(MakePollRequest({shard, feed.depth}, {}, kLocateTimeout),
                        scope_.Guard([this, shard, ticket = feed.ticket](OperationResult&& result) {
                          OnLocated(shard, ticket, std::move(result));
                        }));
}

void ShardFeeds::OnLocated(ShardId shard, std::uint64_t ticket, OperationResult&& result) {
  const auto found = feeds_.find(shard);
  if (found == feeds_.end() || found->second.ticket != ticket) return;
  Feed& feed = found->second;
  if (result.code != Errc::kOk) {
    feed.state = State::kBackingOff;
    return listener_.OnFeedError(shard, {result.code, std::move(result.detail)});
  }
  feed.node = result.node;
  const bool skips = DECREE_BUG(CHILD_WATCHED_FROM_NOW) && feed.depth != 0 && feed.polled == 0;
  if (positions_.Find(shard) == nullptr || skips) {
    Deliver({shard, 0, {result.poll.after, result.poll}, result.node, result.epoch});
  }
  Poll(shard, feed, false);
}

void ShardFeeds::Poll(ShardId shard, Feed& feed, bool waits) {
  feed.ticket = ++last_ticket_;
  if (feed.next_bytes != 0) {
    if (reading_large_.size() >= kLargePollsAtOnce) {
      feed.state = State::kQueued;
      return queued_.push_back(shard);
    }
    reading_large_.insert(shard);
  }
  feed.state = State::kPolling;
  feed.polled = generation_;
  feed.due_tick = waits ? 0 : tick_ + timeout_ticks_;
  feed.asked_ms = 0;
  const std::uint64_t bytes = std::max(PollBytes(shard), feed.next_bytes);
  NodeSubscription& subscription = SubscriptionTo(feed.node, shard);
  subscription.Poll({shard, feed.depth, feed.ticket, positions_.At(shard).after, bytes, waits});
}

std::uint64_t ShardFeeds::PollBytes(ShardId shard) const {
  const std::uint64_t usual = std::max(kWatchPollBytes, kAllFeedsBytes / feeds_.size());
  const auto demand = demands_.find(shard);
  if (demand == demands_.end()) return usual;
  return std::max(usual, std::min(demand->second, kBusyFeedsBytes / demands_.size()));
}

// A feed gets one poll per round trip. If that cannot take all new events, every watch of the shard
// falls behind, however few of them are its own. So polls have room to spare, and shrink slowly.
void ShardFeeds::NoteDemand(ShardId shard, const ShardChanges& changes) {
  std::uint64_t bytes = 0;
  for (const KeyEvent& event : changes.result.events) {
    bytes += EventBytes(event.key.size(), event.value.size());
  }
  std::uint64_t demand = changes.result.after < changes.last_version ? kLargestEvent : 8 * bytes;
  if (const auto former = demands_.extract(shard))
    demand = std::max(demand, former.mapped() / 8 * 7);
  if (demand > kWatchPollBytes) demands_[shard] = std::min(demand, kLargestEvent);
}

void ShardFeeds::PollQueued() {
  for (; !queued_.empty() && reading_large_.size() < kLargePollsAtOnce; queued_.pop_front()) {
    const auto next = feeds_.find(queued_.front());
    if (next == feeds_.end() || next->second.state != State::kQueued) continue;
    Poll(next->first, next->second, false);
  }
}

void ShardFeeds::Flush(ShardId shard, Feed& feed) {
  if (feed.state != State::kPolling || feed.due_tick != 0) return;
  feed.due_tick = tick_ + timeout_ticks_;
  subscriptions_.at(feed.node).Flush(shard);
}

NodeSubscription& ShardFeeds::SubscriptionTo(NodeId node, ShardId shard) {
  const auto on_response = [this, node](const Result<SubscribeResult>& result) {
    if (!result) return DropSubscription(node, result.error());
    for (const ShardUpdate& update : result->updates) OnUpdate(update, result->prefix);
  };
  const auto [entry, is_new] =
      subscriptions_.try_emplace(node, runner_.executor(), courier_, node, shard, on_response);
  if (is_new) {
    for (const auto& [prefix, count] : subscribers_) entry->second.Add(prefix);
  }
  return entry->second;
}

void ShardFeeds::OnUpdate(const ShardUpdate& update, std::string_view allowed_prefix) {
  const auto found = feeds_.find(update.shard);
  if (found == feeds_.end() || found->second.ticket != update.ticket) return;
  Feed& feed = found->second;
  if (feed.state != State::kPolling) return;
  Result<ShardChanges> changes = Decode<ShardChanges>(update.body);
  if (update.code != Errc::kOk || !changes) {
    Retry(update.shard, feed);
    const bool unreadable = update.code == Errc::kCorruption || update.code == Errc::kIo;
    if (unreadable) listener_.OnFeedError(update.shard, {update.code, "cannot read its history"});
    return;
  }
  feed.failed = false;
  feed.next_bytes = changes->result.next_bytes;
  NoteDemand(update.shard, *changes);
  Deliver(
      {update.shard, feed.polled, *std::move(changes), feed.node, update.epoch, allowed_prefix});
  if (reading_large_.erase(update.shard) != 0) PollQueued();
  Poll(update.shard, feed, feed.polled >= feed.wanted);
}

void ShardFeeds::Deliver(const FeedUpdate& update) {
  const WatchResult& result = update.changes.result;
  const FeedPosition* before = positions_.Find(update.shard);
  const WallMs time_ms = std::max(before != nullptr ? before->time_ms : 0, result.time_ms);
  listener_.OnFeedEvents(update);
  positions_.Set(update.shard, {result.after, time_ms});
  listener_.OnFeedMoved(update);
}

// At once after the first failure, which is usually a change of leader.
void ShardFeeds::Retry(ShardId shard, Feed& feed) {
  reading_large_.erase(shard);
  feed.state = State::kBackingOff;
  if (!std::exchange(feed.failed, true)) Locate(shard, feed);
}

// Only the search for the leader can tell whether an error is final.
void ShardFeeds::DropSubscription(NodeId node, const Error& reason) {
  const Error error(reason == Errc::kBusy ? Errc::kBusy : Errc::kUnavailable, CauseOf(reason));
  SOMETIMES(subscription_dropped);
  subscriptions_.erase(node);
  for (auto& [shard, feed] : feeds_) {
    if (feed.state != State::kPolling || feed.node != node) continue;
    Retry(shard, feed);
    listener_.OnFeedError(shard, error);
  }
}

}  // namespace decree
