// What a client knows about where shards are: the shard map, the splits that shards have reported
// since, and each shard's last known leader. All of it is a hint. A node that is asked in vain says
// so, and the asker corrects the table.
//
// All calls and callbacks run on one executor. The owner must call Close before it destroys the
// table.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <unordered_map>
#include <vector>

#include "kv/api/shard_map.h"
#include "kv/base/scope.h"
#include "kv/routing/map_fetcher.h"

namespace decree {

struct LeaderHint {
  NodeId node;                      // 0: unknown
  std::optional<Instant> read_at;   // when a leader last served a read
  std::optional<Instant> wrote_at;  // and a write, which may be stuck while reads are not
};

class RoutingTable {
 public:
  RoutingTable(Executor& executor, Courier& courier, const CallerOptions& options);
  RoutingTable(const RoutingTable&) = delete;
  RoutingTable& operator=(const RoutingTable&) = delete;
  void Close() { fetcher_->Close(); }

  // Both are null until the first map has arrived. The ranges are replaced only if they change.
  const std::shared_ptr<const ShardMap>& map() const { return map_; }
  const std::shared_ptr<const ShardRanges>& ranges() const { return ranges_; }
  MapFetcher& fetcher() { return *fetcher_; }
  // Whether all nodes are known to understand the requests of that level.
  bool HasReached(FormatLevel level) const {
    return courier_.format_level() >= level || fetcher_->format_level() >= level;
  }

  // Ignores an older map, and one of another cluster.
  void OfferMap(std::shared_ptr<const ShardMap> map);
  // Records that the shard has reached that depth, by that epoch at the latest.
  void LearnSplit(ShardAtDepth shard, Epoch epoch);
  // May be called only while there is no map. `done` runs once, by the deadline, and never inside
  // this call.
  void AwaitFirstMap(Instant deadline, std::function<void(const Status&)> done);
  // The error for an operation that has waited for a map in vain.
  Error MapError() const;

  // Returns null if there is no such shard.
  const ShardEntry* EntryOf(ShardId shard) const;
  // The nodes of the shard's voters. Learners follow if they are wanted or there is no voter.
  std::vector<NodeId> NodesOf(ShardId shard, bool with_learners) const;
  // Leaders leave a distant or sick node, and asking it whether it still leads is slow. So unless
  // it has just served the shard, this returns a much nearer voter if there is one, and else
  // `node`.
  NodeId NearerThan(NodeId node, ShardId shard);
  LeaderHint& LeaderOf(ShardId shard) { return leaders_[shard]; }
  // Does nothing if another node has been recorded as the leader meanwhile.
  void ForgetLeader(ShardId shard, NodeId node);

 private:
  struct HeardSplit {
    ShardAtDepth shard;
    Epoch epoch;
  };
  bool Adopt(std::shared_ptr<const ShardMap> newer);
  void UpdateRanges();

  Executor& executor_;
  Courier& courier_;
  const std::shared_ptr<MapFetcher> fetcher_;
  std::shared_ptr<const ShardMap> map_;
  std::shared_ptr<const ShardRanges> ranges_;
  std::vector<HeardSplit> heard_splits_;  // that the map does not show yet
  std::unordered_map<ShardId, LeaderHint> leaders_;
  Scope scope_;
};

}  // namespace decree
