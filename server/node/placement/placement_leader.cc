#include "server/node/placement/placement_leader.h"

#include <algorithm>
#include <utility>

#include "kv/base/period.h"
#include "rebalance/placement/display_text.h"

namespace decree::node {
namespace {

constexpr Duration kTick = 100ms;
constexpr Duration kApprovedTransfer = 30s;  // so long it is tried again
constexpr Duration kBetweenApproved = 25ms;

}  // namespace

void PlacementLeader::Start() {
  if (running_) return;
  Stop();
  running_ = true;
  Tick();
}

void PlacementLeader::Stop() {
  running_ = false;
  scope_.Cancel();
  reconciler_.Reset();
  monitor_ = {{port_->config().report_every, port_->config().suspect_after}, Now()};
  scheduler_ = {};
}

void PlacementLeader::Tick() {
  Task next = scope_.Guard([this] { Tick(); });  // first, because the work may call Stop
  if (const rebalance::PlacementState* state = port_->state()) {
    for (auto& proposal : monitor_.Tick(*state, Now(), port_->Time())) Propose(std::move(proposal));
    Schedule();
  }
  port_->executor().RunAt(NextPeriod(Now(), kTick), std::move(next));
}

void PlacementLeader::OnReport(NodeReport report) {
  if (!running_ || !port_->state()) return;
  auto receipt = monitor_.OnReport(*port_->state(), std::move(report), Now());
  auto reconcile = scope_.Guard([&] {  // a proposal may end the leadership
    reconciler_.OnReport(*receipt.report, receipt.replicas_changed);
  });
  if (receipt.registration) Propose(*std::move(receipt.registration));
  if (receipt.report && port_->state()) reconcile();
}

void PlacementLeader::Propose(rebalance::ClusterMonitor::Proposal proposal) {
  const auto ended = [this, node = proposal.node](const auto&) { monitor_.OnProposalEnded(node); };
  port_->Propose(std::move(proposal.change), scope_.Guard(ended));
}

void PlacementLeader::Schedule() {
  const Instant now = Now();
  if (!running_ || !port_->state() || reconciler_.updates_map()) return;
  if (monitor_.TakeChanged()) scheduler_.OnViewChanged();
  if (monitor_.AwaitsEphemeralMark(*port_->state())) return;
  if (!AllHeard() || !scheduler_.IsDue(*port_->state(), now)) return;
  rebalance::ClusterView view = View();
  monitor_.SmoothLoads(view, now);
  rebalance::Scheduler::Output output = scheduler_.Run(std::move(view), now);
  plan_times_.Record(Now() - now);
  const auto ended = scope_.Guard([this](const CommandResult&) { scheduler_.OnProposalEnded(); });
  for (const rebalance::PlannedTransfer& transfer : output.transfers) Transfer(transfer, {});
  for (auto& proposal : output.proposals) port_->Propose(std::move(proposal), ended);
}

std::vector<NodeId> PlacementLeader::Suspects() const {
  return port_->state() ? monitor_.Suspects(*port_->state(), Now()) : std::vector<NodeId>();
}

rebalance::ClusterView PlacementLeader::View() const {
  rebalance::ClusterView view = monitor_.View(*port_->state(), Now(), port_->Time());
  view.differing = port_->Findings().differing;
  scheduler_.Annotate(view, Now());
  return view;
}

std::string PlacementLeader::DrainObstacle(const std::set<NodeId>& nodes) const {
  std::string problem = port_->state()->DrainProblem(nodes);
  if (!problem.empty() || port_->state()->AreEphemeral(nodes)) return problem;
  rebalance::ClusterView view = View();
  view.also_draining = nodes;
  return rebalance::DrainObstacle(view);
}

rebalance::Turn PlacementLeader::TurnOf(MoveId move) {
  if (AwaitsFirstReports()) return {rebalance::QueueWait{rebalance::QueueWait::Cause::kNoReports}};
  const Instant now = Now();
  if (!scheduler_.TurnOf(*port_->state(), move, now)) scheduler_.UpdateTurns(View(), now);
  return scheduler_.TurnOf(*port_->state(), move, now).value_or(rebalance::Turn());
}

// Leaders are evened out by handing over; an attempt that fails is planned again.
void PlacementLeader::Transfer(const rebalance::PlannedTransfer& transfer,
                               std::function<void(bool)> done) {
  const rebalance::ShardRecord* shard = port_->state()->Shard(transfer.shard);
  if (!shard) return;
  const ChangeMembers change{
      ChangeKind::kTransferLeader, {}, shard->entry.epoch, {transfer.to_replica, transfer.to}};
  auto then = [this, transfer, done = std::move(done)](const RpcResponse& response) {
    const bool handed = response.code == Errc::kOk;
    if (handed || response.code == Errc::kUnavailable || response.code == Errc::kOutcomeUnknown)
      scheduler_.OnTransferEnded(transfer.to, handed, Now());
    const rebalance::NoteTransfer note{transfer.shard, transfer.from, transfer.to, transfer.reason};
    if (handed) port_->Propose(note, [](const CommandResult&) {});
    if (handed) port_->OnHandedOver(transfer.shard, transfer.from, response);
    if (done) done(handed);
  };
  port_->CallNode(transfer.from, MakeCall<Method::kChangeMembers>(transfer.shard, 1000, change),
                  scope_.Guard(std::move(then)));
}

void PlacementLeader::HandOver(const std::vector<rebalance::PlannedTransfer>& transfers) {
  Instant at = port_->executor().Now();
  if (!transfers.empty()) scheduler_.OnTransfersApproved(at);
  for (const rebalance::PlannedTransfer& transfer : transfers) {
    port_->executor().RunAt(
        at, scope_.Guard([this, transfer, at] { TransferBy(transfer, at + kApprovedTransfer); }));
    at = at + kBetweenApproved;
  }
}

// Who leads by now is another one, or was chosen by an operator: then the plan is out of date.
void PlacementLeader::TransferBy(const rebalance::PlannedTransfer& transfer, Instant deadline) {
  const NodeId leader = LeaderOf(transfer.shard);
  if (scheduler_.IsOutdated(transfer, leader, Now()) || Now() >= deadline) return;
  const auto again = [this, transfer, deadline](bool handed) {
    if (handed) return;
    Executor& executor = port_->executor();
    executor.RunAt(executor.Now() + port_->config().report_every,
                   scope_.Guard([this, transfer, deadline] { TransferBy(transfer, deadline); }));
  };
  leader ? Transfer(transfer, again) : again(false);
}

std::string WhyGone(PlacementPort& port, const PlacementLeader& leader, const ReplicaPlace& place) {
  if (const auto why = port.state()->WhyGone(place)) return rebalance::DisplayText(Describe(*why));
  return leader.Silent(place.node) ? "node " + ToString(place.node) + " is not responding" : "";
}

std::vector<FullDisk> FindFullDisks(const PlacementLeader& leader) {
  std::vector<FullDisk> full;
  for (const auto& [node, heard] : leader.heard()) {
    for (const DiskReport& disk : heard.report.disks) {
      if (!disk.full() || disk.failed || !leader.Alive(node)) continue;
      const auto& records = heard.report.node.disks;
      const auto record =
          std::ranges::find(records, disk.incarnation, &rebalance::DiskRecord::incarnation);
      full.push_back({node, disk.incarnation, record == records.end() ? "" : record->path});
    }
  }
  return full;
}

}  // namespace decree::node
