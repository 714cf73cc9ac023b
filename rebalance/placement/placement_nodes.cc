// Nodes and disks: how they come, change and go.
#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/mark.h"
#include "rebalance/placement/refusal.h"

namespace decree::rebalance {
namespace {

bool IsPowerOfTwo(std::uint32_t n) { return n != 0 && (n & (n - 1)) == 0; }

const DiskRecord* FindDisk(const NodeRecord& node, Incarnation disk) {
  for (const DiskRecord& record : node.disks) {
    if (record.incarnation == disk) return &record;
  }
  return nullptr;
}

bool SharesDisk(const NodeRecord& a, const NodeRecord& b) {
  return std::any_of(a.disks.begin(), a.disks.end(),
                     [&](const DiskRecord& disk) { return FindDisk(b, disk.incarnation); });
}

// Disks keep their place, since their index is their id. New ones are added; one that is not told
// of any more is failed, never silently fresh.
std::vector<DiskRecord> MergeDisks(const NodeRecord& known, const NodeRecord& told, WallMs now) {
  std::vector<DiskRecord> disks = known.disks;
  for (DiskRecord& disk : disks) {
    if (const DiskRecord* said = FindDisk(told, disk.incarnation)) {
      const std::uint64_t capacity = disk.capacity_bytes;
      const DiskUse use = disk.use;
      disk = *said;
      if (!DECREE_BUG(RESTART_ENDS_DISK_DRAIN)) disk.use = use;
      disk.missing_since_ms = 0;
      if (disk.capacity_bytes == 0) disk.capacity_bytes = capacity;  // it does not answer just now
    } else if (disk.state == DiskState::kOk) {
      disk.state = DiskState::kFailed;
      disk.missing_since_ms = std::max<WallMs>(now, 1);
    }
  }
  for (const DiskRecord& disk : told.disks) {
    if (!FindDisk(known, disk.incarnation)) disks.push_back(disk);
  }
  return disks;
}

// For the audit log: "it is back, disk 1 (/mnt/b) is missing".
std::string WhatChanged(const NodeRecord& known, const NodeRecord& next) {
  std::string text;
  const auto say = [&text](bool true_now, const std::string& what) {
    if (true_now) text += (text.empty() ? "" : ", ") + what;
  };
  say(known.dead(), "it is back");
  say(known.rpc != next.rpc, "its address was " + known.rpc);
  say(known.http != next.http, "its HTTP address is " + next.http);
  say(known.zone != next.zone, "its zone is " + (next.zone.empty() ? "none" : next.zone));
  for (std::size_t i = 0; i < next.disks.size(); ++i) {
    const DiskRecord& disk = next.disks[i];
    const std::string name = "disk " + std::to_string(i) + " (" + disk.path + ") ";
    const bool fresh = i >= known.disks.size();
    const bool was_good = !fresh && known.disks[i].state == DiskState::kOk;
    const bool good = disk.state == DiskState::kOk;
    say(fresh, name + "is new");
    say(was_good && !good && disk.use != DiskUse::kRemoved,
        name + (disk.missing_since_ms ? "is missing" : "has failed"));
    say(!fresh && !was_good && good, name + "is back");
    say(was_good && good && known.disks[i].capacity_bytes != disk.capacity_bytes,
        name + "has another size");
  }
  return text;
}

}  // namespace

CommandResult PlacementState::On(const Bootstrap& change, const Moment& now) {
  if (bootstrapped()) {
    const bool again =
        change.cluster == cluster_ && SharesDisk(nodes_.begin()->second, change.first);
    if (again) return Accept(nodes_.begin()->first.value, "done before");
    return Refuse(Errc::kConflict, "the cluster exists already");
  }
  if (!change.cluster || change.first.disks.empty()) {
    return Refuse(Errc::kInvalidArgument, "a cluster needs an id and a first disk");
  }
  if (!IsPowerOfTwo(change.shards) || change.shards > 4096) {
    return Refuse(Errc::kInvalidArgument, "the number of shards must be a power of two up to 4096");
  }
  if (change.replicas < 1 || change.replicas > 5) {
    return Refuse(Errc::kInvalidArgument, "replicas must be 1 to 5");
  }
  cluster_ = change.cluster;
  settings_.replicas = change.replicas;
  AddNode(change.first, now);
  for (std::uint32_t i = 0; i < change.shards; ++i) shards_.emplace_back().id = ShardId{i};
  placement_.id = kPlacementShard;
  PlaceFirstReplicas();
  ranges_ = ShardRanges(change.shards);
  return Accept(1);
}

NodeRecord* PlacementState::FindRegistered(const NodeRecord& told) {
  if (told.id) {
    const auto found = nodes_.find(told.id);
    return found == nodes_.end() ? nullptr : &found->second;
  }
  for (auto& [id, node] : nodes_) {
    if (FindDisk(node, told.disks.front().incarnation)) return &node;
  }
  return nullptr;
}

CommandResult PlacementState::Register(const RegisterNode& change, const Moment& now) {
  if (change.node.disks.empty() || !change.node.disks.front().incarnation) {
    return Refuse(Errc::kInvalidArgument, "a node needs a disk with an incarnation");
  }
  NodeRecord* known = FindRegistered(change.node);
  if (!known && change.node.id && !recovered()) {  // else its decree may have been lost
    return Refuse(Errc::kImpossible, "no node " + ToString(change.node.id) + " in this cluster");
  }
  return known ? UpdateNode(*known, change.node, now) : AddNode(change.node, now);
}

CommandResult PlacementState::AddNode(const NodeRecord& node, const Moment& now) {
  NodeId id = NodeId{1};
  if (!nodes_.empty()) id = node.id ? node.id : nodes_.rbegin()->first.Next();
  NodeRecord& record = nodes_[id];
  record = node;
  record.id = id;
  record.state = NodeState::kUp;
  record.dead_since_ms = 0;
  record.ephemeral = false;
  if (record.name.empty()) record.name = "node-" + ToString(id);
  TouchNode(id);
  TouchMap(now);
  return Accept(id.value);
}

CommandResult PlacementState::UpdateNode(NodeRecord& known, const NodeRecord& told,
                                         const Moment& now) {
  const std::string name = "node " + ToString(known.id);
  if (!SharesDisk(known, told)) {
    return Refuse(Errc::kImpossible, name + " is known by other disks: a wiped node joins as new");
  }
  if (known.state == NodeState::kRemoved) {
    return Refuse(Errc::kImpossible, name + " was removed from this cluster");
  }
  NodeRecord next = told;
  next.id = known.id;
  next.disks = MergeDisks(known, told, now.time_ms);
  next.state = known.state == NodeState::kDead ? NodeState::kUp : known.state;
  next.dead_since_ms = 0;
  next.maintained_until_ms = known.maintained_until_ms;
  next.ephemeral = known.ephemeral;
  if (next.name.empty()) next.name = known.name;
  if (known.dead()) SOMETIMES(placement_dead_node_came_back);
  if (Encode(next) == Encode(known)) return Accept(known.id.value, "nothing new");
  const bool moved = next.rpc != known.rpc || next.http != known.http;
  std::string changes = WhatChanged(known, next);
  known = std::move(next);
  TouchNode(known.id);
  if (moved) TouchMap(now);
  return Accept(known.id.value, std::move(changes));
}

std::optional<Gone> PlacementState::WhyGone(const ReplicaPlace& place) const {
  const NodeRecord* node = Node(place.node);
  if (!node || node->state == NodeState::kRemoved) return Gone{GoneCause::kNodeRemoved, place.node};
  if (node->dead()) return Gone{GoneCause::kNodeDead, place.node};
  const DiskRecord* disk = FindDisk(*node, place.disk);
  if (!disk) return Gone{GoneCause::kDiskUnknown, place.node};
  if (disk->missing_since_ms) return Gone{GoneCause::kDiskMissing, place.node, disk->path};
  if (disk->state == DiskState::kOk) return std::nullopt;
  return Gone{GoneCause::kDiskFailed, place.node, disk->path};
}

bool PlacementState::Steady() const {
  const auto works = [](const DiskRecord& disk) {
    return disk.takes_replicas() || disk.use == DiskUse::kRemoved;
  };
  const auto steady = [&](const auto& item) {
    const NodeRecord& node = item.second;
    if (node.state == NodeState::kRemoved) return true;
    return node.state == NodeState::kUp && node.maintained_until_ms == 0 &&
           std::ranges::all_of(node.disks, works);
  };
  return active_.empty() && approved_.empty() && std::ranges::all_of(nodes_, steady);
}

bool PlacementState::HoldsReplicas(NodeId id, Incarnation disk) const {
  const auto there = [&](const ReplicaPlace& place) {
    return place.node == id && (!disk || place.disk == disk);
  };
  const auto here = [&](const ShardRecord& shard) {
    return std::ranges::any_of(shard.entry.replicas, there);
  };
  if (here(placement_) || std::any_of(shards_.begin(), shards_.end(), here)) return true;
  const auto moving = [&](MoveId move) {
    return there(moves_.at(move).target) || there(moves_.at(move).source);
  };
  return std::any_of(active_.begin(), active_.end(), moving);
}

const DiskRecord* PlacementState::Disk(const ReplicaPlace& place) const {
  const NodeRecord* node = Node(place.node);
  return node ? FindDisk(*node, place.disk) : nullptr;
}

bool PlacementState::IsDraining(const ReplicaPlace& place) const {
  const NodeRecord* node = Node(place.node);
  const DiskRecord* disk = Disk(place);
  return (node && node->drains()) || (disk && disk->use != DiskUse::kInUse);
}

std::size_t PlacementState::CopiesOf(const ShardRecord& shard) const {
  const std::size_t published = shard.entry.replicas.size();
  const MoveRecord* move = Move(shard.active_move);
  if (!move || !move->fills()) return published;
  const auto& replicas = shard.entry.replicas;
  const bool there = std::any_of(replicas.begin(), replicas.end(), [&](const ReplicaPlace& place) {
    return place.replica == move->target.replica;
  });
  return there ? published : published + 1;
}

bool PlacementState::AreEphemeral(const std::set<NodeId>& nodes) const {
  return std::ranges::all_of(nodes, [this](NodeId id) { return Node(id) && Node(id)->ephemeral; });
}

// Every copy of a shard needs a node of its own: those that stay must be as many as its copies, but
// for those that are too many anyway. A copy that is gone and had no vote needs none.
std::string PlacementState::DrainProblem(const std::set<NodeId>& leaving) const {
  const auto stays = [&](const auto& item) {
    const auto& disks = item.second.disks;
    return !leaving.contains(item.first) && item.second.state == NodeState::kUp &&
           std::any_of(disks.begin(), disks.end(),
                       [](const DiskRecord& disk) { return disk.takes_replicas(); });
  };
  const auto left = static_cast<std::size_t>(std::count_if(nodes_.begin(), nodes_.end(), stays));
  // Of ephemeral nodes that stop together, one must stay, even if it has no replica yet.
  if (left == 0 && AreEphemeral(leaving)) {
    return "no other node is up: its copies have nowhere to go";
  }
  const auto problem = [&](const std::string& name, ShardId shard_id) -> std::string {
    const ShardRecord& shard = *Shard(shard_id);
    const auto& replicas = shard.entry.replicas;
    const bool here = std::any_of(replicas.begin(), replicas.end(), [&](const ReplicaPlace& place) {
      return leaving.contains(place.node) && (place.voter || !WhyGone(place));
    });
    const std::size_t stay =
        std::min<std::size_t>(CopiesOf(shard), WantedCopies(shard_id, leaving));
    if (!here || stay <= left) return {};
    if (left == 0) return "no other node is up: its copies have nowhere to go";
    if (AreEphemeral(leaving)) return {};
    if (shard_id == kPlacementShard) {
      return name + " needs " + std::to_string(stay) + " copies, and only " + std::to_string(left) +
             " other nodes are up: add a node, or bring back or drain the dead ones first";
    }
    return name + " has " + std::to_string(stay) + " copies, and " + std::to_string(left) +
           " other nodes are up and stay: add a node, or set replicas to fewer";
  };
  std::string first = problem("the placement group", kPlacementShard);
  for (std::uint32_t i = 0; i < shards_.size() && first.empty(); ++i) {
    first = problem("shard " + ToString(shards_[i].id), shards_[i].id);
  }
  return first;
}

// Death and drain are two facts: a drain of a dead node goes on, its copies replaced elsewhere.
CommandResult PlacementState::DeclareDead(NodeRecord& node, const Moment& now) {
  if (node.dead()) return Accept(0, "it was so already");
  SOMETIMES(placement_node_dead);
  if (node.state == NodeState::kUp) node.state = NodeState::kDead;
  node.dead_since_ms = std::max<WallMs>(now.time_ms, 1);
  TouchNode(node.id);
  return Accept();
}

// Its copies stay where they are, but for those whose switch is decided; and it may lead again.
void PlacementState::EndDrain(NodeRecord& node) {
  if (std::exchange(node.maintained_until_ms, 0) != 0) TouchNode(node.id);
  for (const MoveId id : active_) {
    MoveRecord& move = moves_.at(id);
    const bool leaves = move.cause == MoveCause::kDrain && move.source.node == node.id;
    const DiskRecord* disk = Disk(move.source);
    if (disk && disk->use != DiskUse::kInUse) continue;
    if (leaves && move.stage <= Stage::kSeal) Cancel(move, "the drain was ended");
  }
}

CommandResult PlacementState::On(const SetNodeState& change, const Moment& now) {
  const auto found = nodes_.find(change.node);
  const std::string name = "node " + ToString(change.node);
  if (found == nodes_.end()) return Refuse(Errc::kNotFound, "no " + name);
  NodeRecord& node = found->second;
  if (change.state == NodeState::kUp && node.state != NodeState::kRemoved) EndDrain(node);
  if (node.state == change.state) return Accept(0, "it was so already");
  if (node.state == NodeState::kRemoved) return Refuse(Errc::kImpossible, name + " was removed");
  NodeState next = change.state;
  switch (change.state) {
    case NodeState::kUp:  // only its own report wakes a dead node
      if (node.dead()) next = NodeState::kDead;
      break;
    case NodeState::kDead:
      return DeclareDead(node, now);
    case NodeState::kDraining: {
      if (node.state == NodeState::kDrained) return Accept(0, "it is drained already");
      const std::string problem = DrainProblem({change.node});
      if (!problem.empty()) return Refuse(Errc::kImpossible, problem);
      drains_began_[change.node] = now.time_ms;
      // An undrain ends maintenance first, which is right only if that began during the drain.
      if (rules().drain_ends_maintenance) node.maintained_until_ms = 0;
      break;
    }
    case NodeState::kDrained:
      if (node.state != NodeState::kDraining)
        return Refuse(Errc::kConflict, name + " is not draining");
      [[fallthrough]];
    case NodeState::kRemoved:
      if (HoldsReplicas(change.node)) {
        return Refuse(Errc::kImpossible, name + " still holds replicas: drain it first");
      }
      break;
  }
  node.state = next;
  TouchNode(change.node);
  if (change.state == NodeState::kRemoved) TouchMap(now);
  return Accept();
}

std::optional<WallMs> PlacementState::DrainBegan(NodeId id) const {
  const auto began = drains_began_.find(id);
  return began == drains_began_.end() ? std::nullopt : std::optional(began->second);
}

CommandResult PlacementState::On(const Maintain& change, const Moment& now) {
  const auto found = nodes_.find(change.node);
  const std::string name = "node " + ToString(change.node);
  if (found == nodes_.end()) return Refuse(Errc::kNotFound, "no " + name);
  NodeRecord& node = found->second;
  if (node.state == NodeState::kRemoved) return Refuse(Errc::kImpossible, name + " was removed");
  if (change.for_ms > kLongestMaintenanceMs) {
    return Refuse(Errc::kInvalidArgument, "maintenance lasts a day at most");
  }
  if (node.drains() && !rules().maintains_during_drain) {
    return Refuse(Errc::kConflict, name + " is being drained");
  }
  node.maintained_until_ms = change.for_ms == 0 ? 0 : now.time_ms + change.for_ms;
  TouchNode(change.node);
  return Accept();
}

CommandResult PlacementState::On(const SetEphemeral& change, const Moment& /*now*/) {
  const auto found = nodes_.find(change.node);
  if (found == nodes_.end()) return Refuse(Errc::kNotFound, "no node " + ToString(change.node));
  found->second.ephemeral = change.ephemeral;
  TouchEphemeral(change.node);
  ForgetOldEphemeralNodes();
  return Accept();
}

// Each deploy would otherwise leave records for ever. The newest stay, so that no id is given out
// again, and so does that of node 1, which guards against a second founding.
void PlacementState::ForgetOldEphemeralNodes() {
  constexpr std::size_t kRemembered = 64;
  std::vector<NodeId> removed;
  for (const auto& [id, node] : nodes_) {
    if (node.ephemeral && node.state == NodeState::kRemoved && id != NodeId{1})
      removed.push_back(id);
  }
  removed.resize(removed.size() - std::min(removed.size(), kRemembered));
  for (const auto& [id, move] : moves_) {
    std::erase(removed, move.source.node);
    std::erase(removed, move.target.node);
  }
  for (const NodeId id : removed) {
    const std::vector<DiskRecord>& disks = nodes_.at(id).disks;
    for (std::uint32_t disk = 0; disk < disks.size(); ++disk) TouchDiskUse(id, disk);
    TouchEphemeral(id);
    TouchNode(id);
    nodes_.erase(id);
    drains_began_.erase(id);
  }
}

CommandResult PlacementState::On(const MonitorHistory& change, const Moment& /*now*/) {
  monitor_history_ = change;
  TouchMonitorHistory();
  return Accept();
}

CommandResult PlacementState::On(const SetDiskUse& change, const Moment& /*now*/) {
  const auto found = nodes_.find(change.node);
  const std::string name =
      "disk " + std::to_string(change.disk) + " of node " + ToString(change.node);
  if (found == nodes_.end() || change.disk >= found->second.disks.size()) {
    return Refuse(Errc::kNotFound, name + " does not exist");
  }
  NodeRecord& node = found->second;
  DiskRecord& disk = node.disks[change.disk];
  if (disk.use == change.use) return Accept(0, "it was so already");
  if (disk.use == DiskUse::kRemoved || node.state == NodeState::kRemoved) {
    return Refuse(Errc::kImpossible, name + " was removed");
  }
  if (change.use == DiskUse::kRemoved) {
    if (HoldsReplicas(node.id, disk.incarnation) && !DECREE_BUG(USED_DISK_REMOVED)) {
      return Refuse(Errc::kImpossible, name + " still holds replicas; drain it first");
    }
    const auto remains = [&](const DiskRecord& other) {
      return &other != &disk && other.state == DiskState::kOk && other.use != DiskUse::kRemoved;
    };
    if (std::ranges::none_of(node.disks, remains)) {
      return Refuse(Errc::kImpossible, name + " is its last working disk; remove the node instead");
    }
  }
  SOMETIMES(placement_disk_use_changed);
  disk.use = change.use;
  TouchDiskUse(node.id, change.disk);
  for (const MoveId id : active_) {
    MoveRecord& move = moves_.at(id);
    const bool leaves = move.cause == MoveCause::kDrain && move.source.disk == disk.incarnation;
    if (leaves && !IsDraining(move.source) && move.stage <= Stage::kSeal) {
      Cancel(move, "the drain was ended");
    }
  }
  return Accept();
}

}  // namespace decree::rebalance
