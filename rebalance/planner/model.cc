#include "rebalance/planner/model.h"

#include <utility>

#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "rebalance/monitor/quorum.h"
#include "rebalance/move/move_members.h"

namespace decree::rebalance {
namespace {

template <class Key, class Value>
Value ValueOf(const std::map<Key, Value>& values, Key key) {
  const auto found = values.find(key);
  return found == values.end() ? Value() : found->second;
}

template <class Replicas, class Predicate>
auto* Find(Replicas& replicas, Predicate matches) {
  const auto found = std::ranges::find_if(replicas, matches);
  return found == replicas.end() ? nullptr : &*found;
}

template <class Shard>
auto* FindLeft(Shard& shard, const NodeModel* node) {
  const auto left = [node](const ReplicaModel& replica) {
    return replica.planned() && replica.origin.disk && replica.origin.disk->node == node;
  };
  auto* moved = Find(shard.replicas, left);
  return moved ? moved : Find(shard.dropped, left);
}

// A voter that reaches only its leader is kept while the shard has no quorum without it.
bool IsAbandoned(const ClusterView& view, const ShardRecord& shard, const ReplicaPlace& place) {
  if (!view.abandoned_disks.contains(place.disk)) return false;
  const auto works = [&view](const ReplicaPlace& other) {
    return other.voter && ValueOf(view.alive, other.node) &&
           !view.abandoned_disks.contains(other.disk);
  };
  return 2 * std::ranges::count_if(shard.entry.replicas, works) >
         std::ranges::count(shard.entry.replicas, true, &ReplicaPlace::voter);
}

PlannedMove MoveOf(const ShardModel& shard, const ReplicaModel& replica, const Decision& why) {
  PlannedMove move{.goal = why.goal, .fills_new_disk = why.fills_new_disk};
  move.start = {shard.id, shard.epoch, replica.origin.id, {}, {}, why.cause, why.reason};
  if (const DiskModel* from = replica.origin.disk) {
    move.from = from->node->id;
    move.from_disk = from->id;
  }
  if (replica.disk == nullptr) return move;
  move.start.to = replica.node().id;
  move.start.to_disk = replica.disk->id;
  move.bytes = shard.data_bytes;
  move.awaits_room = replica.room == Room::kAfterDepartures;
  if (replica.substitute)
    move.start.reason += "; it keeps its copy, which would go to node " + ToString(move.start.to);
  return move;
}

template <class Item>
std::vector<Item> InOrder(std::multimap<std::size_t, Item> by_decision) {
  std::vector<Item> items;
  items.reserve(by_decision.size());
  for (auto& [decision, item] : by_decision) items.push_back(std::move(item));
  return items;
}

}  // namespace

const ReplicaModel* ShardModel::On(const DiskModel* disk) const {
  return Find(replicas, [disk](const ReplicaModel& replica) { return replica.disk == disk; });
}

const ReplicaModel* ShardModel::On(const NodeModel& node) const {
  return Find(replicas, [&](const ReplicaModel& replica) { return &replica.node() == &node; });
}

const ReplicaModel* ShardModel::Left(const NodeModel& node) const { return FindLeft(*this, &node); }

bool ShardModel::HasQuorum() const {
  int margin = 0;
  for (const ReplicaModel& replica : replicas) {
    if (replica.voter()) margin += replica.live() ? 1 : -1;
  }
  return margin > 0;
}

ZoneCollisions ShardModel::Collisions(const DiskModel* leaving, const DiskModel& disk) const {
  ZoneCollisions collisions;
  if (disk.node->zone_id == 0) return collisions;
  for (const ReplicaModel& replica : replicas) {
    if (replica.disk == leaving || replica.node().zone_id != disk.node->zone_id) continue;
    ++collisions.all;
    collisions.live += replica.live() ? 1 : 0;
  }
  return collisions;
}

int ShardModel::MinorityRoom(const DiskModel* leaving) const {
  int room = static_cast<int>(VotesOf(wanted) / 2);
  if (minority->empty()) return room;
  for (const ReplicaModel& replica : replicas) {
    if (replica.disk != leaving && replica.voter() && InMinority(replica.node())) --room;
  }
  return room;
}

void ShardModel::Apply(const Step& step, std::size_t decision) {
  if (step.kind == Step::Kind::kTransfer) {
    leader = step.to->node;
    transfer_decision = decision;
    return;
  }
  if (step.kind == Step::Kind::kPromotion) {
    promoted = step.to;
    promotion_decision = decision;
    return;
  }
  if (step.from == nullptr) replicas.emplace_back();
  const auto mover = std::ranges::find(replicas, step.from, &ReplicaModel::disk);
  DECREE_CHECK(mover != replicas.end() && step.from != step.to);
  ReplicaModel* former = step.to ? FindLeft(*this, step.to->node) : nullptr;
  // One that is dropped from another disk may have to go: it could be lost or draining.
  if (former && !former->disk && former->origin.disk != step.to) former = nullptr;
  if (!mover->planned()) mover->origin.decision = decision;
  *mover = {step.to, mover->origin, step.room};
  if (step.to == nullptr) {
    dropped.push_back(*mover);
    replicas.erase(mover);
  } else if (former != nullptr && former != &*mover) {
    // No replica leaves a node only for another to take its place: the two exchange their ways.
    std::swap(former->origin, mover->origin);
    if (former->disk == nullptr) std::swap(former->origin.decision, mover->origin.decision);
    former->substitute = !mover->planned();
  }
}

PlanModel::PlanModel(const ClusterView& view) : view_(view), failed_(FailedMovesOf(*view.state)) {
  const PlacementState& state = *view.state;
  for (const auto& [id, node] : state.nodes()) {
    if (node.state != NodeState::kRemoved) AddDisks(node);
  }
  WeighDisks();
  shards_.reserve(state.shards().size() + 1);  // the disks point into it
  for (const ShardRecord& shard : state.shards()) AddShard(shard.id, shard);
  AddShard(kPlacementShard, state.placement());
  constexpr WallMs kRecentMs = 600'000;
  for (const auto& [id, move] : state.moves()) {
    const bool recent = move.finished_ms + kRecentMs > view.time_ms;
    if (!recent || move.stage != Stage::kDone || move.fills()) continue;
    const auto shard = std::ranges::lower_bound(shards_, move.shard, {}, &ShardModel::id);
    if (shard != shards_.end() && shard->id == move.shard) shard->recently_left = move.source.disk;
  }
}

NodeModel& PlanModel::NodeFor(NodeId id) {
  const auto [entry, added] = node_indexes_.try_emplace(id, nodes_.size());
  if (added) nodes_.push_back({.index = nodes_.size(), .id = id});
  return nodes_[entry->second];
}

// A disk that is no longer registered counts as lost.
const DiskModel& PlanModel::DiskFor(const ReplicaPlace& place) {
  NodeModel& node = NodeFor(place.node);
  const auto known = std::ranges::find(node.disks, place.disk, &DiskModel::id);
  return known != node.disks.end() ? **known : AddDisk(node, place.disk);
}

DiskModel& PlanModel::AddDisk(NodeModel& node, Incarnation id) {
  DiskModel& disk = disks_.emplace_back(DiskModel{disks_.size(), id, &node, node.disks.size()});
  if (node.drains || IsAskedAbout(disk)) disk.use = DiskModel::Use::kDraining;
  node.disks.push_back(&disk);
  return disk;
}

void PlanModel::AddDisks(const NodeRecord& record) {
  using enum DiskModel::Health;
  using enum DiskModel::Use;
  const NodeId id = record.id;
  NodeModel& node = NodeFor(id);
  node.zone = record.zone;
  node.zone_id = zone_ids_.try_emplace(record.zone, zone_ids_.size()).first->second;
  node.drains = record.drains() || view_.also_draining.contains(id);
  node.all_shards = view_.all_shards.contains(id);
  node.speed = view_.SpeedOf(id);
  if (view_.node_loads.contains(id)) node.load = view_.node_loads.at(id);
  const bool alive = ValueOf(view_.alive, id);
  const bool reachable = alive && !view_.maintained.contains(id) && !view_.unreachable.contains(id);
  for (const DiskRecord& known : record.disks) {
    DiskModel& disk = AddDisk(node, known.incarnation);
    disk.capacity = known.capacity_bytes;
    disk.used = ValueOf(view_.disk_used_bytes, disk.id);
    disk.leaving = ValueOf(view_.disk_leftover_bytes, disk.id);
    disk.vitals = ValueOf(view_.disk_vitals, disk.id);
    disk.on_probation = view_.HealthOf(id).state == NodeHealth::State::kUnsteady ||
                        view_.recently_high_disks.contains(disk.id);
    const bool good = known.state == DiskState::kOk;
    const bool lost =
        ValueOf(view_.dead_for_good, id) || (!good && !view_.awaited_disks.contains(disk.id));
    if (!lost) disk.health = good && alive ? kLive : kSilent;
    if (known.use != DiskUse::kInUse) disk.use = kDraining;
    if (disk.use == kDraining || record.state != NodeState::kUp || !good || lost) continue;
    disk.use = reachable && !view_.stalled_disks.contains(disk.id) ? kOpen : kClosed;
    node.open = node.open || disk.open();
  }
}

void PlanModel::WeighDisks() {
  double capacities = 0;
  double sharing = 0;
  for (const DiskModel& disk : disks_) {
    if (!disk.has_share()) continue;
    if (disk.capacity == 0) return;
    capacities += static_cast<double>(disk.capacity);
    ++sharing;
  }
  for (DiskModel& disk : disks_) {
    if (disk.has_share()) disk.weight = static_cast<double>(disk.capacity) / (capacities / sharing);
  }
}

void PlanModel::AddShard(ShardId id, const ShardRecord& record) {
  const ShardLoad load = ValueOf(view_.loads, id);
  ShardModel& shard = shards_.emplace_back(ShardModel{shards_.size(), id, record.entry.epoch});
  shard.wanted = view_.state->WantedCopies(id, view_.also_draining);
  const auto [minority, is_new] = minorities_.try_emplace(shard.wanted);
  if (is_new) minority->second = MinorityNodes(*view_.state, view_.all_shards, shard.wanted);
  shard.minority = &minority->second;
  if (load.leader) shard.first_leader = shard.leader = &NodeFor(load.leader);
  shard.data_bytes = load.bytes;
  shard.space = load.space();
  if (const auto failed = failed_.find(id); failed != failed_.end()) {
    SOMETIMES(plan_remembers_a_failed_target);
    shard.failed = &failed->second;
  }
  if (shard.numbered()) {
    auto bytes = static_cast<std::uint64_t>(static_cast<double>(load.bytes) * load.compression);
    if (load.sweeping) bytes >>= load.uncompacted_splits;  // it still counts the other halves
    const std::size_t parts =
        view_.planned_shards ? view_.planned_shards >> view_.state->ranges().RangeOf(id).depth : 1;
    shard.count = std::max(static_cast<double>(parts), CountOfCopy(bytes));
    shard.mebibytes = static_cast<double>(bytes) / (1 << 20);
    shard.ops = load.ops_per_s - load.local_reads_per_s;
    shard.lasting_ops = load.steady_led_per_s.value_or(load.lasting_ops_per_s.value_or(shard.ops));
    shard.lasting_writes = view_.node_speeds.empty() ? 0 : load.steady_writes_per_s;
  }
  AddReplicas(shard, record);
  Account(shard, true);
}

void PlanModel::AddReplicas(ShardModel& shard, const ShardRecord& record) {
  const MoveRecord* move = view_.state->Move(record.active_move);
  shard.busy = move != nullptr;
  const bool counts_as_done = move != nullptr && !move->cancelled && !move->splits();
  bool arrives = counts_as_done && !move->sheds();
  const auto add = [&](const ReplicaPlace& place, bool stuck, bool arriving) -> DiskModel& {
    const DiskModel& disk = DiskFor(place);
    shard.replicas.push_back(
        {&disk, {&disk, place.replica, arriving || place.voter, stuck, arriving}});
    Hold(shard, &disk, true);
    return disks_[disk.index];
  };
  shard.replicas.reserve(record.entry.replicas.size());
  for (const ReplicaPlace& place : record.entry.replicas) {
    DiskModel& disk = disks_[DiskFor(place).index];
    if (shard.numbered()) disk.largest = std::max(disk.largest, shard.space);
    if (counts_as_done && place.replica == move->source.replica) {
      disk.leaving += shard.space;
      continue;
    }
    arrives = arrives && place.replica != move->target.replica;
    const bool stuck = view_.stuck.contains({shard.id, place.replica});
    add(place, stuck || IsAbandoned(view_, record, place), false);
  }
  if (!arrives) return;
  DiskModel& disk = add(move->target, false, true);
  if (shard.numbered()) disk.largest = std::max(disk.largest, shard.space);
  disk.used += shard.space;
  disk.arriving += shard.space;
}

void PlanModel::Hold(const ShardModel& shard, const DiskModel* place, bool holds) {
  if (place == nullptr) return;
  DiskModel& disk = disks_[place->index];
  const auto position = std::ranges::lower_bound(disk.shards, &shard);
  DECREE_CHECK(holds || (position != disk.shards.end() && *position == &shard));
  holds ? disk.shards.insert(position, &shard) : disk.shards.erase(position);
  if (shard.numbered()) holds ? ++disk.replicas : --disk.replicas;
  disk.count += holds ? shard.count : -shard.count;
  disk.mebibytes += holds ? shard.mebibytes : -shard.mebibytes;
}

// Adds or subtracts what the plan does to the shard.
void PlanModel::Account(const ShardModel& shard, bool add) {
  const auto change = [add](auto& sum, auto amount) { sum = add ? sum + amount : sum - amount; };
  for (const auto* replicas : {&shard.replicas, &shard.dropped}) {
    for (const ReplicaModel& replica : *replicas) {
      if (!replica.planned()) continue;
      change(moves_, 1);
      if (replica.disk) change(disks_[replica.disk->index].used, shard.space);
      if (replica.origin.disk) change(disks_[replica.origin.disk->index].leaving, shard.space);
    }
  }
  if (shard.promoted) change(moves_, 1);
  if (shard.leader != shard.first_leader) change(transfers_, 1);
  if (shard.leader && shard.numbered()) change(nodes_[shard.leader->index].leaders, 1);
}

const ReplicaModel* PlanModel::AwayVoter(const ShardModel& shard, const DiskModel* leaving) const {
  return Find(shard.replicas, [&](const ReplicaModel& replica) {
    if (replica.disk == leaving || !replica.voter()) return false;
    const NodeId node = replica.node().id;
    return !replica.live() || view_.stalled_disks.contains(replica.disk->id) ||
           (view_.unreachable.contains(node) && !view_.Linked(shard.leader_id(), node));
  });
}

bool PlanModel::CouldLead(const ShardModel& shard, const ReplicaModel& replica) const {
  const ReplicaPlace place{replica.origin.id, replica.node().id, replica.disk->id};
  return replica.voter() && replica.settled() && replica.live() && replica.disk->open() &&
         UsabilityOf(view_, shard.id, place) == Usability::kUsable;
}

bool PlanModel::RestsFromBalance(const ShardModel& shard) const {
  return shard.failed && view_.time_ms != 0 &&
         view_.time_ms < RestsUntil(*shard.failed, MoveCause::kBalance, shard.data_bytes);
}

bool PlanModel::IsAskedAbout(const DiskModel& disk) const {
  return view_.also_draining.contains(disk.node->id) || disk.id == view_.also_draining_disk;
}

void PlanModel::Apply(const PlanAction& action, std::vector<Decision> decisions) {
  DECREE_CHECK(decisions.size() == action.steps().size());
  auto decision = decisions.begin();
  for (const Step& step : action.steps()) {
    ShardModel& shard = shards_[step.shard->index];
    Account(shard, false);
    shard.Apply(step, decisions_.size());
    Account(shard, true);
    decisions_.push_back(std::move(*decision++));
    if (step.kind != Step::Kind::kMove) continue;
    Hold(shard, step.from, false);
    Hold(shard, step.to, true);
    if (step.room == Room::kAfterDepartures) disks_[step.to->index].room_promised = true;
  }
}

Plan PlanModel::Difference() const {
  std::multimap<std::size_t, PlannedMove> moves;
  std::multimap<std::size_t, PlannedTransfer> transfers;
  for (const ShardModel& shard : shards_) {
    for (const auto* replicas : {&shard.replicas, &shard.dropped}) {
      for (const ReplicaModel& replica : *replicas) {
        const std::size_t why = replica.origin.decision;
        if (replica.planned()) moves.emplace(why, MoveOf(shard, replica, decisions_.at(why)));
      }
    }
    if (const std::size_t why = shard.promotion_decision; shard.promoted) {
      moves.emplace(why, MoveOf(shard, {shard.promoted}, decisions_.at(why)))->second.bytes = 0;
    }
    if (shard.leader == shard.first_leader) continue;
    // The transfer goes first, so it may go to a replica that the plan moves later.
    const ReplicaModel* left = shard.Left(*shard.leader);
    const ReplicaModel* to = left ? left : shard.On(*shard.leader);
    DECREE_CHECK(to != nullptr && shard.first_leader != nullptr);
    const Decision& why = decisions_.at(shard.transfer_decision);
    transfers.emplace(shard.transfer_decision,
                      PlannedTransfer{shard.id, shard.first_leader->id, shard.leader->id,
                                      to->origin.id, why.transfer_cause, why.reason});
  }
  DECREE_CHECK(moves.size() == moves_ && transfers.size() == transfers_);
  return {InOrder(std::move(moves)), InOrder(std::move(transfers))};
}

}  // namespace decree::rebalance
