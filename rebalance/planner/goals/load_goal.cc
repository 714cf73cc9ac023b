// No node is near saturation while another has time to spare. Replicas move for that only where
// transfers cannot help, and once the imbalance has lasted.
#include "kv/base/c_locale.h"
#include "rebalance/planner/goals/goals.h"
#include "rebalance/planner/goals/node_work.h"
#include "rebalance/planner/goals/uneven_pairs.h"
#include "rebalance/planner/leader_preference.h"

namespace decree::rebalance {
namespace {

// Until a node reports its load, the request rates have to do.
bool IsLightlyLoaded(const NodeModel& node) { return node.load.value_or(1) < kLightLoad; }

// A node that was found to be weak gets no replicas back for a quiet hour.
bool IsFarFromSaturation(const NodeModel* from, const NodeModel* to) {
  return from && to && from->load.value_or(1) + to->load.value_or(1) < kLightLoad &&
         to->speed >= from->speed;
}

class LoadGoal : public PlanGoal {
 public:
  explicit LoadGoal(const PlanModel& model) : PlanGoal(model, {Goal::kLoad}) {
    spread_.has_floor = false;
    for (const NodeModel& node : model.nodes())
      spread_.bins[node.index].exempt = IsLightlyLoaded(node);
    leaders_.reserve(model.shards().size());
    for (const ShardModel& shard : model.shards()) {
      leaders_.push_back(shard.leader);
      if (shard.Changes() || !shard.dropped.empty() || (shard.leader && !shard.On(*shard.leader)))
        ExpectLeader(shard);
    }
  }

  // A lightly loaded node may have taken its excess at no cost, so losing it pays for no harm.
  bool Objects(const PlanAction& action) const override {
    Shifts shifts;
    for (const Step& step : action.steps()) {
      ForEachShift(step, [&](const NodeModel* from, const NodeModel* to, double amount) {
        if (!IsFarFromSaturation(from, to)) shifts.Move(from, to, amount);
      });
    }
    double harm = 0;
    for (const auto& [bin, amount] : shifts.changes()) {
      const double change = spread_.Penalty(bin, amount) - spread_.Penalty(bin);
      if (change > 0 || !spread_.bins[bin].exempt) harm += change;
    }
    return harm > 0;
  }

  // What transfers achieve must first show in the reports.
  bool BeginPass(std::size_t pass) override {
    const bool transfers =
        std::ranges::count(model_.decisions(), TransferCause::kLoad, &Decision::transfer_cause) > 0;
    if (pass > 0 || work_.idle() || transfers || held_back_) return false;
    pairs_.emplace(spread_, model_.view().search_round);
    return true;
  }
  void Propose(Candidates& candidates) override {
    pairs_->Propose(candidates, [&](std::size_t from, std::size_t to) {
      OfferRelief(model_.nodes()[from], model_.nodes()[to], candidates);
    });
    uneven_ = uneven_ || candidates.best();
    if (candidates.best() && !model_.view().load_lasts) {
      const PlanAction action = *candidates.Take();
      held_back_ = {action.steps()[0], Decide(action, action.steps()[0]).reason};
    }
  }
  Decision Decide(const PlanAction& /*action*/, const Step& step) const override {
    const NodeModel& from = step.takes_leader ? *leaders_[step.shard->index] : *step.from->node;
    return {work_.Reason(from, *step.to->node) + "; this shard has " +
                FormatDecimal(step.shard->lasting_ops, 0),
            Goal::kLoad};
  }
  void Summarize(Plan& plan) const override { plan.load_is_uneven = uneven_; }
  void Explain(Candidates& /*candidates*/, Rejections& rejections) const override {
    if (!held_back_) return;
    const auto& [step, reason] = *held_back_;
    rejections.Add(*step.shard, step.from->node->id, step.to->node->id, Refusal::kLoadSettles,
                   reason + "; a copy moves once that has lasted");
  }

 private:
  // Leaders will follow the moves that are running or planned, so no further replica need move for
  // that.
  void ExpectLeader(const ShardModel& shard) {
    const NodeModel*& leader = leaders_[shard.index];
    bool leaves = leader && !shard.On(*leader);
    for (const ReplicaModel& replica : shard.replicas) {
      if (!replica.voter() || (!leaves && replica.settled())) continue;
      if (!std::exchange(leaves, false) && !Improves(leader, replica.node(), shard.lasting_ops))
        continue;
      Shifts shifts;
      shifts.Move(std::exchange(leader, &replica.node()), &replica.node(), shard.lasting_ops);
      spread_.Apply(shifts);
    }
  }

  // If the leader's own replica moves, transfers will find the preferred voter with the least load.
  const NodeModel* LeaderAfter(const Step& step) const {
    const ShardModel& shard = *step.shard;
    const NodeModel* leader = leaders_[shard.index];
    if (step.kind == Step::Kind::kTransfer || step.takes_leader) return step.to->node;
    if (!step.from || !step.to || leader != step.from->node || leader == step.to->node)
      return leader;
    leader = step.to->node;
    bool found = IsPreferredLeader(model_, shard, *leader);
    for (const ReplicaModel& replica : shard.replicas) {
      const NodeModel& node = replica.node();
      if (replica.disk == step.from || !replica.voter() || !node.open) continue;
      if (found && spread_.Level(node.index) >= spread_.Level(leader->index)) continue;
      if (!IsPreferredLeader(model_, shard, node)) continue;
      leader = &node;
      found = true;
    }
    return leader;
  }
  template <class Visit>
  void ForEachShift(const Step& step, Visit visit) const {
    const ShardModel& shard = *step.shard;
    if (shard.lasting_ops > 0) visit(leaders_[shard.index], LeaderAfter(step), shard.lasting_ops);
    if (step.kind != Step::Kind::kMove) return;
    visit(step.from ? step.from->node : nullptr, step.to ? step.to->node : nullptr,
          shard.lasting_writes);
  }
  void AddShifts(const Step& step, Shifts& shifts) const override {
    ForEachShift(step, [&](const NodeModel* from, const NodeModel* to, double amount) {
      shifts.Move(from, to, amount);
    });
  }
  void Track(const PlanAction& action) override {
    for (const Step& step : action.steps()) {
      leaders_[step.shard->index] = LeaderAfter(step);
      if (step.kind != Step::Kind::kMove) continue;
      work_.TrackMove(step);
      counts_.Apply(CountShifts(step));
    }
  }

  // Copying data takes more of a gain than a transfer does.
  bool Improves(const NodeModel* from, const NodeModel& to, double amount) const {
    return work_.Improves(from, to, amount) && !spread_.Above(to.index, amount) &&
           (amount >= spread_.bins[from->index].slack / 4 || work_.IsOverloadedByReplicas(*from));
  }

  // A node loses leaders first, and replicas if that cannot be enough. To relieve a leader, any
  // replica of its shard may go to the node that is to lead.
  void OfferRelief(const NodeModel& from, const NodeModel& to, Candidates& candidates) const {
    if (!CouldRelieve(to.load.value_or(0), from.load.value_or(1))) return;
    const bool leaders = !work_.IsOverloadedByReplicas(from);
    for (const DiskModel* disk : from.disks) {
      for (const ShardModel* shard : disk->shards) {
        if (leaders && leaders_[shard->index] != &from) continue;
        ++candidates.budget.effort;
        if (!Improves(&from, to, (leaders ? shard->lasting_ops : 0) + shard->lasting_writes))
          continue;
        for (const ReplicaModel& replica : shard->replicas) {
          if (!leaders && replica.disk != disk) continue;
          for (const DiskModel* target : to.disks)
            Offer({.shard = shard, .from = replica.disk, .to = target, .takes_leader = leaders},
                  candidates);
        }
      }
    }
  }
  void Offer(const Step& step, Candidates& candidates) const {
    candidates.budget.effort += kEffortOfOffer;
    if (step.shard->FailedAt(*step.to) || candidates.Check(step)) return;
    if ((step.takes_leader && !CouldLeadAfter(step)) || Objects(step)) return;
    candidates.Offer(step,
                     {-step.shard->lasting_ops, counts_.Harm(CountShifts(step)),
                      step.shard->leader == step.from->node ? 1.0 : 0.0,
                      step.to->count / step.to->weight - step.from->count / step.from->weight});
  }
  bool CouldLeadAfter(const Step& step) const {
    const ShardModel& shard = *step.shard;
    // Loads change faster than replicas can move, so none goes back soon for that reason.
    if (step.from->node == step.to->node || shard.recently_left == step.to->id) return false;
    // In another zone that has a replica, it could lose its vote to a learner.
    const bool may_lose_vote = step.to->node->zone_id != step.from->node->zone_id &&
                               shard.Collisions(step.from, *step.to).all > 0 &&
                               !std::ranges::all_of(shard.replicas, &ReplicaModel::voter);
    return shard.On(step.from)->voter() && !may_lose_vote &&
           !model_.view().placed_leaders.contains(shard.id) &&
           IsPreferredLeader(model_, shard, *step.to->node);
  }
  static Shifts CountShifts(const Step& step) {
    Shifts shifts;
    shifts.Move(step.from, step.to, step.shard->count);
    return shifts;
  }

  NodeWork work_{model_, spread_, &ShardModel::lasting_ops};
  Distribution counts_ = MeasureReplicaCounts(model_);  // to break ties
  std::vector<const NodeModel*> leaders_;               // of each shard, once the plan has run
  std::optional<UnevenPairs> pairs_;
  bool uneven_ = false;
  std::optional<std::pair<Step, std::string>> held_back_;
};

}  // namespace

std::unique_ptr<PlanGoal> MakeLoadGoal(const PlanModel& model) {
  return std::make_unique<LoadGoal>(model);
}

}  // namespace decree::rebalance
