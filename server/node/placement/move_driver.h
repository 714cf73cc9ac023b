// Runs a rebalance::MoveController for each active move while this node leads the placement group,
// and carries its calls, proposals and timers. Worker 0 only.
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
#include "rebalance/move/move_controller.h"
#include "server/node/common/node_rpc.h"
#include "rebalance/scheduler/move_spacing.h"
#include "server/node/placement/placement_port.h"

namespace decree::node {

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
  std::optional<rebalance::MoveProgress> Progress(MoveId move) const;
  std::uint64_t CountThrottling() const;  // moves that limit their shard's writes
  // If that node is being drained, the transfer's pause counts towards the shard's move off it.
  void OnHandedOver(ShardId shard, NodeId from, const RpcResponse& answer);

 private:
  using TaskPtr = std::shared_ptr<rebalance::MoveController>;

  void Tick();
  const rebalance::MoveRecord* Record(const TaskPtr& task) const;  // null: ended, or not ours
  std::optional<rebalance::Gone> WhyGone(const rebalance::Participant& participant) const;
  Instant StartTime(const rebalance::MoveRecord& move);
  void Poll(const TaskPtr& task);
  void Dispatch(const TaskPtr& task, rebalance::MoveController::Output output);

  PlacementPort* port_;
  std::function<bool(NodeId)> gone_;
  std::function<rebalance::Turn(MoveId)> turn_;
  std::uint64_t catch_up_gap_;
  bool running_ = false;
  Scope scope_;  // of one leadership
  std::map<MoveId, TaskPtr> tasks_;
  rebalance::MoveSpacing spacing_;
  std::map<std::pair<ShardId, NodeId>, Duration> drain_pauses_;  // for moves that may follow
};

}  // namespace decree::node
