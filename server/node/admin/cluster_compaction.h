// One run of `decree compact`: asks each replica of the chosen shards to compact, a few per node at
// a time, and collects the results. Its state is in the placement leader's memory only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "kv/api/shard_map.h"
#include "server/node/placement/placement_port.h"

namespace decree::node {

struct ReplicaCompaction {
  // kMoved: the replica left its shard meanwhile. Its replacement is compacted instead.
  enum class State : std::uint8_t { kPending, kDone, kSkipped, kFailed, kMoved };

  ShardId shard;
  ReplicaPlace place;
  State state = State::kPending;
  std::string problem;             // why it was skipped or failed
  std::uint64_t bytes_before = 0;  // both are set with kDone
  std::uint64_t bytes_after = 0;
};

class ClusterCompaction : public std::enable_shared_from_this<ClusterCompaction> {
 public:
  // Why the replica is known not to answer; empty if it may.
  using WhyUnavailable = std::function<std::string(const ReplicaPlace&)>;
  using IsLeader = std::function<bool()>;

  ClusterCompaction(PlacementPort& port, std::uint64_t id, IsLeader is_leader,
                    WhyUnavailable why_unavailable);

  // Adds the shard's replicas that are not included yet. Only on the placement leader.
  void Include(ShardId shard);

  std::uint64_t id() const { return id_; }
  bool running() const { return pending_ > 0 && !abandoned_; }
  bool abandoned() const { return abandoned_; }  // this node lost the leadership meanwhile
  std::size_t shards() const { return shards_.size(); }
  const std::vector<ReplicaCompaction>& replicas() const { return replicas_; }

 private:
  struct NodeQueue {
    std::deque<std::size_t> waiting;  // indexes into replicas_
    std::size_t active = 0;
  };
  struct Poll {
    std::size_t index = 0;
    Duration pause{};  // before the call
    Instant last_response;
  };

  void StartWaiting(NodeQueue& queue, Duration pause);
  void Schedule(Poll poll);
  void Send(Poll poll);
  void OnResponse(Poll poll, const RpcResponse& response);
  void Finish(std::size_t index, ReplicaCompaction::State state, std::string problem);

  PlacementPort& port_;
  const std::uint64_t id_;
  const IsLeader is_leader_;
  const WhyUnavailable why_unavailable_;
  std::map<ShardId, std::set<ReplicaId>> shards_;  // and their replicas in replicas_
  std::vector<ReplicaCompaction> replicas_;
  std::map<NodeId, NodeQueue> queues_;
  std::size_t pending_ = 0;
  bool abandoned_ = false;
};

}  // namespace decree::node
