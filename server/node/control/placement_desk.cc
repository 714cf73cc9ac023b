#include "server/node/control/placement_desk.h"

#include <algorithm>
#include <utility>

#include "kv/api/limits.h"
#include "server/node/control/control.h"
#include "server/node/control/control_context.h"
#include "server/node/worker/placement_machine.h"

namespace decree::node {

PlacementDesk::PlacementDesk(ControlContext& node)
    : node_(&node),
      leader_(*this),
      mover_(
          *this, [this](NodeId node) { return leader_.Silent(node); }, node.config.catch_up_gap,
          [this](MoveId move) { return leader_.TurnOf(move); }),
      upgrader_(*this),
      check_(*this, leader_),
      replacer_(*this, leader_, check_,
                [this]() -> const auto& { return node_->control->restores().reports(); }),
      admin_(*this, leader_, mover_, upgrader_) {}

PlacementDesk::~PlacementDesk() = default;

// Two replicas may live here (a move between disks): the one that leads, if any, decides.
void PlacementDesk::OnHost() {
  const auto host = node_->FindPlacementHost();
  const bool leads = host && host->leading() && state() != nullptr && state()->bootstrapped();
  if (leads) ended_moves_.Look(*state());
  if (leads && leading_) mover_.Kick();
  if (leads == leading_) return;
  leading_ = leads;
  if (leads) {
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
  replacer_.Stop();
  check_.Stop();
  mover_.Stop();
  ended_moves_.Stop();
  leader_.Stop();
  reports_ = {};
}

Result<NodeReport> PlacementDesk::DecodeReport(const RpcRequest& request, FormatLevel* used) {
  if (request.method == Method::kReport) {
    *used = kFirstFormatLevel;
    if (auto report = Decode<NodeReport>(request.body)) return report;
  } else if (auto longer = Decode<Level3Report>(request.body)) {
    *used = std::max(longer->level, kFormatLevel2);
    longer->changes.report.latencies = std::move(longer->latencies);
    return reports_.Expand(std::move(longer->changes));
  } else if (auto changes = Decode<ReportChanges>(request.body)) {
    *used = kFormatLevel2;
    return reports_.Expand(*std::move(changes));
  }
  return Error(Errc::kInvalidArgument, "malformed request body");
}

void PlacementDesk::OnReport(NodeReport report, FormatLevel used) {
  if (!leading_) return;
  upgrader_.OnReport(report.node.id, used);
  leader_.OnReport(std::move(report));
}

std::vector<NodeId> PlacementDesk::Suspects() const {
  return leading_ ? leader_.Suspects() : std::vector<NodeId>();
}

std::optional<NodeFigures::Placement> PlacementDesk::Figures() {
  if (!leading_ || !state() || leader_.AwaitsFirstReports()) return std::nullopt;
  NodeFigures::Placement figures{admin_.CountCluster(), state()->ActiveMoves().size(),
                                 admin_.CountAlarms(), leader_.plan_times()};
  figures.comparisons = check_.comparisons();
  return figures;
}

bool PlacementDesk::IsStale(ShardId shard, const ReplicaPlace& place) {
  return node_->control->restores().IsStale(place.node, {shard, place.replica});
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
  for (const auto& [shard, difference] : check_.Differences()) {
    findings.alarms.push_back({shard, difference});
    findings.differing.insert(shard);
  }
  return findings;
}

void PlacementDesk::Admin(AdminRequest request, std::function<void(AdminResponse)> done) {
  admin_.Handle(std::move(request), std::move(done));
}

Executor& PlacementDesk::executor() { return node_->control_executor(); }
NodeId PlacementDesk::self() const { return node_->node(); }
WallMs PlacementDesk::Time() {
  const auto host = node_->FindPlacementHost();
  return host && host->leading() ? host->Time() : executor().WallNow();
}

std::int64_t PlacementDesk::ClockOffset() {
  const auto host = node_->FindPlacementHost();
  return host && !host->closed() ? host->facts().clock_offset_ms : 0;
}

ClockReport PlacementDesk::Clocks() { return node_->control->clocks().Report(); }

const NodeConfig& PlacementDesk::config() const { return node_->config; }

const rebalance::PlacementState* PlacementDesk::state() {
  const auto host = node_->FindPlacementHost();
  if (!host || host->closed()) return nullptr;
  return &static_cast<PlacementMachine&>(host->machine()).state();
}

void PlacementDesk::Propose(rebalance::PlacementChange change,
                            std::function<void(CommandResult)> done) {
  Command command;
  command.kind = CommandKind::kPlacement;
  command.value = Encode(rebalance::PlacementCommand{self(), std::move(change)});
  RpcReply reply = [executor = &executor(), done = std::move(done)](RpcResponse response) {
    CommandResult result{response.code, 0, false, 0, response.detail};
    if (response.code == Errc::kOk) {
      const auto decoded = Decode<CommandResult>(response.body);
      result = decoded ? *decoded : CommandResult{Errc::kCorruption, 0, false, 0, {}};
    }
    executor->Post([done, result] { done(result); });
  };
  // A name, an address or a reason that somebody made up may have any size.
  if (const Status limits = CheckLimits(command); !limits) {
    RpcResponse refusal;
    refusal.code = limits.error().code();
    refusal.detail = limits.error().detail();
    return reply(std::move(refusal));
  }
  const auto host = node_->FindPlacementHost();
  if (!host) {
    RpcResponse refusal;
    refusal.code = Errc::kNotLeader;
    return reply(std::move(refusal));
  }
  host->Write(command, std::move(reply));
}

void PlacementDesk::CallNode(NodeId to, RpcRequest request, RpcReply reply) {
  node_->control->relay().Call(to, std::move(request), std::move(reply));
}

void PlacementDesk::Log(LogLevel level, std::string_view line) { node_->Log(level, line); }

}  // namespace decree::node
