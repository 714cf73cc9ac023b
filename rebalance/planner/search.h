// The one search for transfers, moves and swaps. It asks each goal in turn for candidates, and
// takes the best one that obeys the constraints, lowers that goal's cost, and raises no earlier
// goal's. The costs are whole numbers that fall in lexicographic order, so the search ends.
// CONTRIBUTING.md shows how to add a goal.
#pragma once

#include <memory>

#include "rebalance/planner/distribution.h"
#include "rebalance/planner/wording.h"

namespace decree::rebalance {

class Candidates;

// A goal's cost is the sum of CostOf over the shards, plus the cost of its distribution. It is
// built at its first turn, so it sees what the earlier goals have planned.
class PlanGoal {
 public:
  struct Traits {
    Goal name = Goal::kBalance;
    Urgency urgency = Urgency::kOptional;
    bool transfers = false;  // it proposes transfers, and no moves
  };

  PlanGoal(const PlanModel& model, Traits traits) : model_(model), traits_(traits) {}
  virtual ~PlanGoal() = default;

  const Traits& traits() const { return traits_; }
  const Distribution& spread() const { return spread_; }
  Shifts ShiftsOf(const PlanAction& action) const;
  void BeforeApply(const PlanAction& action, const Shifts& shifts);

  virtual int CostOf(const ShardModel& /*shard*/) const { return 0; }
  // Whether it objects to the action of a later goal, even if its cost would not rise.
  virtual bool Objects(const PlanAction& /*action*/) const { return false; }
  virtual std::string Objection() const;

  // A turn has passes, numbered from 0. Returns false if there is no such pass.
  virtual bool BeginPass(std::size_t pass) = 0;
  // Offers remedies for one fault after the other, until one is accepted or the pass is over.
  virtual void Propose(Candidates& candidates) = 0;
  // Called for each step of the accepted action, before it is applied.
  virtual Decision Decide(const PlanAction& action, const Step& step) const = 0;

  // After the search.
  virtual void Summarize(Plan& /*plan*/) const {}
  virtual void Explain(Candidates& /*candidates*/, Rejections& /*rejections*/) const {}

 protected:
  virtual void AddShifts(const Step& /*step*/, Shifts& /*shifts*/) const {}
  virtual void Track(const PlanAction& /*action*/) {}  // any goal's, before it is applied

  const PlanModel& model_;
  Distribution spread_;

 private:
  const Traits traits_;
};

using GoalFactory = std::unique_ptr<PlanGoal> (*)(const PlanModel&);

// Keeps the best admissible action of those that a goal offers.
class Candidates {
 public:
  using Rank = std::array<double, 5>;  // the lowest is the best

  struct Budget {
    std::size_t steps = SIZE_MAX;  // for which the plan has room
    std::size_t effort = 0;        // so far, in the unit of ClusterView::max_effort
    std::size_t max_effort = SIZE_MAX;
    bool exhausted = false;  // a goal has given up for lack of effort
  };

  // The last of `goals` is the one that offers.
  Candidates(const PlanModel& model, std::span<const std::unique_ptr<PlanGoal>> goals)
      : model_(model), goals_(goals) {}

  void Offer(const PlanAction& action, const Rank& rank = {});
  std::optional<Refusal> Check(const Step& step) const {
    return rebalance::Check(model_, step, goals_.back()->traits().urgency);
  }
  const PlanGoal* Objector(
      const PlanAction& action);  // the first earlier goal that it would worsen
  const std::optional<PlanAction>& best() const { return best_; }
  const Rank& best_rank() const { return rank_; }
  std::optional<PlanAction> Take() { return std::exchange(best_, std::nullopt); }

  Budget budget;

 private:
  Cost CostChange(const PlanGoal& goal, const PlanAction& action) const;

  const PlanModel& model_;
  const std::span<const std::unique_ptr<PlanGoal>> goals_;
  std::optional<PlanAction> best_;
  Rank rank_{};
  std::array<ShardModel, 2> after_;  // the shards of the action that Objector has seen last
};

// Changes the model until no goal improves, or it has `limit` moves and as many transfers.
Plan Search(PlanModel& model, std::span<const GoalFactory> goals, std::size_t limit);

}  // namespace decree::rebalance
