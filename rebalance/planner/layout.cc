#include "rebalance/planner/layout.h"

#include <algorithm>
#include <cmath>
#include <tuple>

#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::rebalance {
namespace {

bool Holds(const std::map<NodeId, bool>& facts, NodeId node) {
  const auto found = facts.find(node);
  return found != facts.end() && found->second;
}

}  // namespace

Layout::Layout(const ClusterView& view, Plan& plan) : view_(view), plan_(plan) {
  AddDisks();
  const PlacementState& state = *view.state;
  shards_.reserve(state.shards().size() + 1);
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
  for (const auto& [id, node] : view_.state->nodes()) {
    if (node.state == NodeState::kRemoved) continue;
    const bool up = node.state == NodeState::kUp && id != view_.also_draining;
    for (const DiskRecord& record : node.disks) {
      DiskLoad disk;
      disk.id = record.incarnation;
      disk.node = id;
      disk.index = static_cast<std::size_t>(&record - node.disks.data());
      disk.zone = node.zone;
      disk.capacity = record.capacity_bytes;
      const auto used = view_.disk_used_bytes.find(disk.id);
      if (used != view_.disk_used_bytes.end()) disk.used = used->second;
      disk.good = record.state == DiskState::kOk;
      disk.awaited = view_.awaited_disks.contains(disk.id);
      disk.counted = up && disk.good && !Holds(view_.dead_for_good, id);
      disk.open = disk.counted && Holds(view_.alive, id) && !view_.maintained.contains(id);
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
    shard.bytes = load->second.bytes;
    shard.ops = load->second.ops_per_s;
    shard.lasting_ops = load->second.lasting_ops_per_s.value_or(shard.ops);
    shard.leader = load->second.leader;
  }
  for (const ReplicaPlace& place : record.entry.replicas) {
    Copy copy;
    copy.replica = place.replica;
    copy.node = place.node;
    copy.incarnation = place.disk;
    copy.voter = place.voter;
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
    disks_[disk].used += shard.bytes;
  }
}

void Layout::Put(ShardLayout& shard, Copy copy) {
  const auto found = index_.find(copy.incarnation);
  copy.disk = found == index_.end() ? kNoDisk : found->second;
  if (shard.numbered() && copy.disk != kNoDisk) {
    DiskLoad& disk = disks_[copy.disk];
    disk.count += shard.count();
    disk.bytes += shard.bytes;
    disk.shards.insert(disk.shards.end(), shard.id);  // at first they come in order
  }
  shard.copies.push_back(std::move(copy));
}

void Layout::Take(ShardLayout& shard, std::size_t index) {
  const DiskIndex at = shard.copies[index].disk;
  if (shard.numbered() && at != kNoDisk) {
    DiskLoad& disk = disks_[at];
    disk.count -= shard.count();
    disk.bytes -= shard.bytes;
    disk.shards.erase(shard.id);
  }
  shard.copies.erase(shard.copies.begin() + static_cast<std::ptrdiff_t>(index));
}

ShardLayout& Layout::Shard(ShardId id) {
  if (id.value < shards_.size() && shards_[id.value].id == id) return shards_[id.value];
  return *std::ranges::lower_bound(shards_, id, {}, &ShardLayout::id);
}

bool Layout::IsLost(const Copy& copy) const {
  if (copy.disk == kNoDisk || Holds(view_.dead_for_good, copy.node)) return true;
  return !disks_[copy.disk].good && !disks_[copy.disk].awaited;
}

bool Layout::IsLive(const Copy& copy) const {
  return !IsLost(copy) && disks_[copy.disk].good && Holds(view_.alive, copy.node);
}

bool Layout::IsDraining(const Copy& copy) const {
  if (copy.node == view_.also_draining) return true;
  const NodeRecord* node = view_.state->Node(copy.node);
  return node && (node->state == NodeState::kDraining || node->state == NodeState::kDrained);
}

bool Layout::RestsFromBalance(const ShardLayout& shard) const {
  return shard.failed && view_.time_ms != 0 &&
         view_.time_ms < RestsUntil(*shard.failed, MoveCause::kBalance, shard.bytes);
}

std::string Layout::WhyFailed(const ShardLayout& shard) const {
  const WallMs until = RestsUntil(*shard.failed, MoveCause::kBalance, shard.bytes);
  return Describe(*shard.failed, RestsFromBalance(shard) ? until : 0, view_.time_ms);
}

const Copy* Layout::AwayVoter(const ShardLayout& shard, const Copy* leaving) const {
  const auto away = std::find_if(shard.copies.begin(), shard.copies.end(), [&](const Copy& copy) {
    return &copy != leaving && copy.voter && !IsLive(copy);
  });
  return away == shard.copies.end() ? nullptr : &*away;
}

std::string Layout::WhyLost(const Copy& copy) const {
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
  const bool node = Holds(view_.alive, voter.node);
  return (node ? "the disk of its voter on node " : "its voter on node ") + ToString(voter.node) +
         (node ? " has failed" : " does not answer");
}

ZoneCollisions Layout::Collisions(const ShardLayout& shard, const Copy* leaving,
                                  const DiskLoad& disk) const {
  ZoneCollisions collisions;
  if (disk.zone.empty()) return collisions;
  for (const Copy& copy : shard.copies) {
    const NodeRecord* node = view_.state->Node(copy.node);
    if (&copy == leaving || !node || node->zone != disk.zone) continue;
    ++collisions.all;
    collisions.live += IsLive(copy);
  }
  return collisions;
}

std::string_view Layout::Obstacle(const ShardLayout& shard, const Copy* leaving,
                                  const DiskLoad& disk) const {
  if (!disk.open) return "not_open";
  for (const Copy& copy : shard.copies) {
    if (&copy == leaving ? copy.incarnation == disk.id : copy.node == disk.node) {
      return "node_holds_replica";
    }
  }
  const auto limit = static_cast<double>(disk.capacity) * kFullShare;
  const bool full = disk.capacity && static_cast<double>(disk.used + shard.bytes) > limit;
  // A copy that is to leave it would stay: no more bytes than there are.
  const bool home = std::any_of(shard.copies.begin(), shard.copies.end(),
                                [&](const Copy& copy) { return IsHome(&copy, disk); });
  return full && !home ? "disk_full" : "";
}

std::string Layout::WhyNot(std::string_view rule, const ShardLayout& shard,
                           const DiskLoad& disk) const {
  const std::string node = "node " + ToString(disk.node);
  const std::string name = "disk " + std::to_string(disk.index) + " of " + node;
  if (rule == "node_holds_replica") return node + " holds a copy already";
  if (rule == "disk_full") {
    const double share =
        static_cast<double>(disk.used + shard.bytes) / static_cast<double>(disk.capacity);
    return name + " would be " + std::to_string(std::lround(share * 100)) +
           " % full, the limit is " + std::to_string(std::lround(kFullShare * 100)) + " %";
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
  return name + " has failed";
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
    if (rule == "disk_full" && (!full || share(disk) < share(*full))) full = &disk;
    if (rule == "not_open" && !holds && !closed) closed = &disk;
  }
  if (full) return WhyNot("disk_full", shard, *full);
  if (closed) return WhyNot("not_open", shard, *closed);
  return "every node has its copy";
}

DiskIndex Layout::BestTarget(const ShardLayout& shard, const Copy* leaving,
                             std::optional<ZoneCollisions> below) const {
  using Rank = std::tuple<bool, ZoneCollisions, double, double, NodeId, Incarnation>;
  std::optional<Rank> best;
  DiskIndex chosen = kNoDisk;
  for (DiskIndex i = 0; i < disks_.size(); ++i) {
    const DiskLoad& disk = disks_[i];
    if (!Obstacle(shard, leaving, disk).empty()) continue;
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
                      MoveCause cause, std::string reason) {
  if (index && Return(shard, *index, to)) return;
  if (index && TakeItsWay(shard, *index, to, reason)) return;
  const Copy leaving = index ? shard.copies[*index] : Copy{};
  if (leaving.planned) disks_[leaving.disk].used -= shard.bytes;
  if (index) Take(shard, *index);
  Copy copy;
  copy.node = disks_[to].node;
  copy.incarnation = disks_[to].id;
  copy.voter = !index || leaving.voter;
  copy.planned = leaving.planned.value_or(plan_.moves.size());
  if (!leaving.planned) PlanLeaving(shard, leaving, cause, std::move(reason)).bytes = shard.bytes;
  StartMove& start = plan_.moves[*copy.planned].start;
  start.to = copy.node;
  start.to_disk = copy.incarnation;
  disks_[to].used += shard.bytes;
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
  disks_[planned.disk].used -= shard.bytes;
  idle_.insert(*planned.planned);
  Take(shard, index);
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

void Layout::PlanPromotion(const ShardLayout& shard, const Copy& learner, const std::string& why) {
  PlannedMove move;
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
  if (found == rejections_.end() || found->second < view_.reasons_a_shard) return true;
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
