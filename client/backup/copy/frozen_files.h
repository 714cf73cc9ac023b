// The files of a shard as of one slot, frozen on one of its replicas and read from there
// (kv/api/backup.h). Blocking and thread-safe.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/src/node_caller.h"
#include "kv/api/backup.h"

namespace decree::bulk {

// The shards whose files a node could not read, or sent with a wrong checksum.
using DamagedShards = std::map<NodeId, std::set<ShardId>>;

// Why a node has refused a checkpoint of a shard as damaged.
using Refusals = std::map<std::pair<ShardId, NodeId>, std::string>;

// The nodes that have failed as a source of any shard. Thread-safe.
class FailedSources {
 public:
  void Add(NodeId node) {
    const std::lock_guard lock(mutex_);
    ranks_[node] = ++failures_;
  }
  void AddDamage(NodeId node, ShardId shard) {
    const std::lock_guard lock(mutex_);
    damaged_[node].insert(shard);
  }
  // The node has refused a checkpoint of the shard as damaged, and would do so again.
  void AddRefusal(NodeId node, ShardId shard, const std::string& reason) {
    const std::lock_guard lock(mutex_);
    damaged_[node].insert(shard);
    refusals_[{shard, node}] = reason;
  }
  Refusals refusals() {
    const std::lock_guard lock(mutex_);
    return refusals_;
  }
  DamagedShards damaged() {
    const std::lock_guard lock(mutex_);
    return damaged_;
  }
  // 0 for a node that has not failed, and highest for the one that failed last.
  unsigned RankOf(NodeId node) {
    const std::lock_guard lock(mutex_);
    return ranks_[node];
  }
  std::vector<NodeId> Nodes() {
    const std::lock_guard lock(mutex_);
    std::vector<NodeId> nodes;
    for (const auto& [node, rank] : ranks_) {
      if (rank != 0) nodes.push_back(node);
    }
    return nodes;
  }

 private:
  std::mutex mutex_;
  std::map<NodeId, unsigned> ranks_;
  unsigned failures_ = 0;
  DamagedShards damaged_;
  Refusals refusals_;
};

class FrozenFiles {
 public:
  // On a replica that holds everything acknowledged before the call. It prefers `wanted`, then a
  // follower, and uses a `failed` node only if no other will do. kConflict: the shard has split.
  // kCorruption: all its voters are damaged.
  static Result<std::unique_ptr<FrozenFiles>> Open(client::NodeCaller& calls, const ShardMap& map,
                                                   ShardAtDepth shard, NodeId wanted,
                                                   FailedSources& failed);
  // On that node, which needs no quorum for it. Waits while the node is busy. kBusy: its replica
  // has not reached the slot.
  static Result<std::unique_ptr<FrozenFiles>> OpenStale(client::NodeCaller& calls,
                                                        ShardAtDepth shard, NodeId node,
                                                        Slot at_least);
  // The cut that a read snapshot has taken. Its files come with OpenCut.
  static Result<std::unique_ptr<FrozenFiles>> OpenPinned(client::NodeCaller& calls,
                                                         ShardAtDepth shard, ViewRef view);
  // Adds the nodes that do not respond, or cannot freeze one of their shards in time. An
  // `incremental` backup waits longer, because another source would make it copy everything.
  static void ProbeSources(client::NodeCaller& calls, const ShardMap& map, bool incremental,
                           FailedSources& failed);
  // The best voter that has not refused the shard as damaged. kCorruption: there is none.
  static Result<NodeId> FindUndamaged(const ShardMap& map, ShardId shard, FailedSources& failed);
  // Asks the voters until one does not report its replica as damaged. kCorruption: all of them do.
  static Status CheckAnyUndamaged(client::NodeCaller& calls, const ShardMap& map,
                                  ShardAtDepth shard, FailedSources& failed);
  static Status CheckLeader(client::NodeCaller& calls, const ShardMap& map, ShardAtDepth shard);
  ~FrozenFiles();

  // Once after OpenPinned, and before `files` is used. kCorruption: the replica is damaged.
  Status OpenCut();

  NodeId node() const { return node_; }
  // The node has said that it cannot read them.
  bool unreadable() const { return unreadable_; }
  const std::vector<FrozenFile>& files() const { return frozen_.files; }
  // Some bytes from there on; none: the end of the file. Waits while the node has other things to
  // do.
  Result<std::string> Read(const std::string& file, std::uint64_t offset);
  // After a file has arrived with a wrong checksum. kCorruption: the node has found the same, and
  // names its own file.
  Status AskForDamage();
  // Counts as a read, so that the node does not drop the files.
  void KeepAlive();

 private:
  FrozenFiles(client::NodeCaller& calls, ShardAtDepth shard, NodeId node, FrozenShard frozen)
      : calls_(calls), shard_(shard), node_(node), frozen_(std::move(frozen)) {}

  client::NodeCaller& calls_;
  const ShardAtDepth shard_;
  const NodeId node_;
  FrozenShard frozen_;
  std::atomic<bool> unreadable_ = false;
};

}  // namespace decree::bulk
