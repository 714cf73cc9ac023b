// Who leads. These goals judge the cluster as it is after the plan's transfers and before its
// moves, so no move changes their costs.
#include "kv/base/c_locale.h"
#include "kv/base/mark.h"
#include "rebalance/planner/goals/goals.h"
#include "rebalance/planner/goals/node_work.h"
#include "rebalance/planner/leader_preference.h"

namespace decree::rebalance {
namespace {

Step TransferTo(const ShardModel& shard, const ReplicaModel& replica) {
  return {&shard, nullptr, replica.disk, Step::Kind::kTransfer};
}

// The best is the voter that fits best, and of those the one whose node leads least.
void OfferSuccessors(const PlanModel& model, const ShardModel& shard, Candidates& candidates) {
  for (const ReplicaModel& replica : shard.replicas) {
    const LeaderFit fit = RateLeader(model, shard, replica.node().id).fit;
    candidates.Offer(TransferTo(shard, replica),
                     {static_cast<double>(fit), replica.node().leaders});
  }
}

// Leaders go off nodes that are drained or under maintenance.
class DepartureGoal : public ShardGoal {
 public:
  explicit DepartureGoal(const PlanModel& model)
      : ShardGoal(model, {Goal::kLeaders, Urgency::kDrain, true}) {
    for (const NodeModel& node : model.nodes()) {
      const NodeRecord* record = model.view().state->Node(node.id);
      const bool drains = record && record->state == NodeState::kDraining && model.settings().drain;
      leaves_.push_back(drains || IsMaintained(node));
    }
    ListCostlyShards();
  }

  int CostOf(const ShardModel& shard) const final {
    return shard.leader && leaves_[shard.leader->index] ? 1 : 0;
  }
  Decision Decide(const PlanAction& /*action*/, const Step& step) const override {
    SOMETIMES(plan_leader_leaves_for_maintenance);
    return {.reason = Reason(*step.shard->leader), .transfer_cause = TransferCause::kLeaves};
  }
  // On a draining node, the leadership goes with the replica.
  void Explain(Candidates& /*candidates*/, Rejections& rejections) const override {
    for (const ShardModel* shard : shards_) {
      if (!IsMaintained(*shard->leader) || shard->promoted) continue;
      rejections.Add(*shard, shard->leader->id, {}, Refusal::kNoVoter,
                     Reason(*shard->leader) + ", and no other voter of the shard can lead");
    }
  }

 private:
  void ProposeFor(const ShardModel& shard, Candidates& candidates) const override {
    if (CostOf(shard) > 0) OfferSuccessors(model_, shard, candidates);
  }
  bool IsMaintained(const NodeModel& node) const {
    return model_.view().maintained.contains(node.id);
  }
  std::string Reason(const NodeModel& node) const {
    return NameOf(node) + (IsMaintained(node) ? " is under maintenance" : " is being drained");
  }

  std::vector<bool> leaves_;  // for each node
};

// Leaders go to `leader_zones`, and off nodes that are unhealthy or far from a quorum.
class PreferenceGoal : public ShardGoal {
 public:
  explicit PreferenceGoal(const PlanModel& model)
      : ShardGoal(model, {Goal::kLeaders, Urgency::kZones, true}), avoided_(model.shards().size()) {
    const ClusterView& view = model.view();
    for (const ShardModel& shard : model.shards()) {
      const auto alive = view.alive.find(shard.leader_id());
      if (alive == view.alive.end() || !alive->second || view.placed_leaders.contains(shard.id))
        continue;
      if (Rating(shard).fit == LeaderFit::kAvoided) avoided_[shard.index] = shard.leader;
    }
    ListCostlyShards();
  }

  int CostOf(const ShardModel& shard) const final {
    return shard.leader && shard.leader == avoided_[shard.index] ? 1 : 0;
  }
  Decision Decide(const PlanAction& /*action*/, const Step& step) const override {
    const LeaderRating rating = Rating(*step.shard);
    const TransferCause unimpaired = rating.by_zone ? TransferCause::kLeaves : TransferCause::kFar;
    return {.reason = WhyAvoided(step.shard->leader->id, rating),
            .transfer_cause = IsImpaired(rating) ? TransferCause::kHealth : unimpaired};
  }

 private:
  // An unhealthy leader cannot wait for the end of a move.
  void ProposeFor(const ShardModel& shard, Candidates& candidates) const override {
    const LeaderRating rating = Rating(shard);
    if (rating.fit == LeaderFit::kAvoided && (IsImpaired(rating) || !shard.Changes()))
      OfferSuccessors(model_, shard, candidates);
  }
  LeaderRating Rating(const ShardModel& shard) const {
    return RateLeader(model_, shard, shard.leader->id);
  }
  static bool IsImpaired(const LeaderRating& rating) { return rating.health || rating.by_links; }

  std::vector<const NodeModel*> avoided_;  // for each shard
};

// Evens out some quantity by transfers, the largest shards first, so that few are handed over.
class TransferGoal : public ShardGoal {
 public:
  TransferGoal(const PlanModel& model, Goal name, bool moves_run)
      : ShardGoal(model, {name, Urgency::kOptional, true}), moves_run_(moves_run) {}

  // A node that takes a shard should not have too much by it. Where that cannot be helped, less
  // than the other had will do; but that waits for the moves, which may bring a better choice.
  bool BeginPass(std::size_t pass) final {
    ShardGoal::BeginPass(pass);
    const bool in_vain = !std::exchange(changed_, false) && pass > 0;
    if (in_vain && (lenient_ || moving())) return false;
    lenient_ = in_vain;
    return true;
  }

 protected:
  virtual double SizeOf(const ShardModel& shard) const = 0;
  virtual bool Improves(const ShardModel& shard, const NodeModel& to) const = 0;
  virtual bool HasItsShare(const NodeModel& node) const = 0;

  void ListShards() {
    for (const ShardModel& shard : model_.shards()) {
      const bool placed = model_.view().placed_leaders.contains(shard.id);
      if (!placed && SizeOf(shard) > 0 && shard.leader && shard.leader->open)
        shards_.push_back(&shard);
    }
    std::ranges::sort(shards_, {}, [&](const auto* s) { return std::pair(-SizeOf(*s), s->index); });
  }
  void AddShifts(const Step& step, Shifts& shifts) const final {
    if (step.kind == Step::Kind::kTransfer)
      shifts.Move(step.shard->leader, step.to->node, SizeOf(*step.shard));
  }
  void Track(const PlanAction& /*action*/) override { changed_ = true; }

 private:
  bool moving() const { return moves_run_ || model_.moves() > 0; }
  void ProposeFor(const ShardModel& shard, Candidates& candidates) const final {
    for (const ReplicaModel& replica : shard.replicas) {
      const NodeModel& node = replica.node();
      if (!node.open || !Improves(shard, node)) continue;
      if (!lenient_ && spread_.Above(node.index, SizeOf(shard))) continue;
      // The remaining moves may bring it more to do, and it would have to give leaders back.
      if (moving() && HasItsShare(node)) continue;
      candidates.Offer(TransferTo(shard, replica), {spread_.Level(node.index)});
    }
  }

  const bool moves_run_;
  bool changed_ = false;
  bool lenient_ = false;
};

// Also between two moves of a series.
bool MovesRun(const ClusterView& view) {
  constexpr WallMs kGapMs = 1'000;
  return std::ranges::any_of(view.state->moves(), [&](const auto& item) {
    const MoveRecord& move = item.second;
    if (!IsFinal(move.stage)) return !move.paused;
    return move.cause == MoveCause::kBalance && view.time_ms > 0 &&
           view.time_ms < move.finished_ms + kGapMs;
  });
}

// A load that has just begun counts in full, although its average is still low.
double ScaleOfAverages(const PlanModel& model) {
  double present = 0;
  double lasting = 0;
  for (const ShardModel& shard : model.shards()) {
    present += shard.ops;
    lasting += shard.lasting_ops;
  }
  return lasting > 0 ? present / lasting : 1;
}

// Requests are even over the nodes. Transfers are cheap, so this also holds for light loads.
class LeaderLoadGoal : public TransferGoal {
 public:
  explicit LeaderLoadGoal(const PlanModel& model)
      : TransferGoal(model, Goal::kLoad, MovesRun(model.view())) {
    ListShards();
  }

  Decision Decide(const PlanAction& /*action*/, const Step& step) const override {
    SOMETIMES(plan_transfer);
    return {.reason = present_.Reason(*step.shard->leader, *step.to->node) + "; this shard has " +
                      FormatDecimal(step.shard->ops, 0),
            .transfer_cause = TransferCause::kLoad};
  }
  // For each node that leads too much: why it keeps its largest shard.
  void Explain(Candidates& candidates, Rejections& rejections) const override {
    std::set<const NodeModel*> explained;
    for (const ShardModel* shard : shards_) {
      if (!spread_.Above(shard->leader->index) || !explained.insert(shard->leader).second) continue;
      const NodeModel* least = nullptr;
      for (const ReplicaModel& replica : shard->replicas) {
        if (candidates.Check(TransferTo(*shard, replica))) continue;
        if (!least || spread_.Level(replica.node().index) < spread_.Level(least->index))
          least = &replica.node();
      }
      auto [refusal, reason] = WhyKept(*shard, least);
      rejections.Add(*shard, shard->leader->id, least ? least->id : NodeId(), refusal, reason);
    }
  }

 private:
  double SizeOf(const ShardModel& shard) const final { return shard.ops; }
  // Nodes measure their rates over different half seconds. When throughput swings, as it does under
  // overload, uniform load therefore looks uneven in almost every report.
  bool Improves(const ShardModel& shard, const NodeModel& to) const override {
    return present_.Improves(shard.leader, to, shard.ops) &&
           average_.Improves(shard.leader, to, shard.lasting_ops * scale_) &&
           HasTimeToSpare(to, *shard.leader);
  }
  // A saturated node still gains from larger batches, so it must be clearly busier than the source
  // to be spared. Not so a weaker one, whose leaders would slow every client.
  bool HasTimeToSpare(const NodeModel& to, const NodeModel& from) const {
    constexpr double kMuchWeaker = 0.75;
    const auto& loads = model_.view().present_loads;
    if (!loads.contains(to.id) || !loads.contains(from.id)) return true;
    const double target = loads.at(to.id);
    const double source = loads.at(from.id);
    if (to.speed > kMuchWeaker * from.speed) return !CouldRelieve(source, target);
    return target < kLightLoad || CouldRelieve(target, source);
  }
  bool HasItsShare(const NodeModel& node) const override { return average_.LeadsItsShare(node); }
  void Track(const PlanAction& action) override {
    TransferGoal::Track(action);
    const Step& step = action.steps().front();
    if (step.kind != Step::Kind::kTransfer) return;
    Shifts shifts;
    shifts.Move(step.shard->leader, step.to->node, step.shard->lasting_ops * scale_);
    average_spread_.Apply(shifts);
  }
  std::pair<Refusal, std::string> WhyKept(const ShardModel& shard, const NodeModel* least) const {
    const std::string fault = NameOf(*shard.leader) + " leads too much";
    if (shard.Changes()) return {Refusal::kInFlight, fault + "; its members change first"};
    if (!least) return {Refusal::kNoVoter, fault + "; no other voter could lead"};
    if (!HasTimeToSpare(*least, *shard.leader))
      return {Refusal::kNotBetter, fault + "; " + NameOf(*least) + " has no time to spare"};
    if (present_.Improves(shard.leader, *least, shard.ops) && !Improves(shard, *least))
      return {Refusal::kLoadSettles, fault + " now, but not on average"};
    return {Refusal::kNotBetter, present_.Reason(*shard.leader, *least) + "; handing over " +
                                     FormatDecimal(shard.ops, 0) + " makes it no more even"};
  }

  const double scale_ = ScaleOfAverages(model_);
  const NodeWork present_{model_, spread_, &ShardModel::ops, scale_};
  Distribution average_spread_;
  const NodeWork average_{model_, average_spread_,
                          [this](const ShardModel& shard) { return shard.lasting_ops * scale_; },
                          scale_};
};

// In a cluster without load, the number of leaders is even.
class LeaderCountGoal : public TransferGoal {
 public:
  explicit LeaderCountGoal(const PlanModel& model)
      : TransferGoal(model, Goal::kBalance, model.view().state->Moving()) {
    spread_ = MeasureLeaders(model);
    if (Distribution work; NodeWork(model, work, &ShardModel::ops).idle()) ListShards();
  }

  Decision Decide(const PlanAction& /*action*/, const Step& step) const override {
    return {WhyUneven(spread_, *step.shard->leader, *step.to->node, "shards", 1)};
  }

 private:
  double SizeOf(const ShardModel& shard) const final { return shard.numbered() ? 1 : 0; }
  bool Improves(const ShardModel& shard, const NodeModel& to) const override {
    return spread_.Evens(shard.leader->index, to.index, 1, 0);
  }
  bool HasItsShare(const NodeModel& node) const override { return !spread_.Below(node.index); }
};

}  // namespace

std::unique_ptr<PlanGoal> MakeDepartureGoal(const PlanModel& model) {
  return std::make_unique<DepartureGoal>(model);
}
std::unique_ptr<PlanGoal> MakePreferenceGoal(const PlanModel& model) {
  return std::make_unique<PreferenceGoal>(model);
}
std::unique_ptr<PlanGoal> MakeLeaderLoadGoal(const PlanModel& model) {
  return std::make_unique<LeaderLoadGoal>(model);
}
std::unique_ptr<PlanGoal> MakeLeaderCountGoal(const PlanModel& model) {
  return std::make_unique<LeaderCountGoal>(model);
}

}  // namespace decree::rebalance
