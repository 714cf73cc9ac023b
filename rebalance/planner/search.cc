#include "rebalance/planner/search.h"

#include "kv/base/check.h"

namespace decree::rebalance {
namespace {

using Goals = std::span<const std::unique_ptr<PlanGoal>>;

// `goals` are all that exist so far, and the one at `turn` has proposed the action.
void Take(PlanModel& model, Goals goals, std::size_t turn, const PlanAction& action) {
  std::vector<Shifts> shifts;
  shifts.reserve(goals.size());
  for (const auto& goal : goals) shifts.push_back(goal->ShiftsOf(action));
  const auto costs = [&] {  // of what the action touches; the rest stays the same
    std::vector<Cost> ordered(turn + 1);
    for (std::size_t i = 0; i <= turn; ++i) {
      ordered[i] = goals[i]->spread().CostAt(shifts[i]);
      for (const Step& step : action.steps()) ordered[i] += goals[i]->CostOf(*step.shard);
      DECREE_CHECK(ordered[i] >= 0);
    }
    return ordered;
  };
  const std::vector<Cost> before = costs();
  std::vector<Decision> decisions;
  for (const Step& step : action.steps()) decisions.push_back(goals[turn]->Decide(action, step));
  for (std::size_t i = 0; i < goals.size(); ++i) goals[i]->BeforeApply(action, shifts[i]);
  model.Apply(action, std::move(decisions));
  DECREE_CHECK(costs() < before);
}

// One goal's turn. Returns whether it has changed the model.
bool Improve(PlanModel& model, Goals goals, std::size_t turn, std::size_t limit,
             Candidates::Budget& budget) {
  PlanGoal& goal = *goals[turn];
  Candidates candidates(model, goals.first(turn + 1));
  Candidates::Budget& left = candidates.budget;
  left.effort = budget.effort;
  bool changed = false;
  for (std::size_t pass = 0; goal.BeginPass(pass); ++pass) {
    const std::size_t most = std::max(budget.max_effort, left.effort);
    left.max_effort = left.effort + (most - left.effort) / 2;  // later passes need some too
    while (true) {
      const std::size_t planned = goal.traits().transfers ? model.transfers() : model.moves();
      left.steps = limit - std::min(limit, planned);
      if (left.steps > 0) goal.Propose(candidates);
      const std::optional<PlanAction> action = candidates.Take();
      if (!action) break;
      Take(model, goals, turn, *action);
      changed = true;
    }
  }
  budget.effort = left.effort;
  budget.exhausted = left.exhausted;
  return changed;
}

}  // namespace

Shifts PlanGoal::ShiftsOf(const PlanAction& action) const {
  Shifts shifts;
  for (const Step& step : action.steps()) AddShifts(step, shifts);
  return shifts;
}

void PlanGoal::BeforeApply(const PlanAction& action, const Shifts& shifts) {
  Track(action);
  spread_.Apply(shifts);
}

std::string PlanGoal::Objection() const {
  return "it would worsen the earlier goal " + std::string(NameOf(traits_.name));
}

void Candidates::Offer(const PlanAction& action, const Rank& rank) {
  if ((best_ && rank_ <= rank) || action.steps().size() > budget.steps) return;
  for (const Step& step : action.steps()) {
    if (Check(step)) return;
  }
  if (Objector(action) != nullptr || CostChange(*goals_.back(), action) >= 0) return;
  best_ = action;
  rank_ = rank;
}

const PlanGoal* Candidates::Objector(const PlanAction& action) {
  for (std::size_t i = 0; i < action.steps().size(); ++i) {
    after_.at(i) = *action.steps()[i].shard;
    after_.at(i).Apply(action.steps()[i], 0);
  }
  for (const auto& goal : goals_.first(goals_.size() - 1)) {
    if (CostChange(*goal, action) > 0 || goal->Objects(action)) return goal.get();
  }
  return nullptr;
}

Cost Candidates::CostChange(const PlanGoal& goal, const PlanAction& action) const {
  Cost change = goal.spread().bins.empty() ? 0 : goal.spread().CostChange(goal.ShiftsOf(action));
  for (std::size_t i = 0; i < action.steps().size(); ++i)
    change += goal.CostOf(after_.at(i)) - goal.CostOf(*action.steps()[i].shard);
  return change;
}

// An action for a later goal can open a way for an earlier one, so the turns go round until every
// goal has had one in vain.
Plan Search(PlanModel& model, std::span<const GoalFactory> factories, std::size_t limit) {
  std::vector<std::unique_ptr<PlanGoal>> goals;
  std::vector<bool> exhausted(factories.size());
  Candidates::Budget budget{.max_effort = model.view().max_effort};
  for (std::size_t turn = 0, in_vain = 0; in_vain < factories.size();
       turn = (turn + 1) % factories.size()) {
    if (turn == goals.size()) goals.push_back(factories[turn](model));
    in_vain = Improve(model, goals, turn, limit, budget) ? 0 : in_vain + 1;
    exhausted[turn] = budget.exhausted;
  }
  Plan plan = model.Difference();
  plan.incomplete = std::ranges::count(exhausted, true) > 0;
  Rejections rejections(model, plan);
  const bool explains = model.view().reasons_a_shard > 0 && model.moves() < limit;
  for (std::size_t turn = 0; turn < goals.size(); ++turn) {
    goals[turn]->Summarize(plan);
    Candidates candidates(model, Goals(goals).first(turn + 1));
    candidates.budget.exhausted = plan.incomplete;
    if (explains) goals[turn]->Explain(candidates, rejections);
  }
  return plan;
}

}  // namespace decree::rebalance
