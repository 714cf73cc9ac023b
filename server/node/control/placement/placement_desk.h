// Where the placement leader's work is done on this node: starts and stops it with the leadership
// of the placement group, and gives it what it needs (PlacementPort). Worker 0 only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "kv/api/rpc.h"
#include "server/node/admin/admin_service.h"
#include "server/node/common/node_figures.h"
#include "server/node/common/node_rpc.h"
#include "server/node/control/placement/relay.h"
#include "server/node/control/recovery/restore_guard.h"
#include "server/node/control/state/backup_monitor.h"
#include "server/node/placement/background_check.h"
#include "server/node/placement/ended_moves.h"
#include "server/node/upgrade/format_upgrader.h"
#include "server/node/placement/move_driver.h"
#include "server/node/placement/placement_leader.h"
#include "server/node/placement/placement_port.h"
#include "server/node/placement/repeated_copies.h"
#include "server/node/placement/report_changes.h"
#include "server/node/placement/stale_replacer.h"

namespace decree::node {

class PlacementDesk : public PlacementPort {
 public:
  PlacementDesk(ControlContext& node, const RestoreGuard& restores, const ClockMonitor& clocks,
                Relay& relay, BackupMonitor& backups);

  // A placement replica of this node changed: leadership, applied state, or it closed.
  void OnHost();
  // Sets `used` to the format level of its sender.
  Result<NodeReport> DecodeReport(NodeId from, const RpcRequest& request, FormatLevel* used);
  void OnReport(NodeReport report, FormatLevel used);
  std::vector<NodeId> Suspects() const;  // that should be up, but are silent or unreachable
  bool IsUnhealthy(NodeId node) const { return leading_ && leader_.IsUnhealthy(node); }
  std::string EncodeShortage(const rebalance::PlacementState& state) const;  // empty: no full disk
  // None if this node does not lead the placement group.
  std::optional<NodeFigures::Placement> Figures();
  const MoveCounts& ended_moves() const { return ended_moves_.counts(); }
  void Admin(AdminRequest request, std::function<void(AdminResponse)> done) {
    admin_.Handle(std::move(request), std::move(done));
  }
  void Stop();

  // ---- PlacementPort ----
  Executor& executor() override { return node_->control_executor(); }
  NodeId self() const override { return node_->node(); }
  WallMs Time() override;
  std::int64_t ClockOffset() override;
  ClockReport Clocks() override { return clocks_.Report(); }
  const NodeConfig& config() const override { return node_->config; }
  const rebalance::PlacementState* state() override;
  void Propose(rebalance::PlacementChange change, std::function<void(CommandResult)> done) override;
  void CallNode(NodeId to, RpcRequest request, RpcReply reply) override {
    relay_.Call(to, std::move(request), std::move(reply));
  }
  void Log(LogLevel level, std::string_view line) override { node_->Log(level, line); }
  void RunInBackground(Task job) override {
    node_->FindPlacement()->host().disk().RunInBackground(std::move(job));
  }
  bool IsStale(ShardId shard, const ReplicaPlace& place) override {
    return restores_.IsStale(place.node, {shard, place.replica});
  }
  bool WantsAllShards(NodeId node) override { return leader_.monitor().WantsAllShards(node); }
  bool IsCutOff(ShardId shard, const ReplicaPlace& place) override {
    return (leader_.Unreachable(place.node) ||
            leader_.monitor().IsStalled(place.node, place.disk)) &&
           leader_.LeaderOf(shard) != place.node;
  }
  bool IsStuck(ShardId shard, const ReplicaPlace& place) override {
    const ReplicaReport* report = leader_.monitor().ReportOf(shard, place);
    // A move's target is no member yet. It has the move's stall timeout.
    const rebalance::ShardRecord* record = state()->Shard(shard);
    const rebalance::DamagedReplica* damage = leader_.monitor().DamageOf(shard, place);
    const bool stuck = (report && report->stuck()) || (damage && damage->stuck_on != Errc::kOk);
    return stuck && record &&
           std::ranges::count(record->entry.replicas, place.replica, &ReplicaPlace::replica) > 0;
  }
  std::optional<std::uint64_t> DiskBytes(ShardId shard) override {
    return leader_.monitor().DiskBytes(*state(), shard);
  }
  void OnChecked(const CheckedShard& checked) override { check_.OnChecked(checked); }
  void OnHandedOver(ShardId shard, NodeId from, const RpcResponse& answer) override {
    mover_.OnHandedOver(shard, from, answer);
  }
  double RequestsPerSecond(NodeId node) override;
  ReplicaFindings Findings() override;
  BackupStatus Backup() override;

 private:
  ControlContext* node_;
  const RestoreGuard& restores_;
  const ClockMonitor& clocks_;
  Relay& relay_;
  BackupMonitor& backups_;
  bool leading_ = false;
  PlacementLeader leader_;
  MoveDriver mover_;
  EndedMoves ended_moves_;
  ReportDecoder reports_;
  RepeatedCopies repeated_copies_;
  FormatUpgrader upgrader_;
  BackgroundCheck check_;
  StaleReplacer replacer_;
  AdminService admin_;
};

}  // namespace decree::node
