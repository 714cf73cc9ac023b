#include "rebalance/monitor/quorum.h"

#include <algorithm>
#include <array>

#include "kv/base/check.h"

namespace decree::rebalance {
namespace {

// By the replica's own report, whichever voter leads.
Usability OwnUsability(const ClusterView& view, ShardId shard, const ReplicaPlace& place) {
  const auto alive = view.alive.find(place.node);
  if (alive == view.alive.end() || !alive->second) return Usability::kNodeDown;
  const DiskRecord* disk = view.state->Disk(place);
  const bool disk_works = disk != nullptr && disk->state == DiskState::kOk;
  if (view.damaged.contains({shard, place.replica})) return Usability::kDamaged;
  if (!disk_works || view.unreported.contains({shard, place.replica})) return Usability::kNotOpen;
  if (view.behind.contains({shard, place.replica})) return Usability::kBehind;
  // The placement group writes into the disk's reserve.
  const bool full = shard != kPlacementShard && view.full_disks.contains(place.disk);
  if (!full && view.stalled_disks.contains(place.disk)) return Usability::kDiskStalled;
  return full ? Usability::kDiskFull : Usability::kUsable;
}

// Tries every order of failures, which is cheap for the five voters that a group has at most.
int ConnectedMargin(const ClusterView& view, const std::vector<NodeId>& voters, int quorum) {
  int fewest = static_cast<int>(voters.size());
  int most = 0;
  for (const NodeId leader : voters) {
    const auto votes = static_cast<int>(
        std::ranges::count_if(voters, [&](NodeId voter) { return view.Linked(leader, voter); }));
    fewest = std::min(fewest, votes);
    most = std::max(most, votes);
  }
  int margin = most - quorum;
  if (margin <= 0 || fewest == std::ssize(voters)) return margin;
  for (const NodeId failed : voters) {
    std::vector<NodeId> rest = voters;
    std::erase(rest, failed);
    margin = std::min(margin, 1 + std::max(-1, ConnectedMargin(view, rest, quorum)));
  }
  return margin;
}

}  // namespace

Usability UsabilityOf(const ClusterView& view, ShardId shard, const ReplicaPlace& place) {
  const Usability own = OwnUsability(view, shard, place);
  if (own != Usability::kUsable || view.cut_links.empty()) return own;
  const auto load = view.loads.find(shard);
  return load == view.loads.end() || view.Linked(load->second.leader, place.node)
             ? own
             : Usability::kUnreachable;
}

std::string_view NameOf(Usability usability) {
  constexpr std::array kNames = {"ok",     "node_down",   "not_open",     "disk_full",
                                 "behind", "unreachable", "disk_stalled", "damaged"};
  return kNames.at(static_cast<std::size_t>(usability));
}

int MarginOf(const ClusterView& view, ShardId shard, const std::set<NodeId>& stopped) {
  const ShardRecord* record = view.state->Shard(shard);
  DECREE_CHECK(record != nullptr);
  const MoveRecord* move = view.state->Move(record->active_move);
  const bool ends_soon = move != nullptr && move->source.replica && move->stage >= Stage::kVerify &&
                         move->stage < Stage::kPublish && !stopped.empty();
  const bool loses_source = ends_soon && !move->sheds() &&
                            (stopped.contains(move->target.node) ||
                             UsabilityOf(view, shard, move->target) != Usability::kUsable);
  int voters = 0;
  std::vector<NodeId> usable;
  for (const ReplicaPlace& place : record->entry.replicas) {
    if (!place.voter) continue;
    ++voters;
    if (loses_source && place.replica == move->source.replica) continue;
    if (!stopped.contains(place.node) && OwnUsability(view, shard, place) == Usability::kUsable)
      usable.push_back(place.node);
  }
  // If two usable voters go, the quorum shrinks by only one.
  const bool shrinks = ends_soon && move->sheds() && std::ssize(record->entry.replicas) == voters;
  return ConnectedMargin(view, usable, voters / 2 + 1) - (shrinks ? 1 : 0);
}

std::vector<ShardId> GroupsThatWouldStop(const ClusterView& view, const std::set<NodeId>& stopped) {
  std::vector<ShardId> groups{kPlacementShard};
  for (const ShardRecord& shard : view.state->shards()) groups.push_back(shard.id);
  std::erase_if(groups, [&](ShardId id) { return MarginOf(view, id, stopped) >= 0; });
  return groups;
}

std::vector<ShardId> AvoidableAllShardsMajorities(const ClusterView& view) {
  if (view.all_shards.empty()) return {};
  const auto other_nodes = std::ranges::count_if(view.state->nodes(), [&](const auto& entry) {
    const auto& [id, node] = entry;
    return !view.all_shards.contains(id) && node.state == NodeState::kUp &&
           std::ranges::any_of(node.disks, &DiskRecord::takes_replicas);
  });
  const auto votes_elsewhere = [&](const ReplicaPlace& place) {
    return place.voter && !view.all_shards.contains(place.node);
  };
  std::vector<ShardId> shards;
  for (const ShardRecord& shard : view.state->shards()) {
    const std::vector<ReplicaPlace>& replicas = shard.entry.replicas;
    const auto quorum = std::ranges::count_if(replicas, &ReplicaPlace::voter) / 2 + 1;
    if (std::ranges::count_if(replicas, votes_elsewhere) < quorum && other_nodes >= quorum) {
      shards.push_back(shard.id);
    }
  }
  return shards;
}

std::string NameGroups(std::vector<ShardId> groups) {
  constexpr std::size_t kMaxNamed = 16;
  std::string text = std::erase(groups, kPlacementShard) > 0 ? "the placement group" : "";
  if (groups.empty()) return text;
  text += text.empty() ? "shard" : " and shard";
  text += groups.size() > 1 ? "s " : " ";
  for (std::size_t i = 0; i < std::min(groups.size(), kMaxNamed); ++i) {
    text += (i > 0 ? ", " : "") + ToString(groups[i]);
  }
  if (groups.size() <= kMaxNamed) return text;
  return text + " and " + std::to_string(groups.size() - kMaxNamed) + " more";
}

std::string NameNodes(const std::set<NodeId>& nodes) {
  DECREE_CHECK(!nodes.empty());
  std::string text = nodes.size() == 1 ? "node " : "nodes ";
  for (const NodeId node : nodes) text += (node == *nodes.begin() ? "" : ", ") + ToString(node);
  return text;
}

}  // namespace decree::rebalance
