// All watches of one Router. They share one feed for each shard, whose events the hub passes to
// the watches of their key. An idle watch thus causes no request. A watch whose watcher is slow
// leaves the feeds and later catches up by itself, so it delays no other.
//
// A hub must be owned by a shared_ptr, and closed before its runner's Caller is. A callback may
// call any method, including Close.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "kv/routing/watch/history_reader.h"
#include "kv/routing/watch/prefix_index.h"
#include "kv/routing/watch/shard_feeds.h"
#include "kv/routing/watch/shard_health.h"

namespace decree {

inline constexpr std::size_t kMaxHubWatches = 32'768;

class WatchHub final : private FeedListener, public std::enable_shared_from_this<WatchHub> {
 public:
  WatchHub(OperationRunner& runner, Courier& courier)
      : runner_(runner), feeds_(runner, courier, *this), reader_(runner.caller()) {}

  // A watch is identified by its spec object. The first call starts the watch. It returns an empty
  // page once all later writes are sure to be seen, or fails after `timeout`. Each further call
  // returns the next items, or an empty page with a newer cursor after at most 5 s.
  //
  // A watch may have only one call at a time. It ends when a call fails or is cancelled, after
  // which the spec must not be used again, or when the spec is released. `done` runs exactly once,
  // and never inside this call. The returned id is for Cancel.
  std::uint64_t TakePage(const std::shared_ptr<const WatchSpec>& spec, Duration timeout,
                         OperationCallback done);
  void Cancel(std::uint64_t id, const Error& reason);
  void Close(const Error& reason);

 private:
  using Id = std::uint64_t;
  struct Watcher {
    Id id = 0;
    std::weak_ptr<const WatchSpec> spec;
    std::shared_ptr<KeyWatch> watch;  // null until there is a map
    OperationCallback done;           // of the pending call, if any
    Instant keep_alive_at;            // when that call gets a page even without items
    Timer begin_timeout;
    NodeId node;  // these two are for the first page
    Epoch epoch;
    std::optional<std::uint64_t> values_wanted_since;  // the tick of the first unanswered read
    std::uint64_t sync_by = 0;   // the tick at which kSynced stops waiting for a cursor
    std::optional<Error> error;  // ends it once its items are taken
    bool proxied = false;
    bool begun = false;   // it has got its first page
    bool current = true;  // as in WatchPage
    bool reads_values = false;
    bool woken = false;
  };

  Watcher& Add(const std::shared_ptr<const WatchSpec>& spec, Duration timeout);
  void Begin(Watcher& watcher);
  void StartAt(Watcher& watcher, WatchScope scope, std::optional<WallMs> cursor);
  void Unsubscribe(Watcher& watcher);
  void Fail(Watcher& watcher, const Error& error);
  void End(Watcher& watcher, const Error& error);
  void FollowSplits();

  // Events only change a watch and wake it. Step then acts on it, and is the only caller of `done`.
  void Wake(Watcher& watcher);
  void StepWoken();
  void Step(Watcher& watcher);
  std::optional<OperationResult> NextPage(Watcher& watcher);
  void Request(Watcher& watcher);
  void RequestValues(Watcher& watcher);
  void OnRead(Watcher& watcher, ShardAtDepth shard, const OperationResult& result);
  void OnValues(Watcher& watcher, OperationResult&& result);
  void OnResponseFrom(ShardId shard);
  void Tick();
  void AdvanceFeeds();
  void WakeSyncing(std::optional<ShardId> only);
  void DropUnwatchedFeeds();

  void OnFeedEvents(const FeedUpdate& update) override;
  void OnFeedMoved(const FeedUpdate& update) override;
  void OnFeedError(ShardId shard, const Error& error) override;
  void CheckAccess(Watcher& watcher);

  OperationRunner& runner_;
  ShardRanges ranges_;  // that all watches and feeds use; the table's may be newer
  ItemPool items_;
  ShardFeeds feeds_;
  HistoryReader reader_;
  ShardHealth health_;
  std::map<Id, Watcher> watchers_;
  std::map<std::weak_ptr<const WatchSpec>, Id, std::owner_less<>> ids_;
  PrefixIndex subscribed_;
  // These four may name watchers that have ended.
  std::map<std::optional<ShardId>, std::set<Id>> syncing_;  // by KeyWatch::only_shard
  std::map<ShardId, std::set<Id>> joining_;
  std::deque<Id> woken_;
  std::set<Id> waiting_to_scan_;
  std::size_t scans_ = 0;  // of initial values in all shards
  std::string allowed_prefix_;
  Id last_id_ = 0;
  std::uint64_t tick_ = 0;
  bool ticking_ = false;
  bool stepping_ = false;  // StepWoken is running or scheduled
  Scope scope_;
};

}  // namespace decree
