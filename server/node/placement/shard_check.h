// Compares the replicas of a shard at one slot: a mark is chosen in its log, every replica digests
// its rows as of the mark's slot, and the digests and key counts are collected. One check a shard
// runs at a time: who asks meanwhile waits for the same mark. Worker 0 only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kv/api/shard_map.h"
#include "server/node/common/key_count.h"
#include "server/node/placement/placement_port.h"

namespace decree::node {

struct CheckedReplica {
  ReplicaPlace place;
  std::string digest;  // empty: it did not say in time
  std::string gone;    // why it is not waited for; empty: it is
  // What it has read for all digests, and until when that counts as progress with this one.
  std::optional<std::uint64_t> compared_bytes = {};
  Instant reading_until = {};
  std::optional<KeyCount> count = {};  // comes with the digest, if at all

  // A replica that lacked descriptors or memory has said nothing about its data.
  bool HasDigest() const;
  bool IsReading(Instant now) const { return digest.empty() && now < reading_until; }
};
struct CheckedShard {
  ShardId shard;
  Slot slot;
  std::vector<CheckedReplica> replicas;
  bool equal() const;  // all could read their rows, and all said the same
};

class ShardCheck : public std::enable_shared_from_this<ShardCheck> {
 public:
  using Done = std::function<void(Result<CheckedShard>)>;
  // Why no answer of a replica there is to be waited for; empty: it may come.
  using WhyGone = std::function<std::string(const ReplicaPlace&)>;
  ShardCheck(PlacementPort& port, WhyGone gone, ShardId shard)
      : port_(&port), gone_(std::move(gone)) {
    checked_.shard = shard;
  }

  // Answered when all digests are there, or after `patience` with what is there by then; an error
  // if no mark could be written. kNotLeader: this node no longer knows the placement, so another
  // must check. `leader`: where to try first; 0: unknown.
  void Join(NodeId leader, Duration patience, Done done);
  bool running() const { return running_; }
  void Cancel();  // answers everybody with what is there

 private:
  struct Waiter {
    Instant deadline;
    Done done;
  };
  void Begin(NodeId leader);
  void Mark(NodeId node);
  void OnMarked(const RpcResponse& response);
  NodeId NextNode();
  void Collect();
  void Ask(std::size_t index);
  void OnStatus(std::size_t index, const RpcResponse& response);
  void OnRound();
  bool MarkIsOld() const;
  bool AwaitsFormerMember() const;
  bool MayBeResumed() const;
  void After(Duration pause, std::function<void(ShardCheck&)> step);
  Instant Now() const { return port_->executor().Now(); }
  void Answer(const std::function<bool(const Waiter&)>& whom);

  PlacementPort* port_;
  WhyGone gone_;
  CheckedShard checked_;
  std::vector<Waiter> waiters_;
  bool running_ = false;
  std::string leaderless_because_;  // for the error, if a replica has said
  Instant marked_at_;  // or when one of them was last seen reading its rows
  Duration pause_{};
  std::size_t next_ = 0;
  std::size_t asked_ = 0;
};

// The checks of all shards.
class ShardChecks {
 public:
  ShardChecks(PlacementPort& port, ShardCheck::WhyGone gone)
      : port_(&port), gone_(std::move(gone)) {}
  void Run(ShardId shard, NodeId leader, Duration patience, ShardCheck::Done done);
  void Cancel(ShardId shard);
  void CancelAll();

 private:
  PlacementPort* port_;
  ShardCheck::WhyGone gone_;
  std::map<ShardId, std::shared_ptr<ShardCheck>> checks_;
};

}  // namespace decree::node
