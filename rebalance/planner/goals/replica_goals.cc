// Every group has its replicas and its votes: off draining disks, mostly on nodes that stay, and in
// different zones.
#include <climits>
#include <tuple>

#include "kv/base/mark.h"
#include "rebalance/monitor/quorum.h"
#include "rebalance/planner/goals/goals.h"

namespace decree::rebalance {
namespace {

template <class Predicate>
int Count(const ShardModel& shard, Predicate matches) {
  return static_cast<int>(std::ranges::count_if(shard.replicas, matches));
}

// The placement group first, since everything hangs on it; then the shards that can lose the
// fewest voters.
void SortByUrgency(const PlanModel& model, std::vector<const ShardModel*>& shards) {
  std::erase_if(shards, [](const ShardModel* shard) { return shard->busy; });
  std::vector<std::pair<int, const ShardModel*>> ranked;
  ranked.reserve(shards.size());
  for (const ShardModel* shard : shards)
    ranked.emplace_back(shard->numbered() ? MarginOf(model.view(), shard->id) : INT_MIN, shard);
  std::ranges::sort(ranked);
  for (std::size_t i = 0; i < shards.size(); ++i) shards[i] = ranked[i].second;
}

// The best disk goes by zone, then by count, then by bytes. One at which the shard's last moves
// failed comes last, and one that gives the minority too many votes before it. A missing replica
// goes above the high mark if no disk has room below it.
void OfferTargets(const PlanModel& model, const ShardModel& shard, const ReplicaModel* leaving,
                  Candidates& candidates) {
  const DiskModel* from = leaving ? leaving->disk : nullptr;
  if (candidates.Check({&shard, from})) return;
  const double weighs = shard.numbered() ? 1 : 0;
  for (const Room room : {Room::kNow, Room::kForRepair}) {
    for (const DiskModel& disk : model.disks()) {
      const double level = weighs * (disk.count + shard.count) / disk.weight;
      const Candidates::Rank& best = candidates.best_rank();
      if (candidates.best() && best[0] + best[2] == 0 && level > best[3]) continue;
      const ZoneCollisions collisions = shard.Collisions(from, disk);
      const bool crowds = shard.InMinority(*disk.node) && shard.MinorityRoom(from) <= 0;
      candidates.Offer(Step{&shard, from, &disk, Step::Kind::kMove, room},
                       {(shard.FailedAt(disk) ? 2.0 : 0.0) + (crowds ? 1.0 : 0.0),
                        static_cast<double>(collisions.live), static_cast<double>(collisions.all),
                        level, weighs * (disk.mebibytes + shard.mebibytes) / disk.weight});
    }
    if (candidates.best() || (leaving && !leaving->lost())) return;
  }
}

void RejectForNoTarget(const PlanModel& model, const ShardModel& shard, const DiskModel& from,
                       const std::string& reason, Rejections& rejections) {
  if (!rejections.Wants(shard)) return;
  rejections.Add(
      shard, from.node->id, {}, Refusal::kNoTarget,
      reason + ", and no other node can take a copy: " + WhyNoTarget(model, shard, &from));
}

// Lost replicas are replaced, missing ones added, and surplus ones dropped.
class RepairGoal : public ShardGoal {
 public:
  explicit RepairGoal(const PlanModel& model)
      : ShardGoal(model, {Goal::kReplicas, Urgency::kRepair}) {
    ListCostlyShards();
    SortByUrgency(model, shards_);
  }

  // A lost learner is worse than none: its node cannot be removed while the shard names it.
  int CostOf(const ShardModel& shard) const final {
    return 2 * Count(shard, &ReplicaModel::lost) +
           std::abs(static_cast<int>(shard.replicas.size()) - static_cast<int>(shard.wanted));
  }

  Decision Decide(const PlanAction& /*action*/, const Step& step) const override {
    const ShardModel& shard = *step.shard;
    if (!step.from) return {WhyShort(shard), Goal::kReplicas, MoveCause::kFill};
    const ReplicaModel& replica = *shard.On(step.from);
    if (!step.to && shard.replicas.size() > shard.wanted) {
      SOMETIMES(plan_sheds_a_copy);
      return {WhySurplus(shard), Goal::kReplicas,
              replica.draining() ? MoveCause::kDrain : MoveCause::kFill};
    }
    if (step.to) SOMETIMES(plan_repair);
    if (!step.to) SOMETIMES(plan_lost_learner_shed);
    return {WhyRepaired(shard, replica) +
                (step.to ? "" : ", it had no vote, and no other can take a copy"),
            Goal::kReplicas, MoveCause::kRepair};
  }

  void Explain(Candidates& /*candidates*/, Rejections& rejections) const override {
    for (const ShardModel& shard : model_.shards()) {
      if (shard.busy) continue;
      if (!shard.HasQuorum()) {
        rejections.Add({&shard}, Refusal::kNoQuorum, "");
        continue;
      }
      if (CostOf(shard) > 0) ExplainCost(shard, rejections);
      for (const ReplicaModel& replica : shard.replicas) {
        if (replica.lost() || replica.live()) continue;
        rejections.Add(shard, replica.node().id, {}, Refusal::kAwaitsNode,
                       WhyAwaited(model_, replica));
      }
    }
  }

 private:
  void ProposeFor(const ShardModel& shard, Candidates& candidates) const override {
    if (!shard.HasQuorum()) SOMETIMES(plan_without_a_quorum);
    if (const ReplicaModel* surplus = Surplus(shard); surplus && !WhyKept(shard, *surplus))
      candidates.Offer(Step{&shard, surplus->disk});
    for (const ReplicaModel& replica : shard.replicas) {
      if (candidates.best() || !replica.lost()) continue;
      OfferTargets(model_, shard, &replica, candidates);
      const bool dispensable =
          !replica.voter() && !replica.origin.stuck && !model_.AwayVoter(shard, replica.disk);
      if (dispensable && !candidates.best()) candidates.Offer(Step{&shard, replica.disk});
    }
    if (!candidates.best() && shard.replicas.size() < shard.wanted)
      OfferTargets(model_, shard, nullptr, candidates);
  }

  // The replica that a shard can best do without: one that is lost, or has no vote and does not
  // answer, or has to go anyway, shares its zone, has no vote, or weighs most on its disk. The
  // leader comes last, but for a node that wants all shards.
  static const ReplicaModel* Surplus(const ShardModel& shard) {
    if (shard.replicas.size() <= shard.wanted) return nullptr;
    const auto surplus = std::ranges::max_element(shard.replicas, {}, [&](const auto& replica) {
      const DiskModel& disk = *replica.disk;
      return std::tuple(replica.lost(), !replica.voter() && !replica.live(), replica.draining(),
                        shard.InMinority(*disk.node) && shard.MinorityRoom() < 0,
                        shard.Collisions(&disk, disk), !disk.node->all_shards,
                        disk.node != shard.leader, !replica.voter(), disk.count / disk.weight,
                        disk.mebibytes / disk.weight, disk.node->id);
    });
    return surplus->settled() ? &*surplus : nullptr;
  }
  std::optional<Refusal> WhyKept(const ShardModel& shard, const ReplicaModel& surplus) const {
    if (!surplus.lost() && model_.AwayVoter(shard, surplus.disk)) return Refusal::kVoterAway;
    const bool enabled = surplus.draining() ? model_.settings().drain : model_.settings().repair;
    if (enabled || model_.IsAskedAbout(*surplus.disk)) return std::nullopt;
    return Refusal::kSwitchedOff;
  }

  void ExplainCost(const ShardModel& shard, Rejections& rejections) const {
    const ReplicaModel* surplus = Surplus(shard);
    if (const auto kept = surplus ? WhyKept(shard, *surplus) : std::nullopt) {
      const bool away = kept == Refusal::kVoterAway;
      rejections.Add(
          shard, surplus->node().id, {}, *kept,
          away ? "a copy too many, and another voter does not answer" : WhySurplus(shard));
    }
    for (const ReplicaModel& replica : shard.replicas) {
      if (replica.lost())
        RejectForNoTarget(model_, shard, *replica.disk, WhyRepaired(shard, replica), rejections);
    }
    if (shard.replicas.size() >= shard.wanted) return;
    rejections.Add(shard, {}, {}, Refusal::kNoTarget,
                   WhyShort(shard) +
                       ", and no other node can take one: " + WhyNoTarget(model_, shard, nullptr));
  }
  static std::string WhyShort(const ShardModel& shard) {
    return std::to_string(shard.replicas.size()) + " of " + std::to_string(shard.wanted) +
           " copies";
  }
  static std::string WhySurplus(const ShardModel& shard) {
    return std::to_string(shard.replicas.size()) + " copies, " + std::to_string(shard.wanted) +
           " wanted";
  }
  std::string WhyRepaired(const ShardModel& shard, const ReplicaModel& lost) const {
    return WhyLost(model_, lost) + ", " + std::to_string(Count(shard, &ReplicaModel::live)) +
           " of " + std::to_string(shard.replicas.size()) + " copies are left";
  }
};

// Learners get the votes that they should have. A promotion moves no data, and ends in a Seal that
// assigns all votes again, so a shard needs at most one.
class VoteGoal : public ShardGoal {
 public:
  explicit VoteGoal(const PlanModel& model)
      : ShardGoal(model, {Goal::kReplicas, Urgency::kRepair}) {
    for (const ShardModel& shard : model.shards()) {
      const bool has_learner = !std::ranges::all_of(shard.replicas, &ReplicaModel::voter);
      if (!has_learner || shard.Changes() || !shard.dropped.empty()) continue;
      for (const ReplicaModel& learner : shard.replicas) {
        if (learner.voter() || !learner.live() || learner.draining()) continue;
        if (auto why = WhyPromoted(shard, learner))
          wanted_.try_emplace(shard.id, learner.disk, *why);
      }
    }
    ListCostlyShards();
    SortByUrgency(model, shards_);
  }

  int CostOf(const ShardModel& shard) const final {
    return !shard.promoted && wanted_.contains(shard.id) ? 1 : 0;
  }
  Decision Decide(const PlanAction& /*action*/, const Step& step) const override {
    SOMETIMES(plan_promotion);
    return wanted_.at(step.shard->id).second;
  }
  void Explain(Candidates& /*candidates*/, Rejections& rejections) const override {
    for (const ShardModel* shard : shards_) {
      if (!IsSwitchedOff(*shard)) continue;
      rejections.Add(*shard, {}, wanted_.at(shard->id).first->node->id, Refusal::kSwitchedOff,
                     "a zone has too many votes, and repair is switched off");
    }
  }

 private:
  void ProposeFor(const ShardModel& shard, Candidates& candidates) const override {
    if (IsSwitchedOff(shard)) return;
    candidates.Offer(Step{&shard, nullptr, wanted_.at(shard.id).first, Step::Kind::kPromotion});
  }
  // If it were planned, it would hold up the shard's other moves.
  bool IsSwitchedOff(const ShardModel& shard) const {
    return wanted_.at(shard.id).second.goal == Goal::kZones && !model_.settings().repair;
  }

  std::optional<Decision> WhyPromoted(const ShardModel& shard, const ReplicaModel& learner) const {
    const auto decision = [&](const std::string& why, Goal goal, MoveCause cause) {
      return Decision{"the learner on " + NameOf(learner.node()) + " " + why, goal, cause};
    };
    // It lagged at the Seal that would have given it a vote. A voter that is away keeps its own.
    const auto voters = static_cast<std::size_t>(Count(shard, &ReplicaModel::voter));
    if (voters < VotesOf(std::min<std::size_t>(shard.wanted, Count(shard, &ReplicaModel::live))))
      return decision("waits for its vote", Goal::kReplicas, MoveCause::kFill);
    if (!learner.disk->open() || model_.AwayVoter(shard, nullptr)) return std::nullopt;
    if (Count(shard, &ReplicaModel::draining) == 0 &&
        WouldTakeVote(shard, learner, {.zones = zones_})) {
      return decision(shard.MinorityRoom() < 0 ? "takes a vote from the nodes that come and go"
                                               : "takes a vote from a zone that has too many",
                      Goal::kZones, MoveCause::kFill);
    }
    if (voters != 1 || !model_.view().maintained.contains(shard.leader_id())) return std::nullopt;
    // The cause is not kFill, because repair is often switched off during maintenance.
    return decision("takes the only vote: " + NameOf(*shard.leader) + " is under maintenance",
                    Goal::kLeaders, MoveCause::kDrain);
  }

  const NodeZones zones_ = ZonesOf(*model_.view().state);
  std::map<ShardId, std::pair<const DiskModel*, Decision>> wanted_;
};

// Nodes and disks that are being drained are emptied.
class DrainGoal : public ShardGoal {
 public:
  explicit DrainGoal(const PlanModel& model)
      : ShardGoal(model, {Goal::kReplicas, Urgency::kDrain}) {
    ListCostlyShards();
    SortByUrgency(model, shards_);
  }

  int CostOf(const ShardModel& shard) const final { return Count(shard, &ReplicaModel::draining); }
  Decision Decide(const PlanAction& /*action*/, const Step& step) const override {
    SOMETIMES(plan_drain);
    return {WhyDraining(*step.from), Goal::kReplicas, MoveCause::kDrain};
  }
  void Explain(Candidates& candidates, Rejections& rejections) const override {
    for (const ShardModel* shard : shards_) {
      for (const ReplicaModel& replica : shard->replicas) {
        if (!replica.draining() || replica.lost()) continue;
        const Step step{shard, replica.disk};
        const std::string reason = WhyDraining(*replica.disk);
        if (const auto refusal = shard->HasQuorum() ? candidates.Check(step) : Refusal::kNoQuorum) {
          rejections.Add(step, *refusal, reason);
        } else {
          RejectForNoTarget(model_, *shard, *replica.disk, reason, rejections);
        }
      }
    }
  }

 private:
  void ProposeFor(const ShardModel& shard, Candidates& candidates) const override {
    for (const ReplicaModel& replica : shard.replicas) {
      if (!replica.draining() || candidates.best()) continue;
      if (model_.AwayVoter(shard, replica.disk)) SOMETIMES(plan_drain_waits_for_a_voter);
      OfferTargets(model_, shard, &replica, candidates);
    }
  }
};

// The nodes that come and go hold only a minority of the voters.
class MinorityGoal : public ShardGoal {
 public:
  explicit MinorityGoal(const PlanModel& model)
      : ShardGoal(model, {Goal::kReplicas, Urgency::kZones}) {
    ListCostlyShards();
    SortByUrgency(model, shards_);
  }

  int CostOf(const ShardModel& shard) const final { return std::max(0, -shard.MinorityRoom()); }
  Decision Decide(const PlanAction& /*action*/, const Step& /*step*/) const override {
    SOMETIMES(plan_limits_the_minority);
    return {kReason, Goal::kReplicas};
  }
  std::string Objection() const override {
    return "nodes that are ephemeral or have all_shards would hold most voters";
  }
  void Explain(Candidates& /*candidates*/, Rejections& rejections) const override {
    for (const ShardModel* shard : shards_) {
      if (CostOf(*shard) == 0 || shard->promoted) continue;
      rejections.Add(*shard, {}, {}, Refusal::kNoTarget,
                     std::string(kReason) + ", and no other node can take one now");
    }
  }

 private:
  static constexpr char kReason[] = "nodes that are ephemeral or have all_shards hold most voters";

  // A promotion assigns all votes again. A node that wants all shards gives its voter up last.
  void ProposeFor(const ShardModel& shard, Candidates& candidates) const override {
    if (CostOf(shard) == 0 || shard.promoted) return;
    for (const bool wanted : {false, true}) {
      for (const ReplicaModel& replica : shard.replicas) {
        if (!candidates.best() && replica.voter() && shard.InMinority(replica.node()) &&
            replica.node().all_shards == wanted)
          OfferTargets(model_, shard, &replica, candidates);
      }
    }
  }
};

// Replicas that share a zone go where they share none, or fewer.
class ZoneGoal : public ShardGoal {
 public:
  explicit ZoneGoal(const PlanModel& model) : ShardGoal(model, {Goal::kZones, Urgency::kZones}) {
    for (const DiskModel& disk : model.disks()) {
      if (disk.has_share()) zones_.try_emplace(disk.node->zone_id, &disk);
    }
    ListCostlyShards();
  }

  // The pairs of replicas in one zone. A pair of live ones outweighs all others.
  int CostOf(const ShardModel& shard) const final {
    constexpr int kLivePair = 100;
    int cost = 0;
    for (auto a = shard.replicas.begin(); a != shard.replicas.end(); ++a) {
      const std::size_t zone = a->node().zone_id;
      for (auto b = a + 1; zone != 0 && b != shard.replicas.end(); ++b) {
        if (b->node().zone_id == zone) cost += a->live() && b->live() ? kLivePair : 1;
      }
    }
    return cost;
  }
  Decision Decide(const PlanAction& /*action*/, const Step& step) const override {
    return {Reason(*step.from), Goal::kZones};
  }
  // The first disk that could take the replica, or else the first that would help.
  void Explain(Candidates& candidates, Rejections& rejections) const override {
    for (const ShardModel* shard : shards_) {
      for (const ReplicaModel& replica : shard->replicas) {
        if (!CouldSpread(*shard, replica)) continue;
        std::optional<std::pair<Step, Refusal>> nearest;
        for (const DiskModel& disk : model_.disks()) {
          const Step step{shard, replica.disk, &disk};
          const std::optional<Refusal> by_target = CheckTarget(model_, step, Urgency::kZones);
          if (!Helps(step) || by_target == Refusal::kNodeHoldsReplica) continue;
          const std::optional<Refusal> refusal = by_target ? by_target : candidates.Check(step);
          if (refusal && (!nearest || !by_target)) nearest = {step, *refusal};
          if (!by_target) break;
        }
        if (nearest) rejections.Add(nearest->first, nearest->second, Reason(*replica.disk));
      }
    }
  }

 private:
  // A replica on a node that wants all shards would have to come back, so it goes last.
  void ProposeFor(const ShardModel& shard, Candidates& candidates) const override {
    for (const bool wanted : {false, true}) {
      for (const ReplicaModel& replica : shard.replicas) {
        if (!candidates.best() && replica.node().all_shards == wanted &&
            CouldSpread(shard, replica))
          OfferTargets(model_, shard, &replica, candidates);
      }
    }
  }
  static bool Helps(const Step& step) {
    return step.shard->Collisions(step.from, *step.to) <
           step.shard->Collisions(step.from, *step.from);
  }
  // With too few zones, there is nothing to look for, or to explain.
  bool CouldSpread(const ShardModel& shard, const ReplicaModel& replica) const {
    const auto helps = [&](const auto& zone) { return Helps({&shard, replica.disk, zone.second}); };
    return !shard.busy && !replica.planned() && replica.live() && shard.HasQuorum() &&
           std::ranges::any_of(zones_, helps);
  }
  static std::string Reason(const DiskModel& from) {
    return "two copies in zone " + from.node->zone;
  }

  std::map<std::size_t, const DiskModel*> zones_;  // one disk of each
};

}  // namespace

bool WouldTakeVote(const ShardModel& shard, const ReplicaModel& learner, MemberFacts facts) {
  consensus::Config config;
  for (const ReplicaModel& replica : shard.replicas) {
    auto& members = replica.voter() ? config.voters : config.learners;
    members.push_back({replica.origin.id, replica.node().id});
  }
  const ReplicaId id = learner.origin.id;
  MoveRecord promotion;
  promotion.target = {id, learner.node().id, learner.disk->id, false};
  facts.caught_up = {id};
  facts.minority = *shard.minority;
  facts.wanted = static_cast<std::uint32_t>(config.voters.size());
  const NextMembers next = MembersAfter(promotion, config, facts);
  return std::ranges::count(next.voters, id, &consensus::Member::id) > 0;
}

std::unique_ptr<PlanGoal> MakeRepairGoal(const PlanModel& model) {
  return std::make_unique<RepairGoal>(model);
}
std::unique_ptr<PlanGoal> MakeVoteGoal(const PlanModel& model) {
  return std::make_unique<VoteGoal>(model);
}
std::unique_ptr<PlanGoal> MakeDrainGoal(const PlanModel& model) {
  return std::make_unique<DrainGoal>(model);
}
std::unique_ptr<PlanGoal> MakeMinorityGoal(const PlanModel& model) {
  return std::make_unique<MinorityGoal>(model);
}
std::unique_ptr<PlanGoal> MakeZoneGoal(const PlanModel& model) {
  return std::make_unique<ZoneGoal>(model);
}

}  // namespace decree::rebalance
