#include "client/src/lock_waiter.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include "kv/api/shard_map.h"
#include "kv/routing/key_watch.h"

namespace decree::detail {
namespace {

// Waiters that leave a free lock alone for this long are taken for dead. Later places wait a little
// longer, so that the first live waiter removes the dead ones and no live one.
constexpr std::chrono::milliseconds kSkipWaitersAfter{1000};
constexpr std::chrono::milliseconds kSkipDelayPerPlace{20};
constexpr std::chrono::milliseconds kMinSkipDelay{100};
constexpr std::chrono::seconds kMinHolderCheck{1};  // this machine's clock may be ahead
constexpr std::chrono::hours kLockQueueTtl{1};      // for a queue whose waiters have all died

std::chrono::milliseconds TimeUntil(LockWaiter::Clock::time_point when) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(when - LockWaiter::Clock::now());
  return std::max(left, std::chrono::milliseconds(1));
}

bool IsOkOrOutdated(const Status& written) {
  return written || written.error() == Errc::kPreconditionFailed;
}

}  // namespace

LockWaiter::LockWaiter(const Client& client, std::string_view key, std::string id)
    : client_(client), key_(key), id_(std::move(id)) {}

LockWaiter::~LockWaiter() {
  while (joined_) {
    Result<Queue> queue = Read();
    if (!queue || std::erase(queue->ids, id_) == 0) return;
    const Status left = Write(*queue);
    joined_ = !left && left.error() == Errc::kPreconditionFailed;
  }
}

Status LockWaiter::FindQueueKey() {
  if (!queue_key_.empty()) return {};
  const Result<std::uint32_t> shards = client_.ShardCount();
  if (!shards) return shards.error();
  queue_key_ = QueueKeyOf(key_, *shards);
  return {};
}

Result<LockWaiter::Queue> LockWaiter::Read() const {
  const Result<Value> stored = client_.Get(queue_key_);
  if (!stored) return stored.error() == Errc::kNotFound ? Result<Queue>(Queue{}) : stored.error();
  Queue queue{{}, stored->version};
  std::istringstream lines(stored->value);
  for (std::string id; std::getline(lines, id);) queue.ids.push_back(id);
  return queue;
}

Status LockWaiter::Write(const Queue& queue) const {
  if (queue.ids.empty()) {
    const Result<bool> deleted = client_.Del(queue_key_, {.if_version = queue.version});
    return deleted ? Status() : deleted.error();
  }
  std::string lines;
  for (const std::string& id : queue.ids) lines += id + '\n';
  const Result<Version> written =
      client_.Put(queue_key_, lines, {.ttl = kLockQueueTtl, .if_version = queue.version});
  return written ? Status() : written.error();
}

// Also after others have taken this waiter for dead.
Result<LockWaiter::Queue> LockWaiter::Join() {
  while (true) {
    Result<Queue> queue = Read();
    if (!queue || std::ranges::find(queue->ids, id_) != queue->ids.end()) return queue;
    queue->ids.push_back(id_);
    joined_ = true;
    if (const Status written = Write(*queue); !IsOkOrOutdated(written)) return written.error();
  }
}

// The key may hold an earlier write of this waiter, whose outcome was unknown. Expired keys are
// removed at a limited rate, so a waiter cannot rely on hearing of that in time.
Result<std::optional<LockWaiter::Clock::time_point>> LockWaiter::HeldUntil() const {
  using Until = std::optional<Clock::time_point>;
  const Result<Value> holder = client_.Get(key_);
  if (!holder && holder.error() != Errc::kNotFound) return holder.error();
  if (!holder || holder->value.ends_with(id_)) return Until();
  if (!holder->expires_at) return Until(Clock::time_point::max());
  const auto left = *holder->expires_at - std::chrono::system_clock::now();
  return Until(Clock::now() + std::clamp<Clock::duration>(left, kMinHolderCheck, kLockQueueTtl));
}

Status LockWaiter::AwaitTurn(Clock::time_point deadline, bool contended) {
  if (Status found = FindQueueKey(); !found) return found;
  if (!contended && !joined_) {
    const Result<Queue> queue = Read();
    if (!queue) return queue.error();
    if (queue->ids.empty()) return {};
  }
  std::string idle_first;  // has been first, with the lock free, since `idle_since`
  Clock::time_point idle_since;
  // A waiter with a short timeout must remove dead ones too, or they would delay every such call.
  const auto max_skip_delay =
      std::max<Clock::duration>((deadline - Clock::now()) / 2, kMinSkipDelay);
  while (true) {
    Result<Queue> queue = Join();
    if (!queue) return queue.error();
    const auto held_until = HeldUntil();
    if (!held_until) return held_until.error();
    const bool free = !*held_until;
    std::vector<std::string>& ids = queue->ids;
    const auto ahead = std::ranges::find(ids, id_) - ids.begin();
    if (free && ahead == 0) return {};
    const Clock::time_point now = Clock::now();
    if (!free || idle_first != ids.front()) idle_since = now;
    idle_first = free ? ids.front() : std::string();
    const Clock::duration skip_delay = kSkipWaitersAfter + ahead * kSkipDelayPerPlace;
    const Clock::time_point until =
        held_until->value_or(idle_since + std::min(skip_delay, max_skip_delay));
    if (free && now >= until) {
      // A shortened wait has not given the others their time to remove the first.
      ids.erase(ids.begin(), ids.begin() + (skip_delay <= max_skip_delay ? ahead : 1));
      if (Status written = Write(*queue); !IsOkOrOutdated(written)) return written;
    } else if (Status changed = AwaitChange(std::min(until, deadline), free); !changed) {
      return changed;
    }
    if (Clock::now() >= deadline) return {};
  }
}

// A new watch counts as a change, because it has not seen what happened since the last read. While
// the lock is held, only its release matters.
Status LockWaiter::AwaitChange(Clock::time_point until, bool lock_is_free) {
  if (!changes_) {
    Result<WatchStream> watch = WatchOneShard(client_, {key_, std::nullopt, TimeUntil(until)});
    if (!watch) return watch.error();
    changes_ = *std::move(watch);
    return {};
  }
  while (Clock::now() < until) {
    const Result<WatchEvent> event = changes_->Next(TimeUntil(until));
    if (!event && event.error() == Errc::kDeadlineExceeded) continue;
    if (!event) {
      changes_.reset();
      return event.error();
    }
    const bool released = event->key == key_ && event->kind == WatchEvent::Kind::kDelete;
    const bool ours = event->key == key_ || event->key == queue_key_;
    if (released || (ours && lock_is_free) || event->kind == WatchEvent::Kind::kReset) break;
  }
  return {};
}

}  // namespace decree::detail
