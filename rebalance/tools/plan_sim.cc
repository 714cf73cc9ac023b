#include "rebalance/tools/plan_sim.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "rebalance/move/move_members.h"
#include "rebalance/placement/refusal.h"

namespace decree::rebalance {
namespace {

constexpr std::size_t kMostMoves = 1'000'000;  // of one plan

NodeRecord Describe(const NodeShape& shape, std::uint64_t& disks) {
  NodeRecord node;
  for (const std::uint64_t bytes : shape.disk_bytes) {
    node.disks.push_back({Incarnation{++disks}, "disk", bytes, DiskState::kOk});
  }
  node.zone = shape.zone;
  node.rpc = "node-of-disk-" + std::to_string(disks);
  node.http = node.rpc;
  return node;
}

Status ToStatus(const CommandResult& result) {
  if (result.code == Errc::kOk) return {};
  return Error(result.code, result.detail);
}

// No cluster has so many shards, or such a number, as the planner may be tried with: they are put
// into the rows of one that has a single shard, each with so many copies.
Result<PlacementState> WithShards(PlacementState& founded, std::size_t shards, std::size_t copies) {
  std::map<std::string, std::string> rows;
  for (auto& [key, value] : founded.TakeChangedRows()) rows[key] = std::move(*value);
  std::vector<const NodeRecord*> nodes;
  for (const auto& [id, node] : founded.nodes()) nodes.push_back(&node);
  ShardRecord record = *founded.Shard(ShardId{0});
  record.last_replica = ReplicaId{copies};
  for (std::uint32_t i = 0; i < shards; ++i) {
    record.entry.replicas.clear();
    for (std::size_t copy = 0; copy < copies; ++copy) {
      const NodeRecord& node = *nodes[(i + copy * nodes.size() / copies) % nodes.size()];
      const std::size_t disk = i / nodes.size() % node.disks.size();
      record.entry.replicas.push_back(
          {ReplicaId{copy + 1}, node.id, node.disks[disk].incarnation, copy < VotesOf(copies)});
    }
    rows[RowKey(ShardId{i})] = Encode(record);
  }
  return PlacementState::FromRows({rows.begin(), rows.end()});
}

// The smallest shards that could have been the `count` new copies of a disk.
std::uint64_t LeastBytes(std::vector<std::uint64_t> sizes, std::size_t count) {
  std::sort(sizes.begin(), sizes.end());
  std::uint64_t bytes = 0;
  for (std::size_t i = 0; i < std::min(count, sizes.size()); ++i) bytes += sizes[i];
  return bytes;
}

}  // namespace

consensus::Config MembersAfter(const PlacementState& state, const MoveRecord& move,
                               const std::set<NodeId>& all_shards) {
  consensus::Config config;
  const ShardEntry& entry = state.Shard(move.shard)->entry;
  MemberFacts facts;
  facts.wanted = state.WantedCopies(move.shard);
  facts.zones = ZonesOf(state);
  if (move.shard != kPlacementShard) facts.all_shards = all_shards;
  facts.minority = MinorityNodes(state, all_shards, facts.wanted);
  facts.caught_up.insert(move.target.replica);
  for (const ReplicaPlace& place : entry.replicas) {
    (place.voter ? config.voters : config.learners).push_back({place.replica, place.node});
    facts.caught_up.insert(place.replica);
  }
  NextMembers next = MembersAfter(move, config, facts);
  config.epoch = entry.epoch.Next();
  config.voters = std::move(next.voters);
  config.learners = std::move(next.learners);
  return config;
}

std::vector<AdvanceMove> RemainingStages(const PlacementState& state, MoveRecord move,
                                         const std::set<NodeId>& all_shards) {
  const auto config_of = [&](const std::vector<ReplicaPlace>& places) {
    consensus::Config config;
    config.epoch = move.epoch.Next();
    for (const ReplicaPlace& place : places) {
      (place.voter ? config.voters : config.learners).push_back({place.replica, place.node});
    }
    return config;
  };
  std::vector<AdvanceMove> stages;
  for (const Stage stage :
       {Stage::kAddLearner, Stage::kSnapshot, Stage::kCatchUp, Stage::kVerify, Stage::kSeal,
        Stage::kActivate, Stage::kPublish, Stage::kCleanUp, Stage::kDone}) {
    if (!IsLegalSuccessor(move, stage)) continue;
    move.stage = stage;
    AdvanceMove& advance = stages.emplace_back(AdvanceMove{move.id, stage});
    if (stage != Stage::kPublish) continue;
    advance.members = move.splits() ? config_of(state.Shard(move.shard)->entry.replicas)
                                    : MembersAfter(state, move, all_shards);
    if (move.splits()) *advance.child = config_of(move.split->twins);
  }
  return stages;
}

Result<PlanSim> PlanSim::Make(std::uint32_t replicas, const NodeShape& first,
                              const std::vector<ShardShape>& shards) {
  return Found(replicas, {first}, shards, 1);
}

Result<PlanSim> PlanSim::MakeSpread(std::uint32_t replicas, const std::vector<NodeShape>& nodes,
                                    const std::vector<ShardShape>& shards) {
  return Found(replicas, nodes, shards, std::min<std::size_t>(replicas, nodes.size()));
}

Result<PlanSim> PlanSim::Found(std::uint32_t replicas, const std::vector<NodeShape>& nodes,
                               const std::vector<ShardShape>& shards, std::size_t copies) {
  PlanSim sim;
  if (shards.empty()) return Error(Errc::kInvalidArgument, "a cluster needs a shard");
  if (nodes.empty()) return Error(Errc::kInvalidArgument, "a cluster needs a node");
  Bootstrap bootstrap;
  bootstrap.cluster = ClusterId{1};
  bootstrap.shards = 1;
  bootstrap.replicas = replicas;
  bootstrap.first = Describe(nodes.front(), sim.disks_);
  const CommandResult founded = sim.state_.Apply(Slot{++sim.slot_}, 1, {NodeId{1}, bootstrap});
  if (Status done = ToStatus(founded); !done) return done.error();
  for (std::size_t i = 1; i < nodes.size(); ++i) {
    const RegisterNode node{Describe(nodes[i], sim.disks_)};
    const CommandResult joined = sim.state_.Apply(Slot{++sim.slot_}, 1, {NodeId{1}, node});
    if (Status done = ToStatus(joined); !done) return done.error();
  }
  Result<PlacementState> state = WithShards(sim.state_, shards.size(), copies);
  if (!state) return state.error();
  sim.state_ = std::move(*state);
  for (const auto& [id, node] : sim.state_.nodes()) sim.alive_[id] = true;
  for (std::uint32_t i = 0; i < shards.size(); ++i) {
    const NodeId leader = sim.state_.shards()[i].entry.replicas.front().node;
    sim.loads_[ShardId{i}] = {shards[i].bytes, shards[i].ops_per_s, leader};
  }
  return sim;
}

CommandResult PlanSim::Do(PlacementChange change) {
  ++slot_;
  CommandResult result =
      state_.Apply(Slot{slot_}, static_cast<WallMs>(slot_), {NodeId{1}, std::move(change)});
  state_.TakeChangedRows();
  return result;
}

Result<NodeId> PlanSim::AddNode(const NodeShape& shape) {
  const CommandResult result = Do(RegisterNode{Describe(shape, disks_)});
  if (result.code != Errc::kOk) return Error(result.code, result.detail);
  const NodeId id{static_cast<std::uint32_t>(result.version)};
  alive_[id] = true;
  return id;
}

Status PlanSim::SetDraining(NodeId node, bool draining) {
  return ToStatus(
      Do(SetNodeState{node, draining ? NodeState::kDraining : NodeState::kUp, "described"}));
}

Status PlanSim::Kill(NodeId node) {
  if (Status dead = ToStatus(Do(SetNodeState{node, NodeState::kDead, "described"})); !dead) {
    return dead;
  }
  alive_[node] = false;
  return {};
}

// As the node's next report would.
Status PlanSim::Change(NodeId node, const std::function<Status(NodeRecord&)>& change) {
  const NodeRecord* known = state_.Node(node);
  if (!known) return Error(Errc::kNotFound, "no node " + ToString(node));
  if (!alive_.at(node)) return Error(Errc::kImpossible, "node " + ToString(node) + " is dead");
  NodeRecord next = *known;
  if (Status changed = change(next); !changed) return changed;
  return ToStatus(Do(RegisterNode{next}));
}

Status PlanSim::Return(NodeId node) {
  const auto alive = alive_.find(node);
  if (alive == alive_.end()) return Error(Errc::kNotFound, "no node " + ToString(node));
  alive->second = true;
  return Change(node, [](NodeRecord&) { return Status(); });
}

Status PlanSim::AddDisk(NodeId node, std::uint64_t bytes) {
  return Change(node, [&](NodeRecord& record) {
    record.disks.push_back({Incarnation{++disks_}, "disk", bytes, DiskState::kOk});
    return Status();
  });
}

Status PlanSim::FailDisk(NodeId node, std::size_t disk) {
  return Change(node, [&](NodeRecord& record) -> Status {
    if (disk >= record.disks.size()) {
      return Error(Errc::kNotFound, "node " + ToString(node) + " has no such disk");
    }
    record.disks[disk].state = DiskState::kFailed;
    return {};
  });
}

Status PlanSim::SetZone(NodeId node, std::string zone) {
  return Change(node, [&](NodeRecord& record) {
    record.zone = std::move(zone);
    return Status();
  });
}

Status PlanSim::SetReplicas(std::uint32_t replicas) {
  ChangeSettings change;
  change.replicas = replicas;
  return ToStatus(Do(change));
}

bool PlanSim::Lives(const ReplicaPlace& place) const {
  if (!alive_.at(place.node)) return false;
  for (const DiskRecord& disk : state_.Node(place.node)->disks) {
    if (disk.incarnation == place.disk) return disk.state == DiskState::kOk;
  }
  return false;
}

Status PlanSim::Resize(ShardId shard, const ShardShape& shape) {
  const auto load = loads_.find(shard);
  if (load == loads_.end()) return Error(Errc::kNotFound, "no shard " + ToString(shard));
  load->second.bytes = shape.bytes;
  load->second.ops_per_s = shape.ops_per_s;
  return {};
}

std::uint64_t PlanSim::Bytes(ShardId shard) const {
  const auto load = loads_.find(shard);
  return load == loads_.end() ? 0 : load->second.bytes;
}

PlanSim::Copies PlanSim::LivingCopies() const {
  Copies copies;
  for (std::uint32_t i = 0; i < state_.shards().size(); ++i) {
    for (const ReplicaPlace& place : state_.shards()[i].entry.replicas) {
      if (Lives(place)) copies[place.disk][ShardId{i}] = Bytes(ShardId{i});
    }
  }
  return copies;
}

std::vector<PlanSim::DiskCopies> PlanSim::Disks() const {
  const Copies copies = LivingCopies();
  std::vector<DiskCopies> disks;
  for (const auto& [id, node] : state_.nodes()) {
    for (const DiskRecord& disk : node.disks) {
      DiskCopies& all = disks.emplace_back(DiskCopies{id, disk.incarnation});
      const auto held = copies.find(disk.incarnation);
      if (held == copies.end()) continue;
      all.copies = held->second.size();
      for (const auto& [shard, bytes] : held->second) all.bytes += bytes;
    }
  }
  return disks;
}

ClusterView PlanSim::Look() const {
  ClusterView view;
  view.state = &state_;
  view.loads = loads_;
  view.alive = alive_;
  for (const auto& [node, alive] : alive_) view.dead_for_good[node] = !alive;
  for (const DiskCopies& disk : Disks()) view.disk_used_bytes[disk.disk] = disk.bytes;
  return view;
}

// As a Seal with all learners caught up would.
Status PlanSim::Carry(const PlannedMove& planned) {
  StartMove start = planned.start;
  start.epoch = state_.Shard(start.shard)->entry.epoch;
  const CommandResult started = Do(start);
  if (started.code != Errc::kOk) return Error(started.code, started.detail);
  for (const AdvanceMove& advance : RemainingStages(state_, *state_.Move({started.version}))) {
    if (Status done = ToStatus(Do(advance)); !done) return done;
  }
  return {};
}

// A shard whose leader is dead, or no voter of it any more, is led by its first living voter.
void PlanSim::Elect() {
  for (auto& [shard, load] : loads_) {
    const ShardRecord* record = state_.Shard(shard);
    const ReplicaPlace* first = nullptr;
    bool leads = false;
    for (const ReplicaPlace& place : record->entry.replicas) {
      if (!place.voter || !Lives(place)) continue;
      if (!first) first = &place;
      leads = leads || place.node == load.leader;
    }
    if (!leads && first) load.leader = first->node;
  }
}

std::map<NodeId, PlanSim::NodeLeads> PlanSim::Leads() const {
  std::map<NodeId, NodeLeads> leads;
  for (const auto& [node, alive] : alive_) leads[node];
  for (const auto& [shard, load] : loads_) {
    ++leads[load.leader].shards;
    leads[load.leader].ops_per_s += load.ops_per_s;
  }
  return leads;
}

bool PlanSim::CarryAll(const Plan& plan, SettleReport& report) {
  for (const PlannedTransfer& transfer : plan.transfers) {
    loads_[transfer.shard].leader = transfer.to;
    report.transfers.push_back(transfer);
  }
  for (const PlannedMove& move : plan.moves) {
    if (!Carry(move)) return false;
    report.moves.push_back(move);
    report.bytes_moved += move.bytes;
  }
  return true;
}

SettleReport PlanSim::Settle(std::size_t most_rounds) {
  SettleReport report;
  const Copies before = LivingCopies();
  report.spread_before = Spread(Look());
  for (; report.rounds < most_rounds; ++report.rounds) {
    Elect();
    Plan plan = MakePlan(Look(), kMostMoves);
    report.rejected = std::move(plan.rejected);
    report.settled = plan.moves.empty() && plan.transfers.empty();
    if (report.settled || !CarryAll(plan, report)) break;
  }
  report.spread_after = Spread(Look());
  std::vector<std::uint64_t> sizes;
  for (const auto& [shard, load] : loads_) sizes.push_back(load.bytes);
  for (const auto& [disk, copies] : LivingCopies()) {
    const auto had = before.find(disk);
    const std::size_t former = had == before.end() ? 0 : had->second.size();
    if (copies.size() > former) report.bytes_least += LeastBytes(sizes, copies.size() - former);
  }
  return report;
}

}  // namespace decree::rebalance
