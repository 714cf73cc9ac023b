#include "server/node/admin/stop_check.h"

#include <algorithm>
#include <utility>

#include "rebalance/monitor/quorum.h"

namespace decree::node {
namespace {

bool HasMissedReports(PlacementPort& port, const ReceivedReport& last) {
  return port.executor().Now() - last.at > 2 * port.config().report_every;
}

void PollReports(PlacementPort& port, const PlacementLeader& leader, Instant since,
                 Instant deadline, Task then) {
  const Instant now = port.executor().Now();
  const auto is_due = [&](const auto& node) {
    return node.second.at < since && !HasMissedReports(port, node.second);
  };
  const bool waits = port.state() != nullptr &&
                     (leader.AwaitsFirstReports() || std::ranges::any_of(leader.heard(), is_due));
  if (!waits || now >= deadline) return then();
  port.executor().RunAt(std::min(now + 20ms, deadline),
                        [=, &port, &leader, then = std::move(then)]() mutable {
                          PollReports(port, leader, since, deadline, std::move(then));
                        });
}

}  // namespace

void AwaitFreshReports(PlacementPort& port, const PlacementLeader& leader, Duration max_wait,
                       Task then) {
  const Instant now = port.executor().Now();
  PollReports(port, leader, now, now + max_wait, std::move(then));
}

StopVerdict JudgeStop(PlacementPort& port, const PlacementLeader& leader,
                      const std::set<NodeId>& stopped) {
  DECREE_CHECK(leader.running() && !stopped.empty());
  rebalance::ClusterView view = leader.View();
  for (const auto& [node, last] : leader.heard()) {
    if (HasMissedReports(port, last)) view.alive[node] = false;
  }
  std::string without = stopped.size() == 1 ? " without node " : " without nodes ";
  for (const NodeId node : stopped)
    without += (node == *stopped.begin() ? "" : ", ") + ToString(node);
  StopVerdict verdict{GroupsThatWouldStop(view, stopped)};
  verdict.reason = verdict.groups.empty()
                       ? "every shard and the placement group can write" + without
                       : rebalance::NameGroups(verdict.groups) + " could not write" + without;
  return verdict;
}

}  // namespace decree::node
