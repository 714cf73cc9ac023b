#include "server/node/control/startup/founder_guard.h"

#include <utility>

#include "kv/base/check.h"
#include "kv/base/cluster_name.h"

namespace decree::node {
namespace {

// Running peers call within a second. This also covers those that start after a common outage.
constexpr Duration kClaimableFor = std::chrono::minutes(10);
// Long enough to repair a machine. After that, its address is likely to have another use.
constexpr WallMs kClaimAfterDeathMs = std::chrono::days(30) / milliseconds(1);

Error FoundedByMistake(ClusterId claimant) {
  return {Errc::kWrongCluster,
          "this node started without data and founded a new cluster, but its address belongs to a "
          "member of cluster " +
              ClusterName(claimant) +
              ". To return to that cluster, empty the data directory and start with --join. To "
              "keep the new cluster or export its writes, start with --bootstrap-expect 1"};
}

}  // namespace

// Only node 1 can have started without --join. If it was removed alive, it was retired on purpose.
const rebalance::NodeRecord* FindLostFirstNode(const rebalance::PlacementState& state, WallMs now) {
  const rebalance::NodeRecord* first = state.Node(NodeId{1});
  if (!first || first->state != rebalance::NodeState::kRemoved || !first->dead()) return nullptr;
  if (now > first->dead_since_ms + kClaimAfterDeathMs) return nullptr;
  for (const auto& [id, node] : state.nodes()) {
    if (id != first->id && node.rpc == first->rpc) return nullptr;
  }
  return first;
}

Status FounderGuard::Start(const BootResult& boot) {
  if (!boot.identity.founder) return {};
  const bool deliberate = node_.config.bootstrap_expect > 0;
  if (!boot.rejoined) {
    if (!deliberate) claimable_until_ = node_.control_executor().Now() + kClaimableFor;
    return {};
  }
  for (Catalog* catalog : catalogs_.Working()) {
    const Result<std::optional<ClusterId>> claim = catalog->LoadClaim();
    if (!claim) return claim.error();
    if (!*claim) continue;
    // With --join, the operator expects the former cluster, which this directory cannot enter.
    if (!deliberate || !node_.config.join.empty()) return FoundedByMistake(**claim);
    if (Status dropped = catalog->DropClaim(); !dropped) return dropped;
  }
  return {};
}

// The claim is saved because a service manager restarts the node at once.
void FounderGuard::OnClaimed(ClusterId by, std::function<void(const Error&)> stop) {
  DECREE_CHECK(by && by != node_.cluster());
  const std::optional<Instant> until = std::exchange(claimable_until_, std::nullopt);
  if (!until || node_.control_executor().Now() > *until || node_.stopping) return;
  if (maps_.map() && maps_.map()->nodes.size() > 1) return;
  catalogs_.WriteAll(
      catalogs_.Working(), [by](Catalog& catalog) { return catalog.SaveClaim(by); },
      [by, stop = std::move(stop)](const auto& /*outcomes*/) { stop(FoundedByMistake(by)); });
}

}  // namespace decree::node
