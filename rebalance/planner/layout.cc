#include "rebalance/planner/layout.h"

#include <algorithm>
#include <tuple>

#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "rebalance/monitor/quorum.h"

namespace decree::rebalance {
namespace {

bool Holds(const std::map<NodeId, bool>& facts, NodeId node) {
  const auto found = facts.find(node);
  return found != facts.end() && found->second;
}

template <class Value>
Value ValueOf(const std::map<Incarnation, Value>& values, Incarnation disk) {
  const auto found = values.find(disk);
  return found == values.end() ? Value() : found->second;
}

// A voter that reaches only its leader is kept while the shard has no quorum without it.
bool IsAbandoned(const ClusterView& view, const ShardRecord& shard, const ReplicaPlace& place) {
  if (!view.abandoned_disks.contains(place.disk)) return false;
  const auto works = [&view](const ReplicaPlace& other) {
    return other.voter && Holds(view.alive, other.node) &&
           !view.abandoned_disks.contains(other.disk);
  };
  return 2 * std::ranges::count_if(shard.entry.replicas, works) >
         std::ranges::count(shard.entry.replicas, true, &ReplicaPlace::voter);
}

}  // namespace

Layout::Layout(const ClusterView& view, Plan& plan) : view_(view), plan_(plan) {
  AddDisks();
  const PlacementState& state = *view.state;
  shards_.reserve(state.shards().size() + 1);  // the disks point into it
  for (const ShardRecord& shard : state.shards()) AddShard(shard.id, shard);
  for (const ShardLayout& shard : shards_) mean_count_ += shard.count();
  mean_count_ = shards_.empty() ? 1 : mean_count_ / static_cast<double>(shards_.size());
  DECREE_CHECK(mean_count_ >= 1);
  AddShard(kPlacementShard, state.placement());
  NoteFailedMoves();
}

void Layout::NoteFailedMoves() {
  failed_ = FailedMovesOf(*view_.state);
  for (const auto& [id, failed] : failed_) {
    SOMETIMES(plan_remembers_a_failed_target);
    Shard(id).failed = &failed;
  }
}

void Layout::AddDisks() {
  double capacities = 0;
  bool known = true;
  std::size_t counted = 0;
  std::map<std::string, std::size_t> zone_ids = {{"", 0}};
  for (const auto& [id, node] : view_.state->nodes()) {
    if (node.state == NodeState::kRemoved) continue;
    const bool up = node.state == NodeState::kUp && id != view_.also_draining;
    const bool unsteady = view_.HealthOf(id).state == NodeHealth::State::kUnsteady;
    for (const DiskRecord& record : node.disks) {
      DiskLoad disk;
      disk.id = record.incarnation;
      disk.node = id;
      disk.index = static_cast<std::size_t>(&record - node.disks.data());
      disk.zone = node.zone;
      disk.capacity = record.capacity_bytes;
      disk.first = first_disks_.try_emplace(id, disks_.size()).first->second;
      disk.zone_id = zone_ids.try_emplace(node.zone, zone_ids.size()).first->second;
      disk.used = ValueOf(view_.disk_used_bytes, disk.id);
      disk.leaving = ValueOf(view_.disk_leftover_bytes, disk.id);
      disk.vitals = ValueOf(view_.disk_vitals, disk.id);
      disk.good = record.state == DiskState::kOk;
      disk.awaited = view_.awaited_disks.contains(disk.id);
      disk.lost = Holds(view_.dead_for_good, id) || (!disk.good && !disk.awaited);
      disk.live = !disk.lost && disk.good && Holds(view_.alive, id);
      disk.draining = node.drains() || id == view_.also_draining ||
                      record.use != DiskUse::kInUse || disk.id == view_.also_draining_disk;
      disk.on_probation = unsteady || view_.recently_high_disks.contains(disk.id);
      disk.counted = up && disk.good && !disk.lost && !disk.draining;
      disk.open = disk.counted && Holds(view_.alive, id) && !view_.maintained.contains(id) &&
                  !view_.unreachable.contains(id) && !view_.stalled_disks.contains(disk.id);
      if (disk.counted) {
        capacities += static_cast<double>(disk.capacity);
        known = known && disk.capacity > 0;
        ++counted;
      }
      index_[disk.id] = disks_.size();
      disks_.push_back(std::move(disk));
    }
  }
  if (!known || counted == 0) return;
  const double mean = capacities / static_cast<double>(counted);
  for (DiskLoad& disk : disks_) {
    if (disk.capacity > 0) disk.weight = static_cast<double>(disk.capacity) / mean;
  }
}

void Layout::AddShard(ShardId id, const ShardRecord& record) {
  ShardLayout& shard = shards_.emplace_back();
  shard.id = id;
  shard.epoch = record.entry.epoch;
  if (const auto load = view_.loads.find(id); load != view_.loads.end()) {
    shard.data_bytes = load->second.bytes;
    shard.bytes = static_cast<std::uint64_t>(static_cast<double>(shard.data_bytes) *
                                             load->second.compression);
    shard.space = load->second.space();
    shard.ops = load->second.ops_per_s - load->second.local_reads_per_s;
    shard.lasting_ops =
        load->second.steady_led_per_s.value_or(load->second.lasting_ops_per_s.value_or(shard.ops));
    shard.lasting_writes = load->second.steady_writes_per_s;
    shard.leader = load->second.leader;
    // Its counters still include the keys of the other halves.
    if (load->second.sweeping) shard.bytes >>= load->second.uncompacted_splits;
  }
  if (shard.numbered() && view_.planned_shards > 0) {
    shard.parts =
        static_cast<double>(view_.planned_shards >> view_.state->ranges().RangeOf(id).depth);
  }
  for (const ReplicaPlace& place : record.entry.replicas) {
    Copy copy;
    copy.replica = place.replica;
    copy.node = place.node;
    copy.incarnation = place.disk;
    copy.voter = place.voter;
    copy.stuck = view_.stuck.contains({id, place.replica}) || IsAbandoned(view_, record, place);
    Put(shard, std::move(copy));
  }
  if (!record.active_move) return;
  shard.busy = true;
  ApplyMoveInFlight(shard, *view_.state->Move(record.active_move));
}

void Layout::ApplyMoveInFlight(ShardLayout& shard, const MoveRecord& move) {
  if (move.cancelled || move.splits()) return;
  const auto with = [&](ReplicaId id) {
    return std::find_if(shard.copies.begin(), shard.copies.end(),
                        [id](const Copy& copy) { return copy.replica == id; });
  };
  if (const auto source = with(move.source.replica); source != shard.copies.end()) {
    Take(shard, static_cast<std::size_t>(source - shard.copies.begin()));
  }
  if (move.sheds()) return;
  if (const auto target = with(move.target.replica); target != shard.copies.end()) return;
  Copy copy;
  copy.replica = move.target.replica;
  copy.node = move.target.node;
  copy.incarnation = move.target.disk;
  copy.arriving = true;
  Put(shard, std::move(copy));
  if (const DiskIndex disk = shard.copies.back().disk; disk != kNoDisk) {
    disks_[disk].used += shard.space;
    disks_[disk].arriving += shard.space;
  }
}

void Layout::Put(ShardLayout& shard, Copy copy) {
  const auto found = index_.find(copy.incarnation);
  copy.disk = found == index_.end() ? kNoDisk : found->second;
  if (shard.numbered() && copy.disk != kNoDisk) {
    DiskLoad& disk = disks_[copy.disk];
    disk.count += shard.count();
    disk.bytes += shard.bytes;
    if (!copy.planned) disk.largest = std::max(disk.largest, shard.space);
    disk.shards.insert(std::ranges::lower_bound(disk.shards, &shard), &shard);
  }
  shard.copies.push_back(std::move(copy));
}

void Layout::Take(ShardLayout& shard, std::size_t index) {
  const DiskIndex at = shard.copies[index].disk;
  if (at != kNoDisk && !shard.copies[index].planned) disks_[at].leaving += shard.space;
  if (shard.numbered() && at != kNoDisk) {
    DiskLoad& disk = disks_[at];
    disk.count -= shard.count();
    disk.bytes -= shard.bytes;
    disk.shards.erase(std::ranges::lower_bound(disk.shards, &shard));
  }
  shard.copies.erase(shard.copies.begin() + static_cast<std::ptrdiff_t>(index));
}

ShardLayout& Layout::Shard(ShardId id) {
  if (id.value < shards_.size() && shards_[id.value].id == id) return shards_[id.value];
  return *std::ranges::lower_bound(shards_, id, {}, &ShardLayout::id);
}

DiskIndex Layout::FirstDiskOf(NodeId node) const {
  const auto found = first_disks_.find(node);
  return found == first_disks_.end() ? kNoDisk : found->second;
}

bool Layout::IsLost(const Copy& copy) const {
  return copy.disk == kNoDisk || copy.stuck || disks_[copy.disk].lost;
}

bool Layout::IsLive(const Copy& copy) const { return !IsLost(copy) && disks_[copy.disk].live; }

bool Layout::IsDraining(const Copy& copy) const {
  if (copy.disk != kNoDisk) return disks_[copy.disk].draining;
  return copy.node == view_.also_draining || view_.state->IsDraining({.node = copy.node});
}

std::string Layout::WhyDraining(const Copy& copy) const {
  const bool whole = copy.node == view_.also_draining || view_.state->Node(copy.node)->drains();
  return (whole ? "node " + ToString(copy.node) : NameOf(disks_[copy.disk])) + " is being drained";
}

bool Layout::CouldLead(const ShardLayout& shard, const Copy& copy) const {
  if (!copy.voter || copy.arriving || copy.planned || !IsLive(copy)) return false;
  const ReplicaPlace place{copy.replica, copy.node, copy.incarnation};
  return disks_[copy.disk].open && UsabilityOf(view_, shard.id, place) == Usability::kUsable;
}

bool Layout::RestsFromBalance(const ShardLayout& shard) const {
  return shard.failed && view_.time_ms != 0 &&
         view_.time_ms < RestsUntil(*shard.failed, MoveCause::kBalance, shard.data_bytes);
}

std::string Layout::WhyFailed(const ShardLayout& shard) const {
  const WallMs until = RestsUntil(*shard.failed, MoveCause::kBalance, shard.data_bytes);
  return Describe(*shard.failed, RestsFromBalance(shard) ? until : 0, view_.time_ms);
}

const Copy* Layout::AwayVoter(const ShardLayout& shard, const Copy* leaving) const {
  const auto away = std::find_if(shard.copies.begin(), shard.copies.end(), [&](const Copy& copy) {
    const bool cut_off =
        view_.unreachable.contains(copy.node) && !view_.Linked(shard.leader, copy.node);
    return &copy != leaving && copy.voter &&
           (!IsLive(copy) || cut_off || view_.stalled_disks.contains(copy.incarnation));
  });
  return away == shard.copies.end() ? nullptr : &*away;
}

std::string Layout::WhyLost(const Copy& copy) const {
  if (copy.stuck) return Describe(Gone{GoneCause::kStuck, copy.node});
  const auto why = view_.state->WhyGone({copy.replica, copy.node, copy.incarnation, true});
  return why ? Describe(*why) : "node " + ToString(copy.node) + " is gone";
}

std::string Layout::WhyAwaited(const Copy& copy) const {
  if (IsLost(copy) || IsLive(copy)) return {};
  const std::string name = "node " + ToString(copy.node);
  if (view_.maintained.contains(copy.node)) return name + " is under maintenance";
  const NodeRecord* node = view_.state->Node(copy.node);
  WallMs since = node ? node->dead_since_ms : 0;
  for (const DiskRecord& disk : node ? node->disks : std::vector<DiskRecord>()) {
    if (since == 0 && disk.incarnation == copy.incarnation) since = disk.missing_since_ms;
  }
  if (since == 0) return name + " does not answer";
  const std::string what = WhyLost(copy);
  if (!settings().repair) return what + ", and repair is switched off";
  const WallMs due = since + settings().dead_node_delay_s * 1000;
  const WallMs left = due - std::min(due, view_.time_ms);
  return what + "; if it stays away, its copies are replaced in " +
         std::to_string((left + 999) / 1000) + " s";
}

std::string Layout::NameOf(const DiskLoad& disk) const {
  const std::string node = "node " + ToString(disk.node);
  const NodeRecord* record = view_.state->Node(disk.node);
  const bool alone = record && record->disks.size() == 1;
  return alone ? node : "disk " + std::to_string(disk.index) + " of " + node;
}

std::string Layout::WhyAway(const Copy& voter) const {
  if (voter.stuck) return WhyLost(voter);
  const bool node = Holds(view_.alive, voter.node) && !view_.unreachable.contains(voter.node);
  return (node ? "the disk of its voter on node " : "its voter on node ") + ToString(voter.node) +
         (node ? " has failed" : " does not answer");
}

ZoneCollisions Layout::Collisions(const ShardLayout& shard, const Copy* leaving,
                                  const DiskLoad& disk) const {
  ZoneCollisions collisions;
  if (disk.zone.empty()) return collisions;
  for (const Copy& copy : shard.copies) {
    const DiskIndex at = copy.disk != kNoDisk ? copy.disk : FirstDiskOf(copy.node);
    if (&copy == leaving || at == kNoDisk || disks_[at].zone_id != disk.zone_id) continue;
    ++collisions.all;
    collisions.live += IsLive(copy);
  }
  return collisions;
}

std::string_view Layout::Obstacle(const ShardLayout& shard, const Copy* leaving,
                                  const DiskLoad& disk, Room room) const {
  if (!disk.open) return "not_open";
  for (const Copy& copy : shard.copies) {
    if (&copy == leaving ? copy.incarnation == disk.id : copy.node == disk.node) {
      return "node_holds_replica";
    }
  }
  if (!view_.Linked(shard.leader, disk.node)) return "not_open";
  // A copy that is to leave it would stay: no more bytes than there are.
  for (const Copy& copy : shard.copies) {
    if (!IsHome(&copy, disk)) continue;
    const bool must_leave = plan_.moves[*copy.planned].goal == Goal::kReplicas;
    return must_leave || disk.room_promised ? "in_flight" : "";
  }
  // One more is for the placement group.
  const std::uint64_t most = disk.vitals.max_replicas;
  if (most != 0 && disk.shards.size() + shard.numbered() >= most) return "open_files";
  return disk.UsedAfter(shard.space, room) <= LimitOf(disk, room) ? "" : "disk_full";
}

std::uint64_t Layout::LimitOf(const DiskLoad& disk, Room room) const {
  const DiskLimits limits(settings(), disk.capacity);
  if (room == Room::kForRepair) return limits.ForRepair();
  return room == Room::kForSwap ? limits.ForSwap() : limits.ForTarget();
}

std::string Layout::WhyNot(std::string_view rule, const ShardLayout& shard, const DiskLoad& disk,
                           Room room) const {
  const std::string node = "node " + ToString(disk.node);
  const std::string name = "disk " + std::to_string(disk.index) + " of " + node;
  if (rule == "node_holds_replica") return node + " holds a copy already";
  if (rule == "disk_full") {
    return name + " would be " + DescribeDiskUse(disk.UsedAfter(shard.space, room), disk.capacity) +
           " full, the limit is " + DescribeDiskUse(LimitOf(disk, room), disk.capacity);
  }
  if (rule == "in_flight") return "another move of the shard comes first";
  if (rule == "open_files") {
    return "the limit of open files allows " + std::to_string(disk.vitals.max_replicas) +
           " replicas on " + name + "; raise it (ulimit -n)";
  }
  const NodeRecord* record = view_.state->Node(disk.node);
  const NodeState state = record ? record->state : NodeState::kRemoved;
  if (disk.node == view_.also_draining || state == NodeState::kDraining ||
      state == NodeState::kDrained) {
    return node + " is being drained";
  }
  if (state == NodeState::kDead || Holds(view_.dead_for_good, disk.node)) return node + " is dead";
  if (!Holds(view_.alive, disk.node)) return node + " does not report";
  if (view_.maintained.contains(disk.node)) return node + " is under maintenance";
  if (view_.unreachable.contains(disk.node) || !view_.Linked(shard.leader, disk.node))
    return node + " is cut off from other nodes";
  if (view_.stalled_disks.contains(disk.id)) return NameOf(disk) + " hangs";
  return name + (disk.draining ? " is being drained" : " has failed");
}

std::string Layout::WhyNoTarget(const ShardLayout& shard, const Copy* leaving) const {
  const DiskLoad* closed = nullptr;
  const DiskLoad* full = nullptr;
  const auto share = [](const DiskLoad& disk) {
    return static_cast<double>(disk.used) / static_cast<double>(disk.capacity);
  };
  for (const DiskLoad& disk : disks_) {
    const std::string_view rule = Obstacle(shard, leaving, disk);
    const bool holds = std::any_of(shard.copies.begin(), shard.copies.end(),
                                   [&](const Copy& copy) { return copy.node == disk.node; });
    if (rule == "open_files") return WhyNot(rule, shard, disk);
    if (rule == "disk_full" && (!full || share(disk) < share(*full))) full = &disk;
    if (rule == "not_open" && !holds && !closed) closed = &disk;
  }
  if (full) return WhyNot("disk_full", shard, *full, MostRoomFor(leaving));
  if (closed) return WhyNot("not_open", shard, *closed);
  return "every node has its copy";
}

DiskIndex Layout::BestTarget(const ShardLayout& shard, const Copy* leaving,
                             std::optional<ZoneCollisions> below) const {
  const DiskIndex roomy = BestTargetWithin(Room::kNow, shard, leaving, below);
  const Room most = MostRoomFor(leaving);
  return roomy != kNoDisk || most == Room::kNow ? roomy
                                                : BestTargetWithin(most, shard, leaving, below);
}

DiskIndex Layout::BestTargetWithin(Room room, const ShardLayout& shard, const Copy* leaving,
                                   std::optional<ZoneCollisions> below) const {
  using Rank = std::tuple<bool, ZoneCollisions, double, double, NodeId, Incarnation>;
  std::optional<Rank> best;
  DiskIndex chosen = kNoDisk;
  for (DiskIndex i = 0; i < disks_.size(); ++i) {
    const DiskLoad& disk = disks_[i];
    const bool only_level_counts =
        best && shard.numbered() && !std::get<0>(*best) && std::get<1>(*best).all == 0;
    if (only_level_counts && disk.CountLevel(shard.count()) > std::get<2>(*best)) continue;
    if (!Obstacle(shard, leaving, disk, room).empty()) continue;
    const ZoneCollisions collisions = Collisions(shard, leaving, disk);
    if (below && collisions >= *below) continue;
    const bool weighs = shard.numbered();
    Rank rank{shard.FailedAt(disk.id),
              collisions,
              weighs ? disk.CountLevel(shard.count()) : 0,
              weighs ? disk.ByteLevel(shard.bytes) : 0,
              disk.node,
              disk.id};
    if (best && *best <= rank) continue;
    best = std::move(rank);
    chosen = i;
  }
  return chosen;
}

void Layout::PlanMove(ShardLayout& shard, std::optional<std::size_t> index, DiskIndex to,
                      MoveCause cause, std::string reason, Goal goal, Room room) {
  if (index && Return(shard, *index, to)) return;
  if (index && TakeItsWay(shard, *index, to, reason)) return;
  const Copy leaving = index ? shard.copies[*index] : Copy{};
  if (leaving.planned) disks_[leaving.disk].used -= shard.space;
  if (index) Take(shard, *index);
  Copy copy;
  copy.node = disks_[to].node;
  copy.incarnation = disks_[to].id;
  copy.voter = !index || leaving.voter;
  copy.planned = leaving.planned.value_or(plan_.moves.size());
  if (!leaving.planned) PlanLeaving(shard, leaving, cause, std::move(reason)).goal = goal;
  PlannedMove& move = plan_.moves[*copy.planned];
  move.bytes = shard.data_bytes;
  move.start.to = copy.node;
  move.start.to_disk = copy.incarnation;
  move.awaits_room = room == Room::kAfterDepartures;
  if (move.awaits_room) disks_[to].room_promised = true;
  disks_[to].used += shard.space;
  Put(shard, std::move(copy));
}

// A planned copy where it was before the plan.
Copy Layout::AtHome(const Copy& planned) const {
  const PlannedMove& move = plan_.moves[*planned.planned];
  Copy copy;
  copy.replica = move.start.source;
  copy.node = move.from;
  copy.incarnation = move.from_disk;
  copy.voter = planned.voter;
  return copy;
}

bool Layout::IsHome(const Copy* copy, const DiskLoad& disk) const {
  return copy && copy->planned && plan_.moves[*copy->planned].from_disk == disk.id;
}

bool Layout::Return(ShardLayout& shard, std::size_t index, DiskIndex to) {
  const Copy planned = shard.copies[index];
  if (!IsHome(&planned, disks_[to])) return false;
  disks_[planned.disk].used -= shard.space;
  idle_.insert(*planned.planned);
  Take(shard, index);
  disks_[to].leaving -= shard.space;
  Put(shard, AtHome(planned));
  return true;
}

bool Layout::TakeItsWay(ShardLayout& shard, std::size_t index, DiskIndex to,
                        const std::string& reason) {
  const Copy mover = shard.copies[index];
  const auto stays = std::find_if(shard.copies.begin(), shard.copies.end(),
                                  [&](const Copy& copy) { return IsHome(&copy, disks_[to]); });
  if (mover.planned || stays == shard.copies.end()) return false;
  Copy home = AtHome(*stays);
  Copy gone = *stays;
  gone.voter = mover.voter;
  PlannedMove& move = plan_.moves[*gone.planned];
  move.start.source = mover.replica;
  move.start.reason = reason + "; it keeps its copy, which would go to node " + ToString(gone.node);
  move.from = mover.node;
  move.from_disk = mover.incarnation;
  const auto take = [&](const Copy& from) {
    const auto found =
        std::find_if(shard.copies.begin(), shard.copies.end(),
                     [&](const Copy& copy) { return copy.incarnation == from.incarnation; });
    Take(shard, static_cast<std::size_t>(found - shard.copies.begin()));
  };
  take(gone);
  take(mover);
  disks_[to].leaving -= shard.space;
  Put(shard, std::move(home));
  Put(shard, std::move(gone));
  return true;
}

void Layout::DropIdleMoves() {
  for (auto entry = idle_.rbegin(); entry != idle_.rend(); ++entry) {
    plan_.moves.erase(plan_.moves.begin() + static_cast<std::ptrdiff_t>(*entry));
  }
  idle_.clear();
}

void Layout::PlanShedding(ShardLayout& shard, std::size_t index, MoveCause cause,
                          std::string reason) {
  const Copy leaving = shard.copies[index];
  Take(shard, index);
  PlanLeaving(shard, leaving, cause, std::move(reason));
}

PlannedMove& Layout::PlanLeaving(const ShardLayout& shard, const Copy& leaving, MoveCause cause,
                                 std::string reason) {
  PlannedMove& move = plan_.moves.emplace_back();
  move.start.shard = shard.id;
  move.start.epoch = shard.epoch;
  move.start.source = leaving.replica;
  move.start.cause = cause;
  move.start.reason = std::move(reason);
  move.from = leaving.node;
  move.from_disk = leaving.incarnation;
  return move;
}

void Layout::PlanPromotion(const ShardLayout& shard, const Copy& learner, const std::string& why,
                           Goal goal) {
  PlannedMove move;
  move.goal = goal;
  move.start.shard = shard.id;
  move.start.epoch = shard.epoch;
  move.start.to = learner.node;
  move.start.to_disk = learner.incarnation;
  move.start.cause = MoveCause::kFill;
  move.start.reason = "the learner on node " + ToString(learner.node) + " " + why;
  plan_.moves.push_back(std::move(move));
}

bool Layout::MayReject(ShardId shard) {
  const auto found = rejections_.find(shard);
  if ((found == rejections_.end() ? 0 : found->second) < view_.reasons_a_shard) return true;
  ++plan_.unsaid;
  return false;
}

void Layout::Reject(const ShardLayout& shard, NodeId from, NodeId to, std::string rule,
                    std::string reason) {
  if (!MayReject(shard.id)) return;
  ++rejections_[shard.id];
  plan_.rejected.push_back({shard.id, from, to, std::move(rule), std::move(reason)});
}

double Layout::Spread() const {
  double low = 0, high = 0, sum = 0;
  std::size_t disks = 0;
  for (const DiskLoad& disk : disks_) {
    if (!disk.counted) continue;
    const double level = static_cast<double>(disk.shards.size()) / disk.weight;
    low = disks ? std::min(low, level) : level;
    high = std::max(high, level);
    sum += level;
    ++disks;
  }
  return sum > 0 ? (high - low) / (sum / static_cast<double>(disks)) : 0;
}

}  // namespace decree::rebalance
