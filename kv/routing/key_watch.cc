#include "kv/routing/key_watch.h"

#include <algorithm>
#include <utility>

#include "kv/api/shard_map.h"
#include "kv/base/bug.h"
#include "kv/routing/key_scan.h"

namespace decree {

std::string QueueKeyOf(const std::string& lock, std::uint32_t roots) {
  for (unsigned number = 0;; ++number) {
    std::string queue = lock + "#waiters-" + std::to_string(number);
    if (ShardOf(queue, roots) == ShardOf(lock, roots)) return queue;
  }
}

KeyWatch::KeyWatch(std::string prefix, std::optional<WallMs> cursor, std::uint32_t shards,
                   bool one_shard)
    : prefix_(std::move(prefix)), taken_(cursor.value_or(UINT64_MAX)) {
  Shard shard;
  if (cursor) shard.from = WatchFrom::kTime;
  shard.position = cursor.value_or(0);
  const bool one = one_shard || NamesOneShard(prefix_);
  if (one) only_.push_back(prefix_);
  if (one_shard) only_.push_back(QueueKeyOf(prefix_, shards));
  for (std::uint32_t i = 0; i < (one ? 1 : shards); ++i) {
    shard.id = one ? ShardOf(prefix_, shards) : ShardId{i};
    shards_.emplace(shard.id.value, shard);
    waiting_.push_back(shard.id);
    times_.insert(shard.time_ms);
  }
  unstarted_ = shards_.size();
}

std::optional<KeyWatch::Poll> KeyWatch::Next() {
  if ((started() && !items_.empty()) || under_way_ == kWatchPollsAtOnce) return std::nullopt;
  for (std::size_t turns = waiting_.size(); turns > 0; --turns) {
    const Shard& shard = Find(waiting_.front());
    waiting_.pop_front();
    const bool large = shard.next_bytes > kWatchPollBytes;
    if ((shard.started && !started()) || (large && large_under_way_)) {
      waiting_.push_back(shard.id);
      continue;
    }
    ++under_way_;
    large_under_way_ |= large;
    Poll poll{shard.id, {prefix_, shard.from, shard.position}, shard.depth};
    poll.request.max_bytes = std::max(kWatchPollBytes, shard.next_bytes);
    const std::size_t rounds = (shards_.size() + kWatchPollsAtOnce - 1) / kWatchPollsAtOnce;
    if (shard.started) {
      poll.request.wait_ms = static_cast<std::uint64_t>(kWatchWait.count()) / rounds;
    }
    return poll;
  }
  return std::nullopt;
}

void KeyWatch::Missed(ShardId id) {
  --under_way_;
  if (Find(id).next_bytes > kWatchPollBytes) large_under_way_ = false;
  waiting_.push_back(id);
}

void KeyWatch::Follow(ShardId id, const ShardRanges& ranges) {
  Missed(id);
  const Shard former = Find(id);
  waiting_.pop_back();
  shards_.erase(std::uint64_t{id.value});
  times_.erase(times_.find(former.time_ms));
  if (!former.started) --unstarted_;
  for (const ShardAtDepth part : ranges.Within({id, former.depth})) {
    const ShardRange range = RangeOf(part, ranges.roots());
    const auto owned = [&](const std::string& key) { return Owns(range, key); };
    if (!only_.empty() && std::ranges::none_of(only_, owned)) continue;
    Shard shard = former;
    shard.id = part.id;
    shard.depth = part.depth;
    shard.next_bytes = 0;
    if (DECREE_BUG_CHILD_WATCHED_FROM_NOW && part.id != id) shard.from = WatchFrom::kNow;
    shards_.emplace(part.id.value, shard);
    waiting_.push_back(part.id);
    times_.insert(shard.time_ms);
    if (!shard.started) ++unstarted_;
  }
}

// The last event of an answer is the one that brings the shard to the answer's time: whoever
// resumes from one before it gets the later ones again.
Status KeyWatch::Take(ShardId id, WatchResult result) {
  Shard& shard = Find(id);
  const bool located = shard.from == WatchFrom::kVersion;
  if (located && !result.reset && result.after < shard.position) {
    return Error(Errc::kCorruption,
                 "shard " + ToString(id) + " returned a watch position that moved backwards");
  }
  Missed(id);
  const WallMs before = Earliest();
  MoveOn(shard, result);
  for (KeyEvent& event : result.events) {
    const bool put = event.kind == KeyEventKind::kPut;
    items_.push_back({put ? WatchItemKind::kPut : WatchItemKind::kDelete, std::move(event.key),
                      std::move(event.value), event.version, before});
  }
  if (!result.events.empty()) items_.back().cursor = Earliest();
  if (!std::exchange(shard.started, true) && --unstarted_ == 0) {
    taken_ = std::min(taken_, Earliest());  // the cursor may have been made up
  }
  reset_ |= result.reset;
  if (started() && std::exchange(reset_, false)) {
    items_.clear();
    items_.push_back({WatchItemKind::kReset, {}, {}, 0, Earliest()});
  }
  return {};
}

WallMs KeyWatch::Earliest() const {
  return DECREE_BUG_CURSOR_OF_THE_LATEST ? *times_.rbegin() : *times_.begin();
}

void KeyWatch::MoveOn(Shard& shard, const WatchResult& result) {
  shard.from = WatchFrom::kVersion;
  shard.position = result.after;
  shard.next_bytes = result.next_bytes;
  times_.erase(times_.find(shard.time_ms));
  shard.time_ms = std::max(shard.time_ms, result.time_ms);
  times_.insert(shard.time_ms);
}

std::optional<WatchItem> KeyWatch::TakeItem() {
  if (!started() || items_.empty()) return std::nullopt;
  WatchItem item = std::move(items_.front());
  items_.pop_front();
  taken_ = item.cursor = std::max(taken_, item.cursor);
  return item;
}

WallMs KeyWatch::cursor() const {
  if (!started() || !items_.empty()) return taken_;
  return std::max(taken_, Earliest());
}

Operation ToOperation(KeyWatch::Poll poll, Duration limit) {
  Operation operation;
  operation.kind = OperationKind::kWatch;
  operation.shard = poll.shard;
  operation.depth = poll.depth;
  operation.watch = std::move(poll.request);
  operation.timeout = std::max<Duration>(limit, 1ms);
  return operation;
}

bool MayAskAgain(Errc code) {
  return code == Errc::kUnavailable || code == Errc::kDeadlineExceeded || code == Errc::kBusy ||
         code == Errc::kOutcomeUnknown;
}

}  // namespace decree
