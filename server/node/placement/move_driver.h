// Carries out moves while this node leads the placement group: asks the shard's replicas how they
// are, lets rebalance::NextAction decide, does that one thing, asks again. Every step is idempotent
// and the progress is in the decree log, so a new leader resumes where the old one was. Worker 0
// only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "kv/base/scope.h"
#include "rebalance/move/move.h"
#include "rebalance/planner/planner.h"
#include "server/node/common/node_rpc.h"
#include "server/node/placement/move_spacing.h"
#include "server/node/placement/placement_port.h"

namespace decree::node {

// What an operator wants to see of a running move beyond its record.
struct MoveProgress {
  std::uint64_t bytes_total = 0;
  std::uint64_t bytes_done = 0;
  double bytes_per_s = 0;
  std::uint64_t lag = 0;               // slots the target's durable chosen is behind the leader
  std::optional<double> seconds_left;  // for copying and comparing; none: not known
  std::string problem;                 // why it does not get on; empty: it does
  bool stalled = false;                // so long that it is an alarm
  // As in rebalance::CatchUpController.
  std::uint32_t copies = 1;
  std::uint64_t write_limit = 0;
  std::string warning;
};

class MoveDriver {
 public:
  // `gone`: whether a node has been silent for so long that no answer is to be waited for. `turn`:
  // of a move that an operator asked for.
  explicit MoveDriver(PlacementPort& port, std::function<bool(NodeId)> gone = {},
                      std::uint64_t catch_up_gap = rebalance::kCatchUpGap,
                      std::function<rebalance::Turn(MoveId)> turn = {})
      : port_(&port),
        gone_(std::move(gone)),
        turn_(std::move(turn)),
        catch_up_gap_(std::min(catch_up_gap, rebalance::kCatchUpGap)) {}

  void Start();
  void Stop();
  // The placement state changed: looks for moves that began or ended.
  void Kick();
  std::optional<MoveProgress> Progress(MoveId move) const;
  std::uint64_t CountThrottling() const;  // moves that limit their shard's writes
  // If that node is being drained, the transfer's pause counts towards the shard's move off it.
  void OnHandedOver(ShardId shard, NodeId from, const RpcResponse& answer);

 private:
  struct Task;
  using TaskPtr = std::shared_ptr<Task>;

  void Tick();
  const rebalance::MoveRecord* Record(const TaskPtr& task) const;  // null: ended, or not ours
  std::string WhyGone(const ReplicaPlace& place) const;
  Instant StartTime(const rebalance::MoveRecord& move);
  void Poll(const TaskPtr& task);
  void Ask(const TaskPtr& task, const ReplicaPlace& place);
  void OnStatus(const TaskPtr& task, const ReplicaPlace& place,
                Result<rebalance::ReplicaStatus> status);
  void Decide(const TaskPtr& task);
  void NoteProgress(const TaskPtr& task);
  void SteerCatchUp(const TaskPtr& task, const rebalance::MoveRecord& move);
  void CheckStall(const TaskPtr& task, const rebalance::MoveRecord& move);
  static std::uint64_t LargestReplica(const TaskPtr& task);
  void NoteComparison(const TaskPtr& task);
  std::optional<double> SecondsLeft(const TaskPtr& task) const;
  void Execute(const TaskPtr& task, const rebalance::MoveRecord& move,
               const rebalance::Action& action);
  void Wait(const TaskPtr& task, const rebalance::MoveRecord& move);
  void Create(const TaskPtr& task, const rebalance::MoveRecord& move, const ReplicaPlace& place);
  void Destroy(const TaskPtr& task, const rebalance::MoveRecord& move, const ReplicaPlace& place);
  void Mark(const TaskPtr& task, const rebalance::MoveRecord& move);
  void Change(const TaskPtr& task, const rebalance::MoveRecord& move,
              const rebalance::Action& action);
  void Advance(const TaskPtr& task, const rebalance::MoveRecord& move,
               rebalance::AdvanceMove advance);
  void Propose(const TaskPtr& task, rebalance::PlacementChange change);
  void OnDone(const TaskPtr& task, const RpcResponse& response);
  void PollSoon(const TaskPtr& task, bool succeeded);

  PlacementPort* port_;
  std::function<bool(NodeId)> gone_;
  std::function<rebalance::Turn(MoveId)> turn_;
  std::uint64_t catch_up_gap_;
  bool running_ = false;
  Scope scope_;  // of one leadership
  std::map<MoveId, TaskPtr> tasks_;
  MoveSpacing spacing_;
  std::map<std::pair<ShardId, NodeId>, Duration> drain_pauses_;  // until the replica's cutover
};

}  // namespace decree::node
