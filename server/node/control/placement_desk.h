// Where the placement leader's work is done on this node: starts and stops it with the leadership
// of the placement group, and gives it what it needs (PlacementPort). Worker 0 only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "kv/api/rpc.h"
#include "server/node/admin/admin_service.h"
#include "server/node/placement/background_check.h"
#include "server/node/common/node_figures.h"
#include "server/node/common/node_rpc.h"
#include "server/node/placement/ended_moves.h"
#include "server/node/placement/format_upgrader.h"
#include "server/node/placement/full_disks.h"
#include "server/node/placement/move_driver.h"
#include "server/node/placement/placement_leader.h"
#include "server/node/placement/placement_port.h"
#include "server/node/placement/report_changes.h"
#include "server/node/placement/stale_replacer.h"
#include "server/node/replica/shard_host.h"

namespace decree::node {

class ControlContext;

class PlacementDesk : public PlacementPort {
 public:
  explicit PlacementDesk(ControlContext& node);
  ~PlacementDesk() override;

  // A placement replica of this node changed: leadership, applied state, or it closed.
  void OnHost();
  // kReport or kReportChanges. Sets `used` to the format level of its sender.
  Result<NodeReport> DecodeReport(const RpcRequest& request, FormatLevel* used);
  void OnReport(NodeReport report, FormatLevel used);
  std::vector<NodeId> Suspects() const;  // that should be up and have not reported for a while
  std::vector<FullDisk> FullDisks() const { return FindFullDisks(leader_); }
  // None if this node does not lead the placement group.
  std::optional<NodeFigures::Placement> Figures();
  const MoveCounts& ended_moves() const { return ended_moves_.counts(); }
  void Admin(AdminRequest request, std::function<void(AdminResponse)> done);
  void Stop();

  // ---- PlacementPort ----
  Executor& executor() override;
  NodeId self() const override;
  WallMs Time() override;
  std::int64_t ClockOffset() override;
  ClockReport Clocks() override;
  const NodeConfig& config() const override;
  const rebalance::PlacementState* state() override;
  void Propose(rebalance::PlacementChange change, std::function<void(CommandResult)> done) override;
  void CallNode(NodeId to, RpcRequest request, RpcReply reply) override;
  void Log(LogLevel level, std::string_view line) override;
  bool IsStale(ShardId shard, const ReplicaPlace& place) override;
  void OnChecked(const CheckedShard& checked) override { check_.OnChecked(checked); }
  void OnHandedOver(ShardId shard, NodeId from, const RpcResponse& answer) override {
    mover_.OnHandedOver(shard, from, answer);
  }
  double RequestsPerSecond(NodeId node) override;
  ReplicaFindings Findings() override;

 private:
  ControlContext* node_;
  bool leading_ = false;
  PlacementLeader leader_;
  MoveDriver mover_;
  EndedMoves ended_moves_;
  ReportDecoder reports_;
  FormatUpgrader upgrader_;
  BackgroundCheck check_;
  StaleReplacer replacer_;
  AdminService admin_;
};

}  // namespace decree::node
