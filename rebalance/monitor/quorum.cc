#include "rebalance/monitor/quorum.h"

#include <algorithm>
#include <array>

#include "kv/base/check.h"

namespace decree::rebalance {

Usability UsabilityOf(const ClusterView& view, ShardId shard, const ReplicaPlace& place) {
  const auto alive = view.alive.find(place.node);
  if (alive == view.alive.end() || !alive->second) return Usability::kNodeDown;
  const DiskRecord* disk = view.state->Disk(place);
  const bool disk_works = disk != nullptr && disk->state == DiskState::kOk;
  if (!disk_works || view.unreported.contains({shard, place.replica})) return Usability::kNotOpen;
  if (view.behind.contains({shard, place.replica})) return Usability::kBehind;
  // The placement group writes into the disk's reserve.
  const bool full = shard != kPlacementShard && view.full_disks.contains(place.disk);
  return full ? Usability::kDiskFull : Usability::kUsable;
}

std::string_view NameOf(Usability usability) {
  constexpr std::array kNames = {"ok", "node_down", "not_open", "disk_full", "behind"};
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
  int usable = 0;
  for (const ReplicaPlace& place : record->entry.replicas) {
    if (!place.voter) continue;
    ++voters;
    if (loses_source && place.replica == move->source.replica) continue;
    usable +=
        !stopped.contains(place.node) && UsabilityOf(view, shard, place) == Usability::kUsable;
  }
  // If two usable voters go, the quorum shrinks by only one.
  const bool shrinks = ends_soon && move->sheds() && std::ssize(record->entry.replicas) == voters;
  return usable - (voters / 2 + 1) - (shrinks ? 1 : 0);
}

std::vector<ShardId> GroupsThatWouldStop(const ClusterView& view, const std::set<NodeId>& stopped) {
  std::vector<ShardId> groups{kPlacementShard};
  for (const ShardRecord& shard : view.state->shards()) groups.push_back(shard.id);
  std::erase_if(groups, [&](ShardId id) { return MarginOf(view, id, stopped) >= 0; });
  return groups;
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

}  // namespace decree::rebalance
