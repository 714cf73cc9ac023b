#include "rebalance/planner/wording.h"

#include "kv/base/check.h"

namespace decree::rebalance {
namespace {

const char* RuleOf(Refusal refusal) {
  constexpr std::array kRules = {"in_flight",          "unhealthy",   "resting",    "failed_before",
                                 "not_live",           "not_whole",   "no_quorum",  "not_open",
                                 "node_holds_replica", "open_files",  "disk_full",  "zone",
                                 "probation",          "disk_full",   "no_voter",   "no_voter",
                                 "no_target",          "awaits_node", "voter_away", "switched_off",
                                 "load_settles",       "not_better",  "in_turn"};
  static_assert(kRules.size() == static_cast<std::size_t>(Refusal::kInTurn) + 1);
  return kRules.at(static_cast<std::size_t>(refusal));
}

std::string FullNameOf(const DiskModel& disk) {
  return "disk " + std::to_string(disk.number) + " of " + NameOf(*disk.node);
}

bool Holds(const std::map<NodeId, bool>& facts, NodeId node) {
  return facts.contains(node) && facts.at(node);
}

std::string WhyClosed(const ClusterView& view, const ShardModel& shard, const DiskModel& disk) {
  const NodeId id = disk.node->id;
  const std::string node = NameOf(*disk.node);
  const NodeRecord* record = view.state->Node(id);
  if (disk.node->drains) return node + " is being drained";
  if ((record && record->state == NodeState::kDead) || Holds(view.dead_for_good, id))
    return node + " is dead";
  if (!Holds(view.alive, id)) return node + " does not report";
  if (view.maintained.contains(id)) return node + " is under maintenance";
  if (view.unreachable.contains(id) || !view.Linked(shard.leader_id(), id))
    return node + " is cut off from other nodes";
  if (view.stalled_disks.contains(disk.id)) return NameOf(disk) + " hangs";
  const bool draining = disk.use == DiskModel::Use::kDraining;
  return FullNameOf(disk) + (draining ? " is being drained" : " has failed");
}

std::string WhyAway(const PlanModel& model, const ReplicaModel& voter) {
  if (voter.origin.stuck) return WhyLost(model, voter);
  const NodeId id = voter.node().id;
  const bool answers = Holds(model.view().alive, id) && !model.view().unreachable.contains(id);
  const std::string name = "its voter on " + NameOf(voter.node());
  return answers ? "the disk of " + name + " has failed" : name + " does not answer";
}

}  // namespace

std::string NameOf(const NodeModel& node) { return "node " + ToString(node.id); }

std::string NameOf(const DiskModel& disk) {
  return disk.node->disks.size() == 1 ? NameOf(*disk.node) : FullNameOf(disk);
}

std::string WhyLost(const PlanModel& model, const ReplicaModel& replica) {
  const NodeId node = replica.node().id;
  if (replica.origin.stuck) return Describe(Gone{GoneCause::kStuck, node});
  const auto why = model.view().state->WhyGone({replica.origin.id, node, replica.disk->id, true});
  return why ? Describe(*why) : NameOf(replica.node()) + " is gone";
}

std::string WhyAwaited(const PlanModel& model, const ReplicaModel& silent) {
  const ClusterView& view = model.view();
  const NodeId id = silent.node().id;
  if (view.maintained.contains(id)) return NameOf(silent.node()) + " is under maintenance";
  const NodeRecord& node = *view.state->Node(id);
  const WallMs since =
      node.dead() ? node.dead_since_ms : node.disks.at(silent.disk->number).missing_since_ms;
  if (since == 0) return NameOf(silent.node()) + " does not answer";
  const std::string what = WhyLost(model, silent);
  if (!model.settings().repair) return what + ", and repair is switched off";
  const WallMs due = since + model.settings().dead_node_delay_s * 1000;
  const WallMs left = due - std::min(due, view.time_ms);
  return what + "; if it stays away, its copies are replaced in " +
         std::to_string((left + 999) / 1000) + " s";
}

std::string WhyDraining(const DiskModel& disk) {
  return (disk.node->drains ? NameOf(*disk.node) : NameOf(disk)) + " is being drained";
}

std::string Describe(const PlanModel& model, Refusal refusal, const Step& step) {
  const ShardModel& shard = *step.shard;
  switch (refusal) {
    case Refusal::kInFlight:
      return "another move of the shard comes first";
    case Refusal::kDiffers:
      return "its replicas differ, and are kept as evidence";
    case Refusal::kResting:
    case Refusal::kFailedBefore: {
      const WallMs until = RestsUntil(*shard.failed, MoveCause::kBalance, shard.data_bytes);
      const WallMs now = model.view().time_ms;
      return Describe(*shard.failed, model.RestsFromBalance(shard) ? until : 0, now);
    }
    case Refusal::kNotLive:
      return "its copy on " + NameOf(*step.from->node) + " does not answer";
    case Refusal::kNotWhole:
      return WhyAway(model, *model.AwayVoter(shard, step.from));
    case Refusal::kNoQuorum:
      return "too few of its voters are alive to change its members";
    case Refusal::kNotOpen:
      return WhyClosed(model.view(), shard, *step.to);
    case Refusal::kNodeHoldsReplica:
      return NameOf(*step.to->node) + " holds a copy already";
    case Refusal::kOpenFiles:
      return "the limit of open files allows " + std::to_string(step.to->vitals.max_replicas) +
             " replicas on " + FullNameOf(*step.to) + "; raise it (ulimit -n)";
    case Refusal::kDiskFull:
      return FullNameOf(*step.to) + " would be " +
             DescribeDiskUse(UsedAfter(step), step.to->capacity) + " full, the limit is " +
             DescribeDiskUse(LimitOf(model, step), step.to->capacity);
    case Refusal::kZone:
      return "zone " + step.to->node->zone + " has a copy already";
    case Refusal::kProbation:
      return NameOf(*step.to) + " was recently too full or unsteady";
    case Refusal::kReserve:
      return NameOf(*step.to) + " would lack the room to compact it";
    case Refusal::kLeader:
      return "no healthy, preferred node would be left to lead it";
    default:
      FailCheck("a constraint has refused a move", __FILE__, __LINE__, RuleOf(refusal));
  }
}

std::string WhyNoTarget(const PlanModel& model, const ShardModel& shard, const DiskModel* leaving) {
  const DiskModel* closed = nullptr;
  const DiskModel* full = nullptr;
  const auto share = [](const DiskModel& disk) {
    return static_cast<double>(disk.used) / static_cast<double>(disk.capacity);
  };
  for (const DiskModel& disk : model.disks()) {
    const Step step{&shard, leaving, &disk};
    const std::optional<Refusal> refusal = CheckTarget(model, step, Urgency::kRepair);
    if (refusal == Refusal::kOpenFiles) return Describe(model, *refusal, step);
    if (refusal == Refusal::kDiskFull && (!full || share(disk) < share(*full))) full = &disk;
    if (refusal == Refusal::kNotOpen && !closed && !shard.On(*disk.node)) closed = &disk;
  }
  const Room room = !leaving || shard.On(leaving)->lost() ? Room::kForRepair : Room::kNow;
  if (full) return Describe(model, Refusal::kDiskFull, {&shard, leaving, full, {}, room});
  return closed ? WhyClosed(model.view(), shard, *closed) : "every node has its copy";
}

bool Rejections::Wants(const ShardModel& shard) {
  if (counts_[shard.index] < model_.view().reasons_a_shard) return true;
  ++plan_.unsaid;
  return false;
}

void Rejections::Add(const ShardModel& shard, NodeId from, NodeId to, Refusal refusal,
                     std::string reason) {
  if (!Wants(shard)) return;
  ++counts_[shard.index];
  plan_.rejected.push_back({shard.id, from, to, RuleOf(refusal), std::move(reason)});
}

void Rejections::Add(const Step& step, Refusal refusal, const std::string& reason) {
  const auto node = [](const DiskModel* disk) { return disk ? disk->node->id : NodeId(); };
  if (refusal == Refusal::kResting && step.to && step.shard->FailedAt(*step.to))
    refusal = Refusal::kFailedBefore;
  Add(*step.shard, node(step.from), node(step.to), refusal,
      (reason.empty() ? "" : reason + "; ") + Describe(model_, refusal, step));
}

}  // namespace decree::rebalance
