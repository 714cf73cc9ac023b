// The requests that drain one or more nodes for good, and the guard that they share with
// maintenance.
#include <algorithm>
#include <boost/json/serialize.hpp>
#include <memory>
#include <set>

#include "rebalance/monitor/quorum.h"
#include "rebalance/placement/display_text.h"
#include "rebalance/placement/zones.h"
#include "server/node/admin/admin_impl.h"
#include "server/node/admin/stop_check.h"

namespace decree::node {

namespace json = boost::json;

namespace {

// Repeating such a request needs no plan, so it also works while a node is silent.
bool DrainAlready(const rebalance::PlacementState& state, const std::set<NodeId>& nodes) {
  return std::ranges::all_of(nodes, [&](NodeId node) { return state.Node(node)->drains(); });
}

// What the cluster survives once the nodes are empty. An ephemeral node goes in any case, so
// refusing its drain would only lose its replicas.
void JudgeDrain(const rebalance::PlacementState& state, const std::set<NodeId>& nodes,
                admin::Accepted& answer) {
  const std::string names = rebalance::NameNodes(nodes);
  const auto tolerated = static_cast<int>(rebalance::VotersWithout(state, nodes) / 2);
  answer.survives = "after the drain of " + names + ", " + DescribeTolerance(tolerated);
  if (rebalance::CanSurviveAnyZone(state, nodes)) {
    *answer.survives += ", or of any one zone";
  } else if (rebalance::CanSurviveAnyZone(state, {})) {
    *answer.survives += ", but not the loss of every zone";
    if (state.AreEphemeral(nodes)) return;
    answer.warning = "without " + names +
                     ", one zone would hold most voters, and its loss would stop the cluster";
  }
}

}  // namespace

Result<RiskOptions> ReadRiskOptions(const AdminCall& call) {
  const Result<json::object> fields = call.Json();
  if (!fields) return fields.error();
  RiskOptions options;
  for (const auto& [name, flag] :
       {std::pair{"safe", &options.safe}, {"dry_run", &options.dry_run}}) {
    const json::value* given = fields->if_contains(name);
    if (given != nullptr && !ReadJson(*given, *flag)) {
      return Error(
          Errc::kInvalidArgument,
          std::string("'") + name + "' must be true or false, found " + JsonExcerpt(*given));
    }
  }
  return options;
}

bool AnswerInsteadOfChange(const AdminCall& call, RiskOptions options,
                           const admin::Accepted& answer) {
  if (options.dry_run) {
    call.done(AdminOk(ToJson(answer)));
    return true;
  }
  if (!options.safe || !answer.warning) return false;
  call.Fail({Errc::kConflict, *answer.warning + "; to go ahead, pass --force, or \"safe\":false"});
  return true;
}

Omittable<std::string> AdminService::Impl::WhyDrainsWait() const {
  if (port.state()->moves_paused()) return rebalance::kMovesArePaused;
  if (port.state()->settings().drain) return {};
  return "the drain setting is off; no replicas will move until it is turned on";
}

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
  std::vector<std::uint32_t> ids;
  for (const json::value& id : list->get_array()) {
    const Result<NodeId> node = FindNode(json::serialize(id));
    if (!node) return call.Fail(node.error());
    if (nodes.insert(*node).second) ids.push_back(node->value);
  }
  Drain(std::move(call), nodes, {.nodes = std::move(ids)});
}

// The decrees are proposed together, so no move that is planned later can go to one of the nodes.
// Repeating the request completes one that a change of the leader has cut short.
void AdminService::Impl::Drain(AdminCall&& call, const std::set<NodeId>& nodes,
                               admin::Accepted answer) {
  const Result<RiskOptions> options = ReadRiskOptions(call);
  if (!options) return call.Fail(options.error());
  auto drain = [this, nodes, answer, options = *options](AdminCall&& asked) mutable {
    for (const NodeId node : nodes) {
      if (port.state()->Node(node)->state == rebalance::NodeState::kRemoved)
        return asked.Fail({Errc::kImpossible, "node " + ToString(node) + " was removed"});
    }
    const std::string obstacle =
        DrainAlready(*port.state(), nodes) ? "" : leader.DrainObstacle(nodes);
    if (!obstacle.empty()) return asked.Fail({Errc::kImpossible, rebalance::DisplayText(obstacle)});
    JudgeDrain(*port.state(), nodes, answer);
    std::set<NodeId> away;
    for (const auto& [id, other] : port.state()->nodes()) {
      if (other.state != rebalance::NodeState::kUp || nodes.contains(id)) continue;
      if (other.maintained(port.Time()) || !leader.Alive(id)) away.insert(id);
    }
    if (!away.empty()) *answer.survives += ", after the return of " + rebalance::NameNodes(away);
    answer.note = WhyDrainsWait();
    if (AnswerInsteadOfChange(asked, options, answer)) return;
    struct Pending {
      AdminCall call;
      std::size_t left = 0;  // 0: the call has its answer
    };
    const auto pending = std::make_shared<Pending>(Pending{std::move(asked), nodes.size()});
    const auto ended = [pending, answer](const CommandResult& result) {
      if (pending->left == 0) return;
      pending->left = result.code == Errc::kOk ? pending->left - 1 : 0;
      if (result.code != Errc::kOk) return pending->call.FailAfter(result, false);
      if (pending->left == 0) pending->call.done(AdminOk(ToJson(answer), 202));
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
  };
  if (DrainAlready(*port.state(), nodes)) return drain(std::move(call));
  const Instant deadline = port.executor().Now() + call.patience;
  OnceHeard(std::move(call), deadline, std::move(drain));
}

}  // namespace decree::node
