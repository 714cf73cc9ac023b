#include "kv/routing/watch/key_watch.h"

#include <algorithm>
#include <utility>

#include "kv/api/limits.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "kv/routing/key_scan.h"

namespace decree {
namespace {

constexpr std::size_t kWatchPageBytes = std::size_t{64} << 10;
constexpr std::size_t kReadsAtOnceOverBudget = 4;

std::optional<std::uint64_t> HashOfScope(const WatchScope& scope) {
  if (scope.kind == WatchScope::Kind::kPrefix && !NamesOneShard(scope.text)) return std::nullopt;
  return HashOfKey(scope.text);
}

// A read makes the shard keep a history for its prefix. The waiters of a lock, whose keys differ
// only after their tag, should together take only one of those few places.
std::string PrefixToRead(const WatchScope& scope) {
  const std::size_t tag_end = scope.text.rfind('}');
  return scope.kind == WatchScope::Kind::kLock ? scope.text.substr(0, tag_end) : scope.text;
}

}  // namespace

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

KeyWatch::KeyWatch(WatchScope scope, std::optional<WallMs> cursor, const ShardRanges& ranges,
                   const FeedPositions& feeds, ItemPool& items)
    : scope_(std::move(scope)),
      hash_(HashOfScope(scope_)),
      ranges_(ranges),
      feeds_(feeds),
      items_(items),
      reset_due_(cursor == kExpiredCursor),
      values_due_(scope_.initial && (!cursor || reset_due_)),
      taken_(cursor.value_or(UINT64_MAX)) {
  const WatchFrom from = cursor && !reset_due_ ? WatchFrom::kTime : WatchFrom::kNow;
  for (const ShardAtDepth shard : Shards()) {
    SetPosition(shard.id, {shard.depth, from, cursor.value_or(0)});
    unstarted_.insert(shard.id);
  }
}

SubscribedPrefix KeyWatch::prefix() const {
  return {scope_.text.substr(0, kMaxSubscribedPrefixBytes), hash_,
          scope_.kind != WatchScope::Kind::kLock};
}

std::optional<ShardId> KeyWatch::only_shard() const {
  return hash_ ? std::optional(ranges_.OwnerOf(*hash_)) : std::nullopt;
}

std::vector<ShardAtDepth> KeyWatch::Shards() const {
  const std::optional<ShardId> only = only_shard();
  return only ? std::vector{ShardAtDepth{*only, ranges_.DepthOf(*only)}} : ranges_.All();
}

// ---- positions ----

void KeyWatch::SetPosition(ShardId shard, Position position) {
  DECREE_CHECK(position.depth == ranges_.DepthOf(shard));
  ErasePosition(shard);
  position.state = State::kMoved;
  positions_.emplace(shard, position);
  times_.insert(position.time_ms);
  moved_.insert(shard);
}

void KeyWatch::ErasePosition(ShardId shard) {
  const auto erased = positions_.extract(shard);
  if (!erased) return;
  const Position& position = erased.mapped();
  times_.erase(times_.find(position.time_ms));
  moved_.erase(shard);
  behind_.erase(shard);
  if (position.state != State::kReading) return;
  --reads_;
  if (position.next_bytes > kWatchPollBytes) reads_large_event_ = false;
}

// Both halves have the history of their parent, so both continue from its position.
void KeyWatch::FollowSplits() {
  for (auto [shard, position] : std::map(positions_)) {
    if (ranges_.DepthOf(shard) == position.depth) continue;
    ErasePosition(shard);
    const bool unstarted = unstarted_.erase(shard) != 0;
    for (const ShardAtDepth part : ranges_.Within({shard, position.depth})) {
      if (only_shard().value_or(part.id) != part.id) continue;
      SetPosition(part.id, {part.depth, position.from, position.value, position.time_ms});
      if (unstarted) unstarted_.insert(part.id);
    }
  }
}

bool KeyWatch::IsAttachedTo(ShardId shard) const {
  return !positions_.contains(shard) && only_shard().value_or(shard) == shard;
}

WallMs KeyWatch::Earliest() const {
  const WallMs own = times_.empty() ? UINT64_MAX : *times_.begin();
  const std::optional<ShardId> only = only_shard();
  if (positions_.size() == (only ? 1 : ranges_.roots() + ranges_.splits())) return own;
  DECREE_CHECK(subscribed());
  return only ? feeds_.At(*only).time_ms : std::min(own, feeds_.earliest());
}

WallMs KeyWatch::ResumeTime() const {
  const WallMs earliest = Earliest();
  return !values_ || values_->AllowsCursor(earliest) ? earliest : kExpiredCursor;
}

// The waiter of a lock never resumes.
WallMs KeyWatch::WantedTime() const {
  if (latest_ms_ == 0 || !started() || scope_.kind == WatchScope::Kind::kLock) return 0;
  const WallMs latest = awaits_sync() ? values_->latest_ms() : latest_ms_;
  return Earliest() > latest ? 0 : latest + 1;
}

ShardId KeyWatch::first_unstarted() const {
  DECREE_CHECK(!started());
  return *unstarted_.begin();
}

void KeyWatch::MarkStarted(ShardId shard) {
  unstarted_.erase(shard);
  if (!started()) return;
  if (taken_ == UINT64_MAX) taken_ = Earliest();
  if (values_due_) return BeginValues();
  if (!std::exchange(reset_due_, false)) return;
  // Every shard names a new position then, or each that is far behind would cause another scan.
  must_restart_ |= scope_.initial;
  ClearQueue();
  Enqueue(items_.Make({WatchItemKind::kReset}), Earliest());
}

// ---- the shared feeds ----

void KeyWatch::Subscribe(Generation generation) {
  DECREE_CHECK(!subscribed() && generation != 0);
  generation_ = generation;
  moved_.merge(behind_);
}

void KeyWatch::Unsubscribe() {
  DECREE_CHECK(subscribed());
  generation_ = 0;
  for (const ShardAtDepth shard : Shards()) Detach(shard.id);
}

void KeyWatch::Detach(ShardId shard) {
  if (IsAttachedTo(shard)) {
    const FeedPosition& feed = feeds_.At(shard);
    return SetPosition(shard,
                       {ranges_.DepthOf(shard), WatchFrom::kVersion, feed.after, feed.time_ms});
  }
  const auto own = positions_.find(shard);
  if (own == positions_.end() || own->second.state != State::kJoining) return;
  // One that only waits for the current position misses nothing when the feed skips events.
  if (!subscribed() || own->second.from != WatchFrom::kNow) SetPosition(shard, own->second);
}

std::vector<ShardId> KeyWatch::TakeJoining() {
  std::vector<ShardId> joining;
  for (const ShardId shard : std::exchange(moved_, {})) {
    Position& own = positions_.at(shard);
    const FeedPosition* feed = feeds_.Find(shard);
    const bool caught_up =
        feed == nullptr || own.value >= feed->after || DECREE_BUG(WATCH_JOINS_FROM_BEHIND);
    const bool joins = subscribed() && (own.from == WatchFrom::kNow ||
                                        (own.from == WatchFrom::kVersion && caught_up));
    own.state = joins ? State::kJoining : State::kBehind;
    if (joins) joining.push_back(shard);
    if (!joins) behind_.insert(shard);
  }
  return joining;
}

// An earlier generation may lack this watch's prefix, and so some of its events.
void KeyWatch::OnFeedEvent(ShardId shard, Generation generation, const WatchItemPtr& item) {
  DECREE_CHECK(subscribed());
  if (const auto found = positions_.find(shard); found != positions_.end()) {
    const Position& own = found->second;
    if (own.state != State::kJoining || own.from != WatchFrom::kVersion) return;
    if (generation < generation_ || item->version <= own.value) return;
  }
  AddEvent(item);
}

bool KeyWatch::OnFeedMoved(ShardId shard, Generation generation, const ShardChanges& changes) {
  const auto found = positions_.find(shard);
  if (found == positions_.end() || found->second.state != State::kJoining) return false;
  Position own = found->second;
  const FeedPosition& feed = feeds_.At(shard);
  const bool included = generation >= generation_ || DECREE_BUG(OLD_POLL_MOVES_A_NEW_WATCH);
  if (own.from == WatchFrom::kNow) {
    if (!included) return true;
    latest_ms_ = std::max(latest_ms_, changes.result.times->latest_ms);
    own = {own.depth, WatchFrom::kVersion, std::max(changes.last_version, feed.after),
           feed.time_ms};
  } else if (included && !changes.result.reset) {
    own.value = std::max(own.value, feed.after);
  }
  if (own.value > feed.after && own.state == State::kJoining) return true;
  if (own.value < feed.after) SOMETIMES(watch_overtaken_by_its_feed);
  // The feed's next poll is sent after this call, so it includes this watch's prefix.
  own.value == feed.after ? ErasePosition(shard) : SetPosition(shard, own);
  MarkStarted(shard);
  return false;
}

// ---- its own reads ----

std::optional<KeyWatch::Read> KeyWatch::NextRead() {
  DECREE_CHECK(moved_.empty());
  const bool frugal = items_.over_budget();
  if (reads_ >= (frugal ? kReadsAtOnceOverBudget : kWatchPollsAtOnce)) return std::nullopt;
  if (started() && (!WantsFeeds() || queued_bytes_ >= kWatchPollBytes)) return std::nullopt;
  const std::set<ShardId>& candidates = started() ? behind_ : unstarted_;
  auto next = candidates.upper_bound(last_read_);
  for (std::size_t left = behind_.empty() ? 0 : candidates.size(); left > 0; --left, ++next) {
    if (next == candidates.end()) next = candidates.begin();
    Position& own = positions_.at(*next);
    const bool large = own.next_bytes > kWatchPollBytes;
    if (own.state != State::kBehind || (large && reads_large_event_)) continue;
    last_read_ = *next;
    behind_.erase(last_read_);
    own.state = State::kReading;
    ++reads_;
    reads_large_event_ |= large;
    Read read{{last_read_, own.depth}, {PrefixToRead(scope_), own.from, own.value}};
    // Nothing can be taken before the start, so until then it asks only for positions.
    const bool grows = !frugal;  // or it could not catch up over a slow link
    const std::uint64_t share = grows ? kWatchReadBytes / (reads_ + behind_.size()) : 0;
    if (started()) read.request.max_bytes = std::max({kWatchPollBytes, share, own.next_bytes});
    return read;
  }
  return std::nullopt;
}

Status KeyWatch::OnRead(ShardId shard, const WatchResult& result) {
  const Position own = positions_.at(shard);
  DECREE_CHECK(own.state == State::kReading);
  if (own.from == WatchFrom::kVersion && !result.reset && result.after < own.value) {
    return Error(Errc::kCorruption,
                 "shard " + ToString(shard) + " returned a watch position that moved backwards");
  }
  if (own.from == WatchFrom::kNow || result.reset) {
    latest_ms_ = std::max(latest_ms_, result.times->latest_ms);
  }
  // The cursor may have been made up.
  if (own.from == WatchFrom::kTime) taken_ = std::min(taken_, result.time_ms);
  Position next{own.depth, WatchFrom::kVersion, result.after, std::max(own.time_ms, result.time_ms),
                result.next_bytes};
  for (std::size_t i = 0, bytes = 0; i < result.events.size(); ++i) {
    // Thousands of watches may get the same large response, which would then fill the memory.
    if (bytes >= kWatchPollBytes && items_.over_budget()) {
      next = {own.depth, WatchFrom::kVersion, result.events[i - 1].version, own.time_ms};
      break;
    }
    bytes += EventBytes(result.events[i].key.size(), result.events[i].value.size());
    AddEvent(items_.MakeEvent(result, i));
  }
  SetPosition(shard, next);
  reset_due_ |= result.reset;
  // The older events of the other shards would follow the reset, and be of no use.
  must_restart_ |= result.reset && !started();
  MarkStarted(shard);
  return {};
}

void KeyWatch::OnReadFailed(ShardId shard) {
  DECREE_CHECK(positions_.at(shard).state == State::kReading);
  SetPosition(shard, positions_.at(shard));
}

// ---- initial values ----

void KeyWatch::BeginValues() {
  DECREE_CHECK(reads_ == 0);
  values_due_ = false;
  ClearQueue();  // the values will include these events
  if (std::exchange(reset_due_, false)) {
    Enqueue(items_.Make({WatchItemKind::kReset}), kExpiredCursor);
  } else if (!DECREE_BUG(RESUMES_BEFORE_SYNCED)) {
    taken_ = kExpiredCursor;
  }
  InitialValues::Positions positions;
  for (const ShardAtDepth shard : Shards()) {
    Detach(shard.id);
    positions[ranges_.RangeOf(shard.id).first()] = positions_.at(shard.id).value;
  }
  const WallMs latest_ms = scope_.kind == WatchScope::Kind::kLock ? 0 : latest_ms_;
  values_ = std::make_unique<InitialValues>(scope_, std::move(positions), latest_ms);
}

std::optional<Operation> KeyWatch::NextValues() const {
  if (!ReadsValues() || !queue_.empty()) return std::nullopt;
  return values_->Next(items_.over_budget() ? kWatchPollBytes : 2 * kWatchPageBytes);
}

void KeyWatch::OnValues(OperationResult&& result) {
  DECREE_CHECK(ReadsValues() && !subscribed());
  for (ScanRow& row : values_->Take(std::move(result))) EnqueueValue(std::move(row));
  must_restart_ = values_->overflowed();
  TrySync(false);
}

void KeyWatch::EnqueueValue(ScanRow&& row) {
  WatchItem put{WatchItemKind::kPut, std::move(row.key), std::move(row.value), row.version};
  put.expiry.expires_at_ms = row.expires_at_ms;
  Enqueue(items_.Make(std::move(put)),
          DECREE_BUG(RESUMES_BEFORE_SYNCED) ? Earliest() : kExpiredCursor);
}

void KeyWatch::TrySync(bool at_once) {
  if (!awaits_sync() || !(at_once || values_->full() || values_->AllowsCursor(Earliest()))) return;
  InitialValues::Rest rest = values_->Release(Earliest());
  for (auto& [key, row] : rest.values) EnqueueValue(std::move(row));
  Enqueue(items_.Make({WatchItemKind::kSynced}), rest.cursor);
  for (WatchItemPtr& event : rest.events) Enqueue(std::move(event), rest.cursor);
}

// ---- the queue ----

// The position moves only after all events of a response, so a resume from one gets the later ones.
void KeyWatch::AddEvent(const WatchItemPtr& item) {
  if (scope_.kind != WatchScope::Kind::kPrefix && item->key != scope_.text) return;
  latest_ms_ = std::max(latest_ms_, item->time_ms);
  if (values_ && values_->Includes(*item)) return;
  awaits_sync() ? values_->Hold(item) : Enqueue(item, ResumeTime());
}

void KeyWatch::Enqueue(WatchItemPtr item, WallMs cursor) {
  queued_bytes_ += SizeOf(*item);
  queue_.push_back({std::move(item), cursor});
  items_.OnQueued();
  paused_ |= queued_bytes_ > (items_.over_budget() ? kWatchPageBytes : kMaxWatchQueueBytes);
}

void KeyWatch::ClearQueue() {
  items_.OnDequeued(queue_.size());
  queue_.clear();
  queued_bytes_ = 0;
  paused_ = false;
}

WatchPage KeyWatch::TakePage() {
  DECREE_CHECK(started() && !must_restart_);
  WatchPage page;
  for (std::size_t bytes = 0; !queue_.empty() && bytes < kWatchPageBytes; queue_.pop_front()) {
    WatchEntry& entry = page.entries.emplace_back(std::move(queue_.front()));
    taken_ = entry.cursor = std::max(taken_, entry.cursor);
    bytes += SizeOf(*entry.item);
    queued_bytes_ -= SizeOf(*entry.item);
  }
  items_.OnDequeued(page.entries.size());
  if (queue_.empty()) paused_ = false;
  taken_ = page.cursor = cursor();
  if (!page.entries.empty()) page.entries.back().cursor = page.cursor;
  return page;
}

WallMs KeyWatch::cursor() const {
  if (!started() || !queue_.empty() || ReadsValues() || awaits_sync()) return taken_;
  return std::max(taken_, ResumeTime());
}

}  // namespace decree
