#include "server/node/control/startup/missing_disk_check.h"

#include <algorithm>
#include <optional>
#include <set>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "server/node/control/state/catalog.h"

namespace decree::node {
namespace {

struct DiskInventory {
  NodeId node;
  ShardMap map;  // without a cluster if the node has never served
  std::set<Incarnation> disks;
  std::set<ShardId> shards;  // that have a replica on one of them
};

// A disk whose metadata cannot be read counts as absent, because the start will take it out.
DiskInventory TakeInventory(const std::vector<store::Disk*>& disks) {
  DiskInventory inventory;
  for (store::Disk* disk : disks) {
    Catalog catalog(*disk);
    const Result<std::optional<Identity>> identity = catalog.LoadIdentity();
    const Result<std::optional<ShardMap>> map = catalog.LoadMap();
    const Result<std::vector<ReplicaShell>> shells = catalog.LoadShells();
    if (!identity || !map || !shells) continue;
    const std::optional<Identity>& owner = *identity;
    if (!owner) continue;
    inventory.node = owner->node;
    inventory.disks.insert(disk->incarnation());
    for (const ReplicaShell& shell : *shells) {
      if (!shell.removed) inventory.shards.insert(shell.key.shard);
    }
    const std::optional<ShardMap>& saved = *map;
    if (saved && saved->version >= inventory.map.version) inventory.map = *saved;
  }
  return inventory;
}

// After a crash the saved map may lack the last moves. So a shard that has left the disk which the
// map names may be on the missing one.
bool LacksOnlyCopy(const DiskInventory& inventory, ShardId shard) {
  const ShardEntry* const entry = inventory.map.Find(shard);
  DECREE_CHECK(entry != nullptr);
  bool lacks = false;
  for (const ReplicaPlace& place : entry->replicas) {
    if (!place.voter) continue;
    if (place.node != inventory.node) return false;
    lacks |= !inventory.disks.contains(place.disk) || !inventory.shards.contains(shard);
  }
  return lacks;
}

// "3 shards and the placement group"
std::string NameLackingShards(std::size_t shards, bool placement) {
  DECREE_CHECK(shards > 0 || placement);
  if (shards == 0) return "the placement group";
  return std::to_string(shards) + (shards == 1 ? " shard" : " shards") +
         (placement ? " and the placement group" : "");
}

// A join that is repeated finds the member that it has added.
bool IsEmptied(const rebalance::NodeRecord& member, const rebalance::NodeRecord& joiner) {
  const bool same = member.rpc == joiner.rpc || member.name == joiner.name;
  const auto disks = &rebalance::DiskRecord::incarnation;
  const auto shared = std::ranges::find_first_of(member.disks, joiner.disks, {}, disks, disks);
  return same && member.state != rebalance::NodeState::kRemoved && shared == member.disks.end();
}

std::size_t CountOnlyCopies(const ShardMap& map, NodeId node) {
  return static_cast<std::size_t>(std::ranges::count_if(map.Ids(), [&](ShardId shard) {
    return std::ranges::all_of(map.Find(shard)->replicas, [&](const ReplicaPlace& place) {
      return !place.voter || place.node == node;
    });
  }));
}

}  // namespace

Status CheckJoinerLacksNoOnlyCopy(const rebalance::PlacementState& state,
                                  const rebalance::NodeRecord& joiner) {
  if (joiner.id || joiner.disks.empty() || DECREE_BUG(MOUNT_POINT_ADOPTED)) return {};
  for (const auto& [id, member] : state.nodes()) {
    const std::size_t shards = IsEmptied(member, joiner) ? CountOnlyCopies(state.Map(), id) : 0;
    if (shards == 0) continue;
    return Error(Errc::kImpossible,
                 joiner.disks.front().path + " holds no data, and node " + ToString(id) +
                     ", which has the same address or name, has the only copy of " +
                     NameLackingShards(shards, false) +
                     ". Mount that disk and start again. If it is gone for good, run `decree "
                     "backup --partial DIR`, and restore that or an earlier backup into a new "
                     "cluster");
  }
  return {};
}

Status CheckNoOnlyCopyIsMissing(const std::vector<store::Disk*>& disks, const std::string& path) {
  const DiskInventory inventory = TakeInventory(disks);
  if (!inventory.map.cluster || DECREE_BUG(MOUNT_POINT_ADOPTED)) return {};
  const auto lacks = [&](ShardId shard) { return LacksOnlyCopy(inventory, shard); };
  const auto shards = static_cast<std::size_t>(std::ranges::count_if(inventory.map.Ids(), lacks));
  const bool placement = lacks(kPlacementShard);
  if (shards == 0 && !placement) return {};
  return Error(Errc::kNotFound,
               path + " holds no data, and the only copy of " +
                   NameLackingShards(shards, placement) +
                   " is in a data directory that is missing or was emptied. Mount that disk and "
                   "start again. If it is gone for good, start without " +
                   path +
                   ", run `decree backup --partial DIR`, and restore that or an earlier backup "
                   "into a new cluster");
}

}  // namespace decree::node
