#include "server/node/admin/stop_check.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "rebalance/monitor/quorum.h"

namespace decree::node {
namespace {

constexpr Duration kAwaitDoubtfulLinks = 2s;

bool HasMissedReports(PlacementPort& port, const ReceivedReport& last) {
  return port.executor().Now() - last.at > 2 * port.config().report_every;
}

// Those that the monitor has not confirmed yet. After a restart they end within two seconds.
std::set<std::pair<NodeId, NodeId>> DoubtfulLinks(PlacementPort& port,
                                                  const PlacementLeader& leader) {
  std::set<std::pair<NodeId, NodeId>> links;
  for (const auto& [node, last] : leader.heard()) {
    for (const NodeId peer : last.report.health.unreachable) {
      const auto other = leader.heard().find(peer);
      const bool both_report = other != leader.heard().end() && !HasMissedReports(port, last) &&
                               !HasMissedReports(port, other->second);
      if (both_report && !leader.monitor().IsCut(node, peer)) links.emplace(node, peer);
    }
  }
  return links;
}

void PollReports(PlacementPort& port, const PlacementLeader& leader, Instant since,
                 Instant deadline, Task then) {
  const Instant now = port.executor().Now();
  const auto is_due = [&](const auto& node) {
    return node.second.at < since && !HasMissedReports(port, node.second);
  };
  const bool doubts = now - since < kAwaitDoubtfulLinks && !DoubtfulLinks(port, leader).empty();
  const bool waits =
      port.state() != nullptr &&
      (leader.AwaitsFirstReports() || std::ranges::any_of(leader.heard(), is_due) || doubts);
  if (!waits || now >= deadline) return then();
  port.executor().RunAt(std::min(now + 20ms, deadline),
                        [=, &port, &leader, then = std::move(then)]() mutable {
                          PollReports(port, leader, since, deadline, std::move(then));
                        });
}

rebalance::ClusterView CautiousView(PlacementPort& port, const PlacementLeader& leader) {
  rebalance::ClusterView view = leader.View();
  for (const auto& [node, last] : leader.heard()) {
    if (HasMissedReports(port, last) || last.report.health.stopping) view.alive[node] = false;
    for (const auto& stalled : last.report.health.stalled_disks)
      view.stalled_disks.insert(stalled.disk);
  }
  view.cut_links.merge(DoubtfulLinks(port, leader));
  return view;
}

}  // namespace

void AwaitFreshReports(PlacementPort& port, const PlacementLeader& leader, Duration max_wait,
                       Task then) {
  const Instant now = port.executor().Now();
  PollReports(port, leader, now, now + max_wait, std::move(then));
}

std::string DescribeTolerance(int nodes) {
  DECREE_CHECK(nodes >= 0);
  if (nodes == 0) return "the loss of one more node can stop the cluster";
  return "the cluster survives the loss of " + std::to_string(nodes) +
         (nodes == 1 ? " more node" : " more nodes");
}

StopVerdict JudgeStop(PlacementPort& port, const PlacementLeader& leader,
                      const std::set<NodeId>& stopped) {
  DECREE_CHECK(leader.running() && !stopped.empty());
  const std::string without = " without " + rebalance::NameNodes(stopped);
  const rebalance::ClusterView view = CautiousView(port, leader);
  StopVerdict verdict{GroupsThatWouldStop(view, stopped)};
  int margin = MarginOf(view, kPlacementShard, stopped);
  for (const rebalance::ShardRecord& shard : view.state->shards()) {
    margin = std::min(margin, MarginOf(view, shard.id, stopped));
  }
  verdict.survives = margin < 0 ? "the cluster does not keep all quorums" + without
                                : without.substr(1) + ", " + DescribeTolerance(margin);
  verdict.reason = verdict.groups.empty()
                       ? "every shard and the placement group can write" + without
                       : rebalance::NameGroups(verdict.groups) + " could not write" + without;
  return verdict;
}

void EndShutdownIfOver(PlacementPort& port, const PlacementLeader& leader) {
  const rebalance::StoreRecord& store = port.state()->store();
  if (store.status.shutdown == ShutdownPhase::kNone) return;
  rebalance::ClusterView view = CautiousView(port, leader);
  view.full_disks.clear();  // backups work then, and deletes must too
  if (!GroupsThatWouldStop(view, {}).empty() && !DECREE_BUG(SHUTDOWN_ENDS_WITHOUT_QUORUM)) return;
  port.Propose(rebalance::SetShutdown{ShutdownPhase::kNone, store.last_shutdown},
               [](const CommandResult&) {});  // the next report tries again
}

}  // namespace decree::node
