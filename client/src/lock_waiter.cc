#include "client/src/lock_waiter.h"

#include <algorithm>
#include <bit>
#include <future>
#include <utility>

#include "kv/api/limits.h"
#include "kv/api/shard_map.h"
#include "kv/base/check.h"

namespace decree::detail {
namespace {

// Waiters that leave a free lock alone for this long are taken for dead. Later places wait a little
// longer, so that the first live waiter removes the dead ones and no live one.
constexpr milliseconds kSkipWaitersAfter = 750ms;
constexpr milliseconds kSkipDelayPerPlace = 20ms;
constexpr milliseconds kMinSkipDelay = 40ms;
constexpr milliseconds kMinHolderCheck = 1s;  // this machine's clock may be ahead
constexpr milliseconds kMaxWaiterTtl = std::chrono::hours(24);
constexpr milliseconds kMaxQueueRequest = 10s;

milliseconds TimeUntil(LockWaiter::Clock::time_point when) {
  return std::max(std::chrono::ceil<milliseconds>(when - LockWaiter::Clock::now()), 1ms);
}

// When a waiter next looks whether the lock is free. All use the same wall times, so that their
// skip delays begin together. Those far back look less often.
LockWaiter::Clock::time_point NextIdleCheck(std::size_t place) {
  const milliseconds interval = 500ms * std::bit_floor(std::min<std::size_t>(1 + place / 8, 8));
  const auto passed = std::chrono::system_clock::now().time_since_epoch() % interval;
  return LockWaiter::Clock::now() + interval - passed;
}

}  // namespace

// A waiter with a short timeout must remove dead ones too, or they would delay every such call.
LockWaiter::LockWaiter(const Client& client, std::string_view key, std::string id,
                       Clock::time_point deadline)
    : client_(client),
      key_(key),
      id_(std::move(id)),
      deadline_(deadline),
      max_skip_delay_(std::max(TimeUntil(deadline) / 2, kMinSkipDelay)) {}

milliseconds LockWaiter::RequestTimeout() const {
  return std::min(TimeUntil(deadline_), kMaxQueueRequest);
}

// The tag puts the queue into the lock's root shard, so that it is available when the lock is.
Status LockWaiter::FindQueue() {
  if (!queue_prefix_.empty()) return {};
  const Result<std::uint32_t> roots = client_.ShardCount({.timeout = RequestTimeout()});
  if (!roots) return roots.error();
  auto tag = static_cast<std::uint32_t>(HashOfKey(key_));
  do {
    queue_prefix_ = key_ + "#waiters-{" + std::to_string(tag++) + "}";
  } while (ShardOf(queue_prefix_, *roots) != ShardOf(key_, *roots));
  return {};
}

Result<LockWaiter::Queue> LockWaiter::ReadQueue() const {
  Queue queue;
  ScanOptions scan{.prefix = queue_prefix_, .read = {.consistency = Consistency::kPerShard}};
  for (bool complete = false; !complete;) {
    if (!queue.empty()) scan.after = queue.back().key;
    scan.read.timeout = RequestTimeout();
    Result<ScanPage> page = client_.Scan(scan);
    if (!page) return page.error();
    std::ranges::move(page->rows, std::back_inserter(queue));
    complete = page->complete;
  }
  std::ranges::sort(queue, {}, &Row::version);
  return queue;
}

// Joins the queue, also after others have taken this waiter for dead.
Result<LockWaiter::Queue> LockWaiter::WaitersAhead() {
  const std::string own_key = queue_prefix_ + id_;
  while (Clock::now() < deadline_) {
    if (std::exchange(joined_, true)) {
      Result<Queue> queue = ReadQueue();
      if (!queue) return queue;
      const auto own = std::ranges::find(*queue, own_key, &Row::key);
      if (own != queue->end()) return Queue(queue->begin(), own);
    }
    WriteOptions write{.ttl = std::min(TimeUntil(deadline_) + kMinSkipDelay, kMaxWaiterTtl)};
    write.timeout = RequestTimeout();
    if (const auto written = client_.Put(own_key, "", write); !written) return written.error();
  }
  return Errc::kDeadlineExceeded;
}

void LockWaiter::Leave(milliseconds max_wait) {
  if (!std::exchange(joined_, false)) return;
  const auto answered = std::make_shared<std::promise<void>>();
  const std::future<void> left = answered->get_future();
  client_.AsyncDel(queue_prefix_ + id_, WriteOptions(),
                   [answered](const Result<bool>&) { answered->set_value(); });
  left.wait_for(max_wait);
}

// The key may hold an earlier write of this waiter, whose outcome was unknown. Expired keys are
// removed at a limited rate, so a waiter cannot rely on hearing of that in time.
Result<std::optional<LockWaiter::Clock::time_point>> LockWaiter::HeldUntil() const {
  using Until = std::optional<Clock::time_point>;
  const Result<Value> holder = client_.Get(key_, {.timeout = RequestTimeout()});
  if (!holder && holder.error() != Errc::kNotFound) return holder.error();
  if (!holder || holder->value.ends_with(id_)) return Until();
  if (!holder->expires_at) return Until(Clock::time_point::max());
  const auto left = *holder->expires_at - std::chrono::system_clock::now();
  return Until(Clock::now() + std::clamp<Clock::duration>(left, kMinHolderCheck, kMaxWaiterTtl));
}

Status LockWaiter::AwaitTurn(bool contended) {
  if (Status found = FindQueue(); !found) return found;
  if (!contended && !joined_) {
    const Result<Queue> queue = ReadQueue();
    if (!queue) return queue.error();
    if (queue->empty()) return {};
  }
  while (true) {
    const Result<Queue> ahead = WaitersAhead();
    if (!ahead) return ahead.error();
    if (ahead->empty()) return AwaitRelease();
    if (Status moved = AwaitPredecessor(*ahead); !moved) return moved;
  }
}

Status LockWaiter::AwaitRelease() {
  while (Clock::now() < deadline_) {
    const auto held = HeldUntil();
    if (!held) return held.error();
    const std::optional<Clock::time_point> until = *held;
    if (!until) break;
    if (const Result<bool> woken = AwaitDelete(key_, *until); !woken) return woken.error();
  }
  return {};
}

// Returns when the queue has to be read again.
Status LockWaiter::AwaitPredecessor(const Queue& ahead) {
  for (Clock::time_point check = Clock::now();; check = NextIdleCheck(ahead.size())) {
    const Result<bool> woken = AwaitDelete(ahead.back().key, check);
    if (!woken) return woken.error();
    if (*woken) return {};
    const auto held = HeldUntil();
    if (!held) return held.error();
    if (!*held) return RemoveIfDead(ahead);
  }
}

// The lock was free just now, so the first waiter should take it and leave the queue.
Status LockWaiter::RemoveIfDead(const Queue& ahead) {
  DECREE_CHECK(!ahead.empty());
  const Result<Queue> before = WaitersAhead();
  if (!before || before->empty()) return before ? Status() : before.error();
  const Clock::duration delay = kSkipWaitersAfter + std::ssize(*before) * kSkipDelayPerPlace;
  // It usually does, so at first this waiter does not watch the lock. In the second half it must,
  // because others may take the lock before a first waiter that is alive.
  for (const std::string& key : {ahead.back().key, key_}) {
    if (Status watched = Watch(key); !watched) return watched;
    const auto woken = AwaitDelete(key, Clock::now() + std::min(delay, max_skip_delay_) / 2);
    if (!woken || *woken) return woken ? Status() : woken.error();
    const auto held = HeldUntil();
    if (!held || *held) return held ? Status() : held.error();
    const Result<Value> first = client_.Get(before->front().key, {.timeout = RequestTimeout()});
    if (!first) return first.error() == Errc::kNotFound ? Status() : first.error();
  }
  // A shortened wait has not given the others their time to remove the first.
  const std::size_t dead = delay <= max_skip_delay_ ? std::min(before->size(), kMaxBatchOps) : 1;
  WriteBatch removal;
  removal.Del(before->front().key, {.if_version = before->front().version});
  for (std::size_t i = 1; i < dead; ++i) removal.Del((*before)[i].key);
  const auto removed = client_.Batch(removal, {RequestTimeout()});
  return removed || removed.error() == Errc::kPreconditionFailed ? Status() : removed.error();
}

Status LockWaiter::Watch(const std::string& key) {
  if (watch_ && watched_key_ == key) return {};
  Result<WatchStream> watch = WatchOneShard(client_, {.timeout = RequestTimeout(), .key = key});
  if (!watch) return watch.error();
  watch_ = *std::move(watch);
  watched_key_ = key;
  return {};
}

// Returns false if `until` has passed and nothing has happened. A new watch counts as a change,
// because it has not seen what happened since the last read, and so does the deadline.
Result<bool> LockWaiter::AwaitDelete(const std::string& key, Clock::time_point until) {
  if (!watch_ || watched_key_ != key) {
    const Status watched = Watch(key);
    return watched ? Result<bool>(true) : watched.error();
  }
  WatchStream& events = *watch_;
  until = std::min(until, deadline_);
  while (Clock::now() < until) {
    const Result<WatchEvent> event = events.Next(TimeUntil(until));
    if (event && event->kind != WatchEvent::Kind::kPut) return true;
    if (event || event.error() == Errc::kDeadlineExceeded) continue;
    watch_.reset();
    return event.error();
  }
  return until == deadline_;
}

}  // namespace decree::detail
