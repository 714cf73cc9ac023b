#include "kv/routing/key_watch.h"

#include <algorithm>
#include <utility>

#include "kv/api/limits.h"
#include "kv/api/shard_map.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/routing/key_scan.h"

namespace decree {

std::string QueueKeyOf(const std::string& lock, std::uint32_t roots) {
  for (unsigned number = 0;; ++number) {
    std::string queue = lock + "#waiters-" + std::to_string(number);
    if (ShardOf(queue, roots) == ShardOf(lock, roots)) return queue;
  }
}

Result<WatchScope> ToWatchScope(std::string prefix, std::optional<std::string> key, bool initial) {
  if (key && !prefix.empty()) {
    return Error(Errc::kInvalidArgument, "a watch takes a key or a prefix, not both");
  }
  if (const Status checked = key ? CheckKey(*key) : CheckLimits(WatchRequest{prefix}); !checked) {
    return checked.error();
  }
  if (key) return WatchScope{*std::move(key), WatchScope::Kind::kKey, initial};
  return WatchScope{std::move(prefix), WatchScope::Kind::kPrefix, initial};
}

KeyWatch::KeyWatch(WatchScope scope, std::optional<WallMs> cursor, std::uint32_t shards)
    : scope_(std::move(scope)), roots_(shards), taken_(cursor.value_or(UINT64_MAX)) {
  reset_ = scope_.initial && cursor == kExpiredCursor;
  values_due_ = scope_.initial && (!cursor || reset_);
  Shard shard;
  if (cursor && !values_due_) shard.from = WatchFrom::kTime;
  shard.position = cursor.value_or(0);
  const bool one = scope_.kind != WatchScope::Kind::kPrefix || NamesOneShard(scope_.text);
  if (one) only_.push_back(scope_.text);
  if (scope_.kind == WatchScope::Kind::kLock) only_.push_back(QueueKeyOf(scope_.text, shards));
  for (std::uint32_t i = 0; i < (one ? 1 : shards); ++i) {
    shard.id = one ? ShardOf(scope_.text, shards) : ShardId{i};
    shards_.emplace(shard.id.value, shard);
    waiting_.push_back(shard.id);
    times_.insert(shard.time_ms);
  }
  unstarted_ = shards_.size();
}

std::optional<KeyWatch::Poll> KeyWatch::Next() {
  if ((started() && !items_.empty()) || under_way_ == kWatchPollsAtOnce) return std::nullopt;
  if (ReadsInitialValues()) {
    std::optional<KeyRange> page = values_->Next();
    if (!page) return std::nullopt;
    return Poll{kAllShards, {}, 0, std::move(page)};
  }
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
    Poll poll{shard.id, {scope_.text, shard.from, shard.position}, shard.depth};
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
  if (id == kAllShards) return values_->Retry();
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

Status KeyWatch::TakeResult(ShardId id, OperationResult result) {
  if (id != kAllShards) return Take(id, std::move(result.watch));
  AddInitialValues(std::move(result.scan));
  return {};
}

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
  AddEvents(result, before);
  if (!std::exchange(shard.started, true) && --unstarted_ == 0) {
    taken_ = std::min(taken_, Earliest());  // the cursor may have been made up
  }
  reset_ |= result.reset;
  if (!started()) return {};
  if (values_due_) {
    BeginInitialValues();
  } else if (reset_ && scope_.initial) {
    StartOver();
  } else if (std::exchange(reset_, false)) {
    items_.clear();
    items_.push_back({WatchItemKind::kReset, {}, {}, 0, Earliest()});
  }
  return {};
}

// The last event of an answer is the one that brings the shard to the answer's time: whoever
// resumes from one before it gets the later ones again.
void KeyWatch::AddEvents(WatchResult& result, WallMs cursor) {
  const std::size_t held = items_.size();
  result.expiries.resize(result.events.size());
  for (std::size_t i = 0; i < result.events.size(); ++i) {
    KeyEvent& event = result.events[i];
    if (scope_.kind == WatchScope::Kind::kKey && event.key != scope_.text) continue;
    if (values_ && values_->Includes(event.key, event.version)) continue;
    const bool put = event.kind == KeyEventKind::kPut;
    items_.push_back({put ? WatchItemKind::kPut : WatchItemKind::kDelete, std::move(event.key),
                      std::move(event.value), event.version, cursor, result.expiries[i]});
  }
  if (items_.size() > held) items_.back().cursor = Earliest();
}

// Every shard names a new position, or each one that is far behind would cause another scan. The
// answer to a pending poll serves too, because it precedes the scan.
void KeyWatch::StartOver() {
  for (auto& [id, shard] : shards_) {
    shard.from = WatchFrom::kNow;
    shard.started = false;
  }
  unstarted_ = shards_.size();
  values_.reset();
  reset_ = values_due_ = true;
}

void KeyWatch::BeginInitialValues() {
  DECREE_CHECK(under_way_ == 0);
  values_due_ = false;
  items_.clear();  // the scan will include them
  if (std::exchange(reset_, false)) {
    items_.push_back({WatchItemKind::kReset, {}, {}, 0, kExpiredCursor});
  } else if (!DECREE_BUG_RESUMES_BEFORE_SYNCED) {
    taken_ = kExpiredCursor;
  }
  KeyRange range;
  range.prefix = scope_.text;
  if (scope_.kind == WatchScope::Kind::kKey) {
    range.shard = ShardOf(scope_.text, roots_);
    range.limit = 1;  // the key sorts before all that begin with it
  }
  InitialValues::Positions positions;
  for (const auto& [id, shard] : shards_) {
    positions[RangeOf({shard.id, shard.depth}, roots_).first()] = shard.position;
  }
  values_.emplace(std::move(range), std::move(positions));
}

void KeyWatch::AddInitialValues(ScanResult page) {
  if (scope_.kind == WatchScope::Kind::kKey) {
    std::erase_if(page.rows, [this](const ScanRow& row) { return row.key != scope_.text; });
    page.complete = true;
  }
  values_->Take(page);
  if (values_->overflowed()) return StartOver();
  const WallMs cursor = DECREE_BUG_RESUMES_BEFORE_SYNCED ? Earliest() : kExpiredCursor;
  for (ScanRow& row : page.rows) {
    items_.push_back({WatchItemKind::kPut, std::move(row.key), std::move(row.value), row.version,
                      cursor, {row.expires_at_ms}});
  }
  if (page.complete) items_.push_back({WatchItemKind::kSynced, {}, {}, 0, Earliest()});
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
  if (scope_.initial && item.kind == WatchItemKind::kReset) taken_ = kExpiredCursor;
  taken_ = item.cursor = std::max(taken_, item.cursor);
  return item;
}

WallMs KeyWatch::cursor() const {
  if (!started() || !items_.empty() || ReadsInitialValues()) return taken_;
  return std::max(taken_, Earliest());
}

Operation ToOperation(KeyWatch::Poll poll, Duration limit) {
  limit = std::max<Duration>(limit, 1ms);
  if (poll.scan) return ToOperation(*std::move(poll.scan), limit);
  Operation operation;
  operation.kind = OperationKind::kWatch;
  operation.shard = poll.shard;
  operation.depth = poll.depth;
  operation.watch = std::move(poll.request);
  operation.timeout = limit;
  return operation;
}

bool MayAskAgain(Errc code) {
  return code == Errc::kUnavailable || code == Errc::kDeadlineExceeded || code == Errc::kBusy ||
         code == Errc::kOutcomeUnknown;
}

std::string DescribeFailure(ShardId shard, const OperationResult& result) {
  const bool scan = shard == KeyWatch::kAllShards;
  return (scan ? "cannot read the initial values" : "shard " + ToString(shard)) + ": " +
         result.detail;
}

}  // namespace decree
