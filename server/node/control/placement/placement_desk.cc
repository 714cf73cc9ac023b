#include "server/node/control/placement/placement_desk.h"

#include <algorithm>
#include <utility>

#include "kv/api/limits.h"
#include "server/node/admin/stop_check.h"
#include "server/node/control/startup/founder_guard.h"

namespace decree::node {

PlacementDesk::PlacementDesk(ControlContext& node, const RestoreGuard& restores,
                             const ClockMonitor& clocks, Relay& relay, BackupMonitor& backups)
    : node_(&node),
      restores_(restores),
      clocks_(clocks),
      relay_(relay),
      backups_(backups),
      leader_(*this),
      mover_(
          *this, [this](NodeId node) { return leader_.Silent(node); }, node.config.catch_up_gap,
          [this](MoveId move) { return leader_.TurnOf(move); }),
      upgrader_(*this),
      check_(*this, leader_),
      replacer_(*this, leader_, check_, [this]() -> const auto& { return restores_.reports(); }),
      admin_(*this, leader_, mover_, upgrader_) {}

// Two replicas may live here (a move between disks): the one that leads, if any, decides.
void PlacementDesk::OnHost() {
  const auto replica = node_->FindPlacement();
  const bool leads =
      replica && replica->host().leading() && state() != nullptr && state()->bootstrapped();
  if (leads) ended_moves_.Look(*state());
  if (leads && leading_) mover_.Kick();
  if (leads == leading_) return;
  leading_ = leads;
  if (leads) {
    upgrader_.Start(/*founded_now=*/node_->created);
    backups_.OnLeadership(true);
    leader_.Start();
    mover_.Start();
    check_.Start();
    replacer_.Start();
  } else {
    Stop();
  }
}

void PlacementDesk::Stop() {
  leading_ = false;
  backups_.OnLeadership(false);
  replacer_.Stop();
  check_.Stop();
  mover_.Stop();
  ended_moves_.Stop();
  leader_.Stop();
  upgrader_.Stop();
  reports_ = {};
  repeated_copies_ = {};
}

Result<NodeReport> PlacementDesk::DecodeReport(NodeId from, const RpcRequest& request,
                                               FormatLevel* used) {
  Result<WireReport> report = Decode<WireReport>(request.body);
  if (request.method != Method::kReportChanges || !report) {
    // A node of the previous release that has missed a finalization still uses an older form.
    upgrader_.OnReport(from, /*used=*/0);
    return Error(Errc::kInvalidArgument, "malformed request body");
  }
  *used = report->level;
  return reports_.Expand(FromWire(*std::move(report)));
}

void PlacementDesk::OnReport(NodeReport report, FormatLevel used) {
  if (!leading_) return;
  if (report.node.id == self() && state()) {  // twice a second, without a timer of its own
    const rebalance::NodeRecord* lost = FindLostFirstNode(*state(), Time());
    if (lost) node_->transport->ClaimAddress(lost->id, lost->rpc);
  }
  upgrader_.OnReport(report.node.id, used);
  repeated_copies_.OnReport(report, executor().Now());
  leader_.OnReport(std::move(report));
  if (state()) EndShutdownIfOver(*this, leader_);
}

std::vector<NodeId> PlacementDesk::Suspects() const {
  return leading_ ? leader_.Suspects() : std::vector<NodeId>();
}

std::string PlacementDesk::EncodeShortage(const rebalance::PlacementState& state) const {
  const std::vector<FullDisk> full_disks = FindFullDisks(leader_);
  if (full_disks.empty()) return {};
  SpaceShortage shortage;
  for (const FullDisk& full : full_disks) shortage.full_disks.push_back(full.disk);
  for (const auto& [id, node] : state.nodes()) {
    for (const rebalance::DiskRecord& disk : node.disks) {
      const bool usable = !state.WhyGone({.node = id, .disk = disk.incarnation});
      if (!usable) shortage.unusable_disks.push_back(disk.incarnation);
    }
  }
  for (const auto& [id, report] : restores_.reports()) {
    for (const StaleReplica& stale : report.stale) shortage.stale_replicas.push_back(stale.key);
  }
  std::ranges::sort(shortage.stale_replicas);
  return Encode(shortage);
}

std::optional<NodeFigures::Placement> PlacementDesk::Figures() {
  if (!leading_ || !state() || leader_.AwaitsFirstReports()) return std::nullopt;
  NodeFigures::Placement figures{admin_.CountCluster(), state()->ActiveMoves().size(),
                                 admin_.CountAlarms(), leader_.plan_times()};
  figures.comparisons = check_.comparisons();
  figures.throttling_moves = mover_.CountThrottling();
  return figures;
}

double PlacementDesk::RequestsPerSecond(NodeId node) {
  if (!leader_.Alive(node)) return 0;
  double requests = 0;
  for (const ReplicaReport& replica : leader_.heard().at(node).report.replicas) {
    if (replica.key.shard != kPlacementShard) requests += replica.ops_per_s;
  }
  return requests;
}

ReplicaFindings PlacementDesk::Findings() {
  ReplicaFindings findings;
  if (!leading_ || !state()) return findings;
  replacer_.AddFindings(findings);
  repeated_copies_.AddAlarms(findings, executor().Now());
  for (const auto& [shard, difference] : check_.Differences()) {
    findings.alarms.push_back({"replicas_differ", {}, shard, difference});
    findings.differing.insert(shard);
  }
  return findings;
}

BackupStatus PlacementDesk::Backup() {
  const rebalance::PlacementState* known = state();
  return backups_.status(known ? known->backup_schedule() : rebalance::BackupScheduleRecord(),
                         Time());
}

WallMs PlacementDesk::Time() {
  const auto replica = node_->FindPlacement();
  return replica && replica->host().leading() ? replica->host().clock().Time()
                                              : executor().WallNow();
}

std::int64_t PlacementDesk::ClockOffset() {
  const auto replica = node_->FindPlacement();
  return replica ? replica->host().facts().clock_offset_ms : 0;
}

const rebalance::PlacementState* PlacementDesk::state() {
  const auto replica = node_->FindPlacement();
  return replica ? &replica->state() : nullptr;
}

void PlacementDesk::Propose(rebalance::PlacementChange change,
                            std::function<void(CommandResult)> done) {
  Command command;
  command.kind = CommandKind::kPlacement;
  command.value = Encode(rebalance::PlacementCommand{self(), std::move(change)});
  RpcReply reply = [executor = &executor(), done = std::move(done)](RpcResponse response) {
    CommandResult result{response.code, 0, false, 0, response.detail};
    if (response.code == Errc::kOk) {
      const auto decoded = DecodeResponse<Method::kWrite>(response);
      result = decoded ? *decoded : CommandResult{Errc::kCorruption, 0, false, 0, {}};
    }
    executor->Post([done, result] { done(result); });
  };
  // A name, an address or a reason that somebody made up may have any size.
  if (const Status limits = CheckLimits(command); !limits) return reply(Refusal(limits.error()));
  const auto replica = node_->FindPlacement();
  if (!replica) return reply(Refusal(Errc::kNotLeader));
  replica->Write(command, std::move(reply));
}

}  // namespace decree::node
