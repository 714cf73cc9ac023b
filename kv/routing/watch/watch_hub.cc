#include "kv/routing/watch/watch_hub.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree {
namespace {

constexpr Duration kKeepAliveAfter = 4900ms - kWatchTick;
// One event may wake thousands of watchers. The thread's other work runs between these steps.
constexpr std::size_t kStepsPerTurn = 64;
constexpr std::size_t kInitialScansAtOnce = 32;
constexpr std::uint64_t kMaxSyncTicks = 4;

bool IsTemporary(Errc code) {
  return code == Errc::kUnavailable || code == Errc::kDeadlineExceeded || code == Errc::kBusy ||
         code == Errc::kOutcomeUnknown || code == Errc::kStaleMap;
}

Error InShard(ShardId shard, const Error& error) {
  return {error.code(), "shard " + ToString(shard) + ": " + error.detail()};
}

}  // namespace

// ---- the start and end of a watch ----

std::uint64_t WatchHub::TakePage(const std::shared_ptr<const WatchSpec>& spec, Duration timeout,
                                 OperationCallback done) {
  DECREE_CHECK(spec && done);
  const auto known = ids_.find(spec);
  Watcher& watcher = known == ids_.end() ? Add(spec, timeout) : watchers_.at(known->second);
  DECREE_CHECK(!watcher.done);
  watcher.done = std::move(done);
  watcher.keep_alive_at = runner_.executor().Now() + kKeepAliveAfter;
  if (watcher.error || (watcher.watch && watcher.watch->has_items())) Wake(watcher);
  return watcher.id;
}

WatchHub::Watcher& WatchHub::Add(const std::shared_ptr<const WatchSpec>& spec, Duration timeout) {
  Executor& executor = runner_.executor();
  Watcher& watcher = watchers_[++last_id_];
  watcher.id = ids_[spec] = last_id_;
  watcher.spec = spec;
  watcher.proxied = spec->proxied;
  const Instant deadline = DeadlineAfter(executor.Now(), timeout);
  watcher.begin_timeout.Set(executor, deadline, [this, &watcher] {
    if (!watcher.watch) return Fail(watcher, runner_.table().MapError());
    if (watcher.watch->started() && !watcher.watch->must_restart()) return;  // its page is due
    const ShardId shard = watcher.watch->started() ? ShardId{} : watcher.watch->first_unstarted();
    Fail(watcher, InShard(shard, health_.ErrorOf(shard)));
  });
  if (!std::exchange(ticking_, true)) {
    executor.RunAt(executor.Now() + kWatchTick, scope_.Guard([this] { Tick(); }));
  }
  const auto begin = [this, id = watcher.id](const Status& has_map) {
    const auto found = watchers_.find(id);
    if (found == watchers_.end()) return;
    has_map ? Begin(found->second) : Fail(found->second, has_map.error());
  };
  runner_.table().map() ? begin({}) : runner_.table().AwaitFirstMap(deadline, scope_.Guard(begin));
  return watcher;
}

void WatchHub::Begin(Watcher& watcher) {
  const auto spec = watcher.spec.lock();
  if (!spec) return Fail(watcher, Errc::kCancelled);
  if (watchers_.size() > kMaxHubWatches) {
    return Fail(watcher, {Errc::kBusy, watcher.proxied ? "too many watches on this node; retry "
                                                         "later or use another node"
                                                       : "too many watches in progress"});
  }
  FollowSplits();
  std::optional<WallMs> cursor = spec->cursor;
  if (cursor) cursor = TimeOfCursor(*cursor, runner_.table().map()->cluster);
  StartAt(watcher, spec->scope, cursor);
}

// The reads of a former KeyWatch are ignored once that is gone.
void WatchHub::StartAt(Watcher& watcher, WatchScope scope, std::optional<WallMs> cursor) {
  Unsubscribe(watcher);
  watcher.watch =
      std::make_shared<KeyWatch>(std::move(scope), cursor, ranges_, feeds_.positions(), items_);
  watcher.reads_values = false;
  watcher.values_wanted_since.reset();
  Wake(watcher);
}

void WatchHub::Unsubscribe(Watcher& watcher) {
  if (!watcher.watch || !watcher.watch->subscribed()) return;
  watcher.watch->Unsubscribe();
  subscribed_.Remove(watcher.watch->scope().text, watcher.id);
  feeds_.Unsubscribe(watcher.watch->prefix());
}

void WatchHub::Fail(Watcher& watcher, const Error& error) {
  if (!watcher.error) watcher.error = error;
  Wake(watcher);
}

void WatchHub::End(Watcher& watcher, const Error& error) {
  OperationResult result = FailedOperation(error);
  const OperationCallback done = std::move(watcher.done);
  Unsubscribe(watcher);
  ids_.erase(watcher.spec);
  watchers_.erase(watchers_.find(watcher.id));
  if (done) done(std::move(result));
}

void WatchHub::Cancel(std::uint64_t id, const Error& reason) {
  const auto found = watchers_.find(id);
  if (found != watchers_.end() && found->second.done) End(found->second, reason);
}

void WatchHub::Close(const Error& reason) {
  scope_.Cancel();
  reader_.Close();
  woken_.clear();
  while (!watchers_.empty()) End(watchers_.begin()->second, reason);
  DropUnwatchedFeeds();
}

void WatchHub::FollowSplits() {
  const std::shared_ptr<const ShardRanges> newer = runner_.table().ranges();
  if (!newer || *newer == ranges_) return;
  // Unsafe recovery can undo a split. Versions mean nothing then, so watches resume by their time.
  const auto is_kept = [&](ShardAtDepth shard) { return newer->Contains(shard.id); };
  const bool undone = !std::ranges::all_of(ranges_.All(), is_kept);
  std::map<Id, WallMs> cursors;
  if (undone) {
    for (auto& [id, watcher] : watchers_) {
      Unsubscribe(watcher);
      if (watcher.watch) cursors[id] = watcher.watch->cursor();
    }
    DropUnwatchedFeeds();
    health_ = {};
  }
  ranges_ = *newer;
  feeds_.FollowSplits(ranges_);
  for (const ShardAtDepth shard : ranges_.All()) {
    if (feeds_.Contains(shard.id)) health_.Expect(shard.id, tick_);
  }
  for (auto& [id, watcher] : watchers_) {
    if (!watcher.watch) continue;
    if (undone) {
      const WallMs cursor = cursors.at(id);
      StartAt(watcher, watcher.watch->scope(), cursor == UINT64_MAX ? kExpiredCursor : cursor);
    }
    watcher.watch->FollowSplits();
    Wake(watcher);
  }
}

// ---- acting on watches ----

void WatchHub::Wake(Watcher& watcher) {
  if (!std::exchange(watcher.woken, true)) woken_.push_back(watcher.id);
  if (std::exchange(stepping_, true)) return;
  runner_.executor().Post(scope_.Guard([this] { StepWoken(); }));
}

// If a callback destroys the runner, Close has emptied the queue.
void WatchHub::StepWoken() {
  const auto self = shared_from_this();
  for (std::size_t steps = 0; steps < kStepsPerTurn && !woken_.empty(); ++steps) {
    const auto found = watchers_.find(woken_.front());
    woken_.pop_front();
    if (found != watchers_.end()) Step(found->second);
  }
  stepping_ = !woken_.empty();
  if (!stepping_) return;
  runner_.executor().RunAt(runner_.executor().Now(), scope_.Guard([this] { StepWoken(); }));
}

void WatchHub::Step(Watcher& watcher) {
  watcher.woken = false;
  if (watcher.spec.expired()) return End(watcher, {Errc::kCancelled, "the watch ended"});
  if (watcher.watch && watcher.watch->must_restart()) {
    StartAt(watcher, watcher.watch->scope(), kExpiredCursor);
  }
  if (watcher.error) {
    Unsubscribe(watcher);
    const bool has_items = watcher.begun && watcher.watch->has_items();
    if (watcher.done && !has_items) return End(watcher, *watcher.error);
  }
  if (!watcher.watch) return;
  watcher.watch->TrySync(tick_ >= watcher.sync_by);
  std::optional<OperationResult> page = watcher.done ? NextPage(watcher) : std::nullopt;
  if (!watcher.error) Request(watcher);
  if (page) std::exchange(watcher.done, nullptr)(*std::move(page));
}

std::optional<OperationResult> WatchHub::NextPage(Watcher& watcher) {
  KeyWatch& watch = *watcher.watch;
  const bool due = watcher.begun
                       ? watch.has_items() || runner_.executor().Now() >= watcher.keep_alive_at
                       : watch.started();
  if (!due) return std::nullopt;
  OperationResult result{.epoch = watcher.epoch, .node = watcher.node};
  WatchPage& page = result.watch;
  page = watcher.begun && watch.started() ? watch.TakePage() : WatchPage{{}, watch.cursor()};
  if (!std::exchange(watcher.begun, true)) {
    watcher.begin_timeout.Cancel();
    const std::vector<ShardAtDepth> shards = watch.Shards();
    result.shard = shards.front().id;
    result.last_shard = shards.back().id;
  }
  const ClusterId cluster = runner_.table().map()->cluster;
  page.current = watcher.current;
  page.cursor = TaggedCursor(page.cursor, cluster);
  for (WatchEntry& entry : page.entries) entry.cursor = TaggedCursor(entry.cursor, cluster);
  return result;
}

void WatchHub::Request(Watcher& watcher) {
  KeyWatch& watch = *watcher.watch;
  if (!watch.WantsFeeds()) {
    Unsubscribe(watcher);
  } else if (!watch.subscribed()) {
    const std::vector<ShardAtDepth> shards = watch.Shards();
    watch.Subscribe(feeds_.Subscribe(watch.prefix(), shards));
    subscribed_.Add(watch.scope().text, watcher.id);
    for (const ShardAtDepth shard : shards) health_.Expect(shard.id, tick_);
  }
  for (const ShardId shard : watch.TakeJoining()) joining_[shard].insert(watcher.id);
  while (std::optional<KeyWatch::Read> read = watch.NextRead()) {
    const ShardAtDepth shard = read->shard;
    health_.Expect(shard.id, tick_);
    reader_.Read(*std::move(read), watcher.watch,
                 [this, &watcher, shard](const auto& result) { OnRead(watcher, shard, result); });
  }
  if (!watcher.reads_values) RequestValues(watcher);
  if (!watch.awaits_sync()) return;
  syncing_[watch.only_shard()].insert(watcher.id);
  if (const WallMs time = watch.WantedTime()) feeds_.Advance(watch.only_shard(), time);
}

void WatchHub::WakeSyncing(std::optional<ShardId> only) {
  const auto ids = syncing_.extract(only);
  if (!ids) return;
  for (const Id id : ids.mapped()) {
    if (const auto found = watchers_.find(id); found != watchers_.end()) Wake(found->second);
  }
}

void WatchHub::OnRead(Watcher& watcher, ShardAtDepth shard, const OperationResult& result) {
  if (ranges_.DepthOf(shard.id) != shard.depth) return;  // the watch has followed a split
  Wake(watcher);
  if (result.code == Errc::kOk) {
    OnResponseFrom(shard.id);
    watcher.node = result.node;
    watcher.epoch = std::max(watcher.epoch, result.epoch);
    const Status taken = watcher.watch->OnRead(shard.id, result.poll);
    if (!taken) Fail(watcher, taken.error());
    return;
  }
  watcher.watch->OnReadFailed(shard.id);
  if (result.code == Errc::kStaleMap) return FollowSplits();
  const Error error(result.code, result.detail);
  IsTemporary(result.code) ? health_.OnError(shard.id, error)
                           : Fail(watcher, InShard(shard.id, error));
}

// Scans of all shards take turns, because thousands of watchers may start at once.
void WatchHub::RequestValues(Watcher& watcher) {
  std::optional<Operation> read = watcher.watch->NextValues();
  if (!read) return;
  const bool limited = !watcher.watch->only_shard();
  if (limited && scans_ >= kInitialScansAtOnce) {
    waiting_to_scan_.insert(watcher.id);
    return;
  }
  scans_ += limited ? 1 : 0;
  watcher.reads_values = true;
  if (!watcher.values_wanted_since) watcher.values_wanted_since = tick_;
  read->timeout = kWatchReadTimeout;
  auto done = [this, &watcher, limited,
               watch = std::weak_ptr(watcher.watch)](OperationResult&& result) {
    scans_ -= limited ? 1 : 0;
    while (scans_ < kInitialScansAtOnce && !waiting_to_scan_.empty()) {
      const auto next = watchers_.find(waiting_to_scan_.extract(waiting_to_scan_.begin()).value());
      if (next != watchers_.end() && !next->second.woken) Request(next->second);
    }
    if (!watch.expired()) OnValues(watcher, std::move(result));
  };
  runner_.Start(*std::move(read), scope_.Guard(std::move(done)));
}

// After a temporary failure, the next tick tries again.
void WatchHub::OnValues(Watcher& watcher, OperationResult&& result) {
  watcher.reads_values = false;
  if (result.code == Errc::kOk || result.code == Errc::kNotFound) {
    watcher.values_wanted_since.reset();
    watcher.sync_by = tick_ + kMaxSyncTicks;
    watcher.watch->OnValues(std::move(result));
    Wake(watcher);
  } else if (!IsTemporary(result.code)) {
    Fail(watcher, {result.code, "cannot read the initial values: " + result.detail});
  }
}

// ---- the feeds ----

void WatchHub::OnFeedEvents(const FeedUpdate& update) {
  const WatchResult& result = update.changes.result;
  // The shard may still have the events of a quiet prefix, so each watch asks for itself.
  if (result.reset && !DECREE_BUG(FEED_RESET_IGNORED)) {
    SOMETIMES(feed_was_reset);
    for (auto& [id, watcher] : watchers_) {
      if (!watcher.watch || !watcher.watch->subscribed()) continue;
      watcher.watch->Detach(update.shard);
      Wake(watcher);
    }
  }
  for (std::size_t i = 0; i < result.events.size(); ++i) {
    const WatchItemPtr item = items_.MakeEvent(result, i);
    subscribed_.VisitMatches(item->key, [&](Id id) {
      Watcher& watcher = watchers_.at(id);
      watcher.watch->OnFeedEvent(update.shard, update.generation, item);
      Wake(watcher);
    });
  }
}

void WatchHub::OnFeedMoved(const FeedUpdate& update) {
  const bool from_subscription = update.generation != 0;
  if (from_subscription) OnResponseFrom(update.shard);
  if (from_subscription && allowed_prefix_ != update.allowed_prefix) {
    allowed_prefix_ = update.allowed_prefix;
    for (auto& [id, watcher] : watchers_) CheckAccess(watcher);
  }
  WakeSyncing(update.shard);
  WakeSyncing(std::nullopt);
  std::erase_if(joining_[update.shard], [&](Id id) {
    const auto found = watchers_.find(id);
    if (found == watchers_.end()) return true;
    Watcher& watcher = found->second;
    if (from_subscription) CheckAccess(watcher);
    if (watcher.watch->OnFeedMoved(update.shard, update.generation, update.changes)) return false;
    watcher.node = update.node;
    watcher.epoch = std::max(watcher.epoch, update.epoch);
    Wake(watcher);
    return true;
  });
}

// The node sends nothing outside the token's prefix. A watch that can get nothing should know why.
void WatchHub::CheckAccess(Watcher& watcher) {
  if (!watcher.watch) return;
  const std::string& text = watcher.watch->scope().text;
  if (text.starts_with(allowed_prefix_) || allowed_prefix_.starts_with(text)) return;
  Fail(watcher,
       {Errc::kUnauthorized, "only keys that begin with '" + allowed_prefix_ + "' are allowed"});
}

void WatchHub::OnFeedError(ShardId shard, const Error& error) {
  if (error == Errc::kStaleMap) return FollowSplits();
  if (IsTemporary(error.code())) return health_.OnError(shard, error);
  for (auto& [id, watcher] : watchers_) {
    if (!watcher.watch || watcher.watch->only_shard().value_or(shard) != shard) continue;
    Fail(watcher, InShard(shard, error));
  }
}

void WatchHub::OnResponseFrom(ShardId shard) {
  health_.Forget(shard);
  if (feeds_.Contains(shard)) health_.Expect(shard, tick_);
}

// ---- time ----

void WatchHub::Tick() {
  if (++tick_ % kFeedHeartbeatTicks == 0) DropUnwatchedFeeds();
  feeds_.Tick();
  if (!DECREE_BUG(IDLE_SHARD_HOLDS_CURSOR)) AdvanceFeeds();
  while (!syncing_.empty()) WakeSyncing(syncing_.begin()->first);
  const Instant now = runner_.executor().Now();
  const std::uint64_t judged_tick = tick_ - std::min(tick_, feeds_.extra_ticks());
  const bool most_are_silent = health_.MostAreSilent(judged_tick);
  const std::uint64_t contact_tick =
      tick_ - std::min<std::uint64_t>(tick_, kWatchContactTimeout / kWatchTick - 1);
  const bool any_is_lost = health_.IsAwaitedSince(std::nullopt, contact_tick);
  for (auto& [id, watcher] : watchers_) {
    const std::optional<ShardId> only = watcher.begun ? watcher.watch->only_shard() : std::nullopt;
    const bool lost =
        watcher.begun && (only ? health_.IsAwaitedSince(only, contact_tick) : any_is_lost);
    if (std::exchange(watcher.current, !lost) == lost) watcher.keep_alive_at = now;
    const bool keep_alive_due = watcher.done && now >= watcher.keep_alive_at;
    if (keep_alive_due || watcher.spec.expired() || watcher.values_wanted_since) Wake(watcher);
    if (!watcher.proxied || !watcher.begun) continue;
    if ((only ? health_.IsSilent(*only, judged_tick) : most_are_silent) ||
        tick_ - watcher.values_wanted_since.value_or(tick_) > ShardHealth::kSilentTicks) {
      Fail(watcher, {Errc::kUnavailable, "this node has lost contact with the watched shards"});
    }
  }
  ticking_ = !watchers_.empty() || !feeds_.empty();
  if (ticking_) runner_.executor().RunAt(now + kWatchTick, scope_.Guard([this] { Tick(); }));
  if (!ticking_) health_ = {};
}

// An idle shard would otherwise hold back the cursors, and a resume would repeat the events of the
// others. Without new events this sends nothing.
void WatchHub::AdvanceFeeds() {
  std::map<std::optional<ShardId>, WallMs> wanted;
  for (const auto& [id, watcher] : watchers_) {
    const WallMs time = watcher.watch ? watcher.watch->WantedTime() : 0;
    if (time == 0) continue;
    WallMs& latest = wanted[watcher.watch->only_shard()];
    latest = std::max(latest, time);
  }
  const WallMs of_all = wanted.contains(std::nullopt) ? wanted.at(std::nullopt) : 0;
  for (const auto& [only, time] : wanted) {
    if (!only || time > of_all) feeds_.Advance(only, time);
  }
}

void WatchHub::DropUnwatchedFeeds() {
  std::set<std::optional<ShardId>> watched;  // none stands for all
  for (const auto& [id, watcher] : watchers_) {
    if (watcher.watch && watcher.watch->subscribed()) watched.insert(watcher.watch->only_shard());
    if (watched.contains(std::nullopt)) break;
  }
  for (auto& [shard, ids] : joining_) {
    std::erase_if(ids, [this](Id id) { return !watchers_.contains(id); });
  }
  feeds_.Retain([&](ShardId shard) {
    if (watched.contains(std::nullopt) || watched.contains(shard)) return true;
    health_.Forget(shard);
    return false;
  });
}

}  // namespace decree
