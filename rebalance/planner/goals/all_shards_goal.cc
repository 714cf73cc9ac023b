// Nodes with the option all_shards have a voter of every shard, so that they can answer all reads.
// MinorityGoal comes first, and limits how many of them can.
#include "kv/base/bug.h"
#include "rebalance/monitor/quorum.h"
#include "rebalance/planner/goals/goals.h"

namespace decree::rebalance {
namespace {

class AllShardsGoal : public ShardGoal {
 public:
  explicit AllShardsGoal(const PlanModel& model) : ShardGoal(model, {Goal::kAllShards}) {
    for (const NodeModel& node : model.nodes()) {
      const auto has_share = [](const DiskModel* disk) { return disk->has_share(); };
      if (node.all_shards && std::ranges::any_of(node.disks, has_share)) readers_.push_back(&node);
    }
    ListCostlyShards();
  }

  int CostOf(const ShardModel& shard) const final {
    int cost = 0;
    for (const NodeModel* reader : readers_) cost += Lack(shard, *reader);
    return cost;
  }
  Decision Decide(const PlanAction& /*action*/, const Step& step) const override {
    return {Reason(*step.to->node), Goal::kAllShards};
  }
  void Explain(Candidates& /*candidates*/, Rejections& rejections) const override {
    for (const ShardModel* shard : shards_) {
      for (const NodeModel* reader : readers_) {
        if (const auto why = Obstacle(*shard, *reader))
          rejections.Add(*shard, {}, reader->id, why->first, Reason(*reader) + "; " + why->second);
      }
    }
  }

  // Shards that are merely waiting for their move raise no alarm.
  std::map<NodeId, std::string> Alarms() const {
    std::map<NodeId, std::string> alarms;
    for (const NodeModel* reader : readers_) {
      std::vector<ShardId> lacking;
      std::string reason = "rebalance is switched off";
      for (const ShardModel* shard : shards_) {
        if (shard->busy || Lack(*shard, *reader) == 0) continue;
        const auto why = model_.settings().rebalance ? Obstacle(*shard, *reader) : std::nullopt;
        if (why && lacking.empty()) reason = why->second;
        if (why || !model_.settings().rebalance) lacking.push_back(shard->id);
      }
      if (lacking.empty()) continue;
      alarms[reader->id] =
          Reason(*reader) + ", but has no voter of " + NameGroups(lacking) + ": " + reason;
    }
    return alarms;
  }

 private:
  static std::string Reason(const NodeModel& reader) { return NameOf(reader) + " has all_shards"; }
  // A learner is half of the way.
  static int Lack(const ShardModel& shard, const NodeModel& reader) {
    if (!shard.numbered()) return 0;
    const ReplicaModel* replica = shard.On(reader);
    if (replica == nullptr) return DECREE_BUG(ALL_SHARDS_IGNORED) ? 0 : 2;
    return replica->voter() || shard.promoted == replica->disk ? 0 : 1;
  }

  // Another such node would only miss the replica instead.
  std::vector<Step> Remedies(const ShardModel& shard, const NodeModel& reader) const {
    std::vector<Step> steps;
    if (const ReplicaModel* learner = shard.On(reader)) {
      const MemberFacts facts{.zones = zones_, .all_shards = model_.view().all_shards};
      if (!shard.Changes() && !shard.promoted && learner->live() && learner->disk->open() &&
          WouldTakeVote(shard, *learner, facts))
        steps.push_back({&shard, nullptr, learner->disk, Step::Kind::kPromotion});
      return steps;
    }
    for (const ReplicaModel& replica : shard.replicas) {
      if (std::ranges::count(readers_, &replica.node()) > 0) continue;
      if (replica.voter() && shard.InMinority(reader) && shard.MinorityRoom(replica.disk) <= 0)
        continue;
      for (const DiskModel* disk : reader.disks) steps.push_back({&shard, replica.disk, disk});
    }
    return steps;
  }

  // A replica that moves anyway is the cheapest. Otherwise it is one from the fullest disk.
  void ProposeFor(const ShardModel& shard, Candidates& candidates) const override {
    for (const NodeModel* reader : readers_) {
      if (Lack(shard, *reader) == 0) continue;
      for (const Step& step : Remedies(shard, *reader)) {
        const DiskModel& from = step.from ? *step.from : *step.to;
        const ReplicaModel& replica = *shard.On(&from);
        candidates.Offer(step, {replica.planned() ? 0.0 : 1.0, replica.voter() ? 0.0 : 1.0,
                                -from.count / from.weight, step.to->count / step.to->weight,
                                from.node == shard.leader ? 1.0 : 0.0});
      }
    }
  }

  // None: nothing is lacking, or a remedy is allowed. Most remedies would crowd a zone, so any
  // other refusal says more.
  std::optional<std::pair<Refusal, std::string>> Obstacle(const ShardModel& shard,
                                                          const NodeModel& reader) const {
    if (Lack(shard, reader) == 0 || (shard.On(reader) && shard.Changes())) return std::nullopt;
    std::optional<std::pair<Refusal, Step>> nearest;
    for (const Step& step : Remedies(shard, reader)) {
      const std::optional<Refusal> refusal = Check(model_, step, traits().urgency);
      if (!refusal) return std::nullopt;
      if (!nearest || nearest->first == Refusal::kZone) nearest = {*refusal, step};
    }
    if (nearest) return {{nearest->first, Describe(model_, nearest->first, nearest->second)}};
    if (const ReplicaModel* learner = shard.On(reader); learner && !learner->disk->open())
      return {
          {Refusal::kNotOpen, Describe(model_, Refusal::kNotOpen, {&shard, {}, learner->disk})}};
    if (shard.InMinority(reader) && shard.MinorityRoom() <= 0) {
      return {{Refusal::kNoTarget,
               "such nodes get only a minority of the voters, so that the store survives without "
               "them; raise replicas"}};
    }
    return {{Refusal::kNoTarget,
             shard.On(reader) ? "its vote would crowd a zone, or be that of another such node"
                              : "other nodes with all_shards hold all replicas; raise replicas"}};
  }

  const NodeZones zones_ = ZonesOf(*model_.view().state);
  std::vector<const NodeModel*> readers_;
};

}  // namespace

std::unique_ptr<PlanGoal> MakeAllShardsGoal(const PlanModel& model) {
  return std::make_unique<AllShardsGoal>(model);
}

std::map<NodeId, std::string> UnmetAllShards(const ClusterView& view) {
  if (view.all_shards.empty()) return {};
  const PlanModel model(view);
  return AllShardsGoal(model).Alarms();
}

}  // namespace decree::rebalance
