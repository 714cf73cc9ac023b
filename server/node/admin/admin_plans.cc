// Plans: shown, executed as shown, stopped.
#include <algorithm>

#include "server/node/admin/admin_impl.h"

namespace decree::node {
namespace {

namespace json = boost::json;
using Impl = AdminService::Impl;

constexpr std::size_t kKeptPlans = 16;

}  // namespace

// What has room and who leads is known when all nodes have reported that should be up: soon, or
// those that do not are declared dead.
void Impl::OnceHeard(AdminCall&& call, Instant deadline, std::function<void(AdminCall&&)> then) {
  if (!leader.running() || !port.state()) return call.FailHere(NoPlacementLeader());
  const std::vector<NodeId> unheard = leader.Unheard();
  const Instant now = port.executor().Now();
  if (unheard.empty()) return then(std::move(call));
  if (now < deadline) {
    port.executor().RunAt(now + kReportPoll, [this, call = std::move(call), deadline,
                                              then = std::move(then)]() mutable {
      OnceHeard(std::move(call), deadline, std::move(then));
    });
    return;
  }
  std::string nodes;
  for (const NodeId node : unheard) nodes += (nodes.empty() ? "node " : ", node ") + ToString(node);
  call.Fail({Errc::kUnavailable, "cannot plan without a recent heartbeat from " + nodes +
                                     "; retry once every node responds or is declared dead"});
}

// The whole plan of a large cluster takes longer than an election timeout, so it is made from
// copies on another thread.
void Impl::PlanInBackground(AdminCall&& call, Planned then) {
  const Instant deadline = port.executor().Now() + call.patience;
  OnceHeard(std::move(call), deadline, [this, then = std::move(then)](AdminCall&& asked) {
    auto finish = [this, then, ask = std::move(asked)](ShownPlan plan, admin::Plan body) mutable {
      if (!leader.running() || !port.state()) return ask.FailHere(NoPlacementLeader());
      then(std::move(ask), std::move(plan), std::move(body));
    };
    port.RunInBackground([&worker = port.executor(), state = *port.state(), view = leader.View(),
                          scheduler = leader.scheduler(), finish = std::move(finish)]() mutable {
      view.state = &state;
      const rebalance::Plan plan = scheduler.Explain(std::move(view));
      ShownPlan shown = Remember(plan);
      admin::Plan body = PlanResource(state, shown.number, plan);
      worker.Post([finish = std::move(finish), shown = std::move(shown),
                   body = std::move(body)]() mutable {
        finish(std::move(shown), std::move(body));
      });
    });
  });
}

void Impl::PostPlan(AdminCall&& call) {
  PlanInBackground(std::move(call), [this](AdminCall&& asked, ShownPlan plan, admin::Plan body) {
    std::erase_if(plans, [&](const ShownPlan& shown) { return shown.number == plan.number; });
    if (plans.size() >= kKeptPlans) plans.pop_front();
    plans.push_back(std::move(plan));
    AddClusterToPlan(View(), body);
    asked.done(AdminOk(ToJson(body)));
  });
}

Impl::ShownPlan Impl::Remember(const rebalance::Plan& plan) {
  ShownPlan shown{rebalance::NumberOf(plan), {}, plan.transfers};
  for (const rebalance::PlannedMove& move : plan.moves) shown.moves.push_back(move.start);
  return shown;
}

// What it has started goes on; what has not had its turn will not have one.
void Impl::StopPlan(AdminCall&& call) {
  const std::size_t moves = port.state()->approved().size();
  Propose(std::move(call), rebalance::ApprovePlan{}, [moves](const CommandResult&) {
    return AdminOk(json::object{{"moves", moves}});
  });
}

// One that an earlier leader showed is known by its number, if the same would be planned now.
void Impl::ExecutePlan(AdminCall&& call) {
  const auto number = ParseNumber(call.target.item);
  const auto known = std::find_if(plans.begin(), plans.end(), [&](const ShownPlan& shown) {
    return number && shown.number == *number;
  });
  if (known != plans.end()) return Execute(std::move(call), *known);
  PlanInBackground(std::move(call), [this, number](AdminCall&& asked, ShownPlan now, auto&&) {
    if (number && now.number == *number) return Execute(std::move(asked), now);
    asked.Fail(
        {Errc::kNotFound, "plan " + asked.target.item + " is unknown or out of date; plan again"});
  });
}

void Impl::Execute(AdminCall&& call, const ShownPlan& plan) {
  rebalance::ApprovePlan approval{plan.number, plan.moves, plan.transfers.size()};
  Propose(std::move(call), std::move(approval),
          [this, number = plan.number, moves = plan.moves.size(),
           transfers = plan.transfers](const CommandResult&) {
            leader.HandOver(transfers);
            AdminResponse response = AdminOk(
                json::object{{"id", number}, {"moves", moves}, {"transfers", transfers.size()}},
                202);
            response.location = "/v1/admin/moves";
            return response;
          });
}

}  // namespace decree::node
