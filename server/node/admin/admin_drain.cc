// The requests that drain one or more nodes for good.
#include <algorithm>
#include <boost/json/serialize.hpp>
#include <memory>
#include <set>

#include "rebalance/placement/display_text.h"
#include "server/node/admin/admin_impl.h"

namespace decree::node {

namespace json = boost::json;

void AdminService::Impl::DrainNodes(AdminCall&& call) {
  const Result<json::object> fields = call.Json();
  if (!fields) return call.Fail(fields.error());
  const json::value* list = fields->if_contains("nodes");
  const auto is_id = [](const json::value& id) { return id.is_int64(); };
  if (!list || !list->is_array() || list->get_array().empty() ||
      !std::ranges::all_of(list->get_array(), is_id)) {
    return call.Fail(
        {Errc::kInvalidArgument, "'nodes' must be an array of node IDs, such as [4, 5]"});
  }
  std::set<NodeId> nodes;
  json::array ids;
  for (const json::value& id : list->get_array()) {
    const Result<NodeId> node = FindNode(json::serialize(id));
    if (!node) return call.Fail(node.error());
    if (nodes.insert(*node).second) ids.push_back(id);
  }
  Drain(std::move(call), nodes, {{"nodes", std::move(ids)}});
}

// The decrees are proposed together, so no move that is planned later can go to one of the nodes.
// Repeating the request completes one that a change of the leader has cut short.
void AdminService::Impl::Drain(AdminCall&& call, const std::set<NodeId>& nodes,
                               json::object answer) {
  const Instant deadline = port.executor().Now() + call.patience;
  OnceHeard(std::move(call), deadline, [this, nodes, answer](AdminCall&& asked) mutable {
    for (const NodeId node : nodes) {
      if (port.state()->Node(node)->state == rebalance::NodeState::kRemoved)
        return asked.Fail({Errc::kImpossible, "node " + ToString(node) + " was removed"});
    }
    const std::string obstacle = leader.DrainObstacle(nodes);
    if (!obstacle.empty()) return asked.Fail({Errc::kImpossible, rebalance::DisplayText(obstacle)});
    if (!port.state()->settings().drain) answer["note"] = kDrainOff;
    struct Pending {
      AdminCall call;
      std::size_t left = 0;  // 0: the call has its answer
    };
    const auto pending = std::make_shared<Pending>(Pending{std::move(asked), nodes.size()});
    const auto ended = [pending, answer](const CommandResult& result) {
      if (pending->left == 0) return;
      pending->left = result.code == Errc::kOk ? pending->left - 1 : 0;
      if (result.code != Errc::kOk) return pending->call.FailAfter(result, false);
      if (pending->left == 0) pending->call.done(AdminOk(answer, 202));
    };
    // Each decree is checked alone, and a dead node counts for the placement group until it drains.
    std::vector<NodeId> ordered(nodes.begin(), nodes.end());
    std::ranges::sort(ordered, {},
                      [&](NodeId id) { return std::pair(!port.state()->Node(id)->dead(), id); });
    for (const NodeId node : ordered) {
      port.Propose(rebalance::SetNodeState{node, rebalance::NodeState::kDraining,
                                           "asked for by an operator"},
                   ended);
    }
  });
}

}  // namespace decree::node
