#include "server/node/control/recovery/node_inspection.h"

#include <algorithm>
#include <set>

#include "kv/base/unknown_format.h"
#include "server/node/control/startup/metadata_check.h"

namespace decree::node {
namespace {

consensus::Config SoleGenesis(ReplicaId replica, NodeId node) {
  return {.epoch = Epoch{1}, .start = Slot{1}, .voters = {{replica, node}}};
}

class NodeInspection {
 public:
  explicit NodeInspection(const std::vector<store::OfflineDisk*>& disks) { node_.disks = disks; }

  Result<std::optional<InspectedNode>> Run() {
    for (store::OfflineDisk* disk : node_.disks) {
      if (const Status read = ReadMetadata(*disk); !read) return read.error();
    }
    if (!node_.identity.cluster && node_.damaged_metadata.empty()) {
      return Error(Errc::kInvalidArgument,
                   node_.disks.front()->path() + " contains no node data to recover; check --data");
    }
    if (node_.map.nodes.size() > 1) return WithPeers();
    if (const Status read = InspectPlacement(); !read) return read.error();
    const bool never_served = node_.map.shards.empty() && node_.identity.cluster;
    if (node_.map.nodes.size() > 1 || (never_served && !node_.identity.founder)) return WithPeers();
    for (store::OfflineDisk* disk : node_.disks) {
      if (const Status rebuilt = CompleteIdentity(*disk); !rebuilt) return rebuilt.error();
      if (const Status rebuilt = CompleteMetadata(*disk); !rebuilt) return rebuilt.error();
      if (const Status read = InspectShards(*disk); !read) return read.error();
    }
    return std::optional(std::move(node_));
  }

 private:
  const Error* MetadataDamageOf(const store::OfflineDisk& disk) const {
    for (const auto& [damaged, error] : node_.damaged_metadata) {
      if (damaged == &disk) return &error;
    }
    return nullptr;
  }

  Result<std::optional<InspectedNode>> WithPeers() const {
    const auto refusal = [](const store::Disk& disk, const Error& error) {
      return Error(Errc::kImpossible, error.detail() + "; this node has peers, so move " +
                                          disk.path() +
                                          " aside, and start with an empty directory and --join");
    };
    for (const store::OfflineDisk* disk : node_.disks) {
      if (const auto& damage = disk->directory_damage().first()) return refusal(*disk, *damage);
    }
    for (const auto& [disk, error] : node_.damaged_metadata) {
      const auto identity = Catalog(*disk).LoadIdentity();
      if (disk->meta_damage() || !identity || !*identity) return refusal(*disk, error);
    }
    return std::optional<InspectedNode>();
  }

  Status ReadMetadata(store::OfflineDisk& disk) {
    Catalog catalog(disk);
    Status whole = CheckIdentityCoversLog(catalog);
    if (whole) whole = CheckShellsCoverRows(catalog);
    if (!whole && whole.error() != Errc::kCorruption) return whole;
    if (const std::optional<Error>& damage = disk.meta_damage()) whole = *damage;
    if (!whole) node_.damaged_metadata.emplace_back(&disk, whole.error());
    const auto identity = catalog.LoadIdentity();
    if (!identity) return identity.error();
    const auto map = catalog.LoadMap();
    if (!map) return map.error();
    const auto tokens = catalog.LoadTokens();
    if (!tokens) return tokens.error();
    const auto level = catalog.LoadFormatLevel();
    if (!level) return level.error();
    const Identity own = identity->value_or(node_.identity);
    if (node_.identity.cluster && own != node_.identity) return OfAnotherNode(disk);
    node_.identity = own;
    const ShardMap saved_map = map->value_or(ShardMap());
    if (saved_map.version >= node_.map.version && saved_map.cluster) node_.map = saved_map;
    const rebalance::TokenList saved_tokens = tokens->value_or(rebalance::TokenList());
    if (saved_tokens.version > node_.tokens.version) node_.tokens = saved_tokens;
    node_.format_level = std::max(node_.format_level, *level);
    return {};
  }

  static Error OfAnotherNode(const store::Disk& disk) {
    return {Errc::kWrongCluster,
            disk.path() + " belongs to another node than the other directories; check --data"};
  }

  // Including those that only the disk's rows or log still know of. Replica 1 is then assumed to
  // be that of a cluster's only founder. The others have started from a copy.
  Result<std::vector<ReplicaShell>> PlacementShellsOf(store::OfflineDisk& disk) const {
    Result<std::vector<ReplicaShell>> shells = Catalog(disk).LoadShells();
    Result<std::vector<ReplicaKey>> keys = disk.ListRows();
    if (!shells || !keys) return shells ? keys.error() : shells.error();
    std::ranges::copy(disk.log().Replicas(), std::back_inserter(*keys));
    for (const ReplicaKey& key : *keys) {
      if (!MetadataDamageOf(disk) || std::ranges::count(*shells, key, &ReplicaShell::key) > 0)
        continue;
      const bool is_first = key.replica == ReplicaId{1};
      shells->push_back(
          {key, is_first ? SoleGenesis(key.replica, NodeId{1}) : consensus::Config()});
    }
    std::erase_if(*shells, [](const ReplicaShell& shell) {
      return shell.removed || shell.key.shard != kPlacementShard;
    });
    return shells;
  }

  Status InspectPlacement() {
    Epoch newest = node_.map.placement.epoch;
    bool may_be_outdated = false;
    for (store::OfflineDisk* disk : node_.disks) {
      const Result<std::vector<ReplicaShell>> shells = PlacementShellsOf(*disk);
      if (!shells) return shells.error();
      for (const ReplicaShell& shell : *shells) {
        Result<InspectedReplica> inspected = InspectReplica(*disk, shell);
        if (!inspected) return inspected.error();
        const InspectedReplica& replica = node_.replicas.emplace_back(*std::move(inspected));
        if (!replica.facts || !replica.placement || !replica.placement->bootstrapped()) continue;
        const consensus::Config& config = replica.facts->config;
        // Without the end of its log, it may still list a node that the saved map has removed.
        if (replica.placement->Members().size() > 1 &&
            replica.placement->Map().version >= node_.map.version) {
          node_.map = replica.placement->Map();
        }
        if (config.epoch < newest || !config.IsVoter(shell.key.replica)) continue;
        if (replica.may_lack_slots && replica.placement->Map().version < node_.map.version)
          continue;
        newest = config.epoch;
        state_ = replica.placement;
        may_be_outdated = replica.may_lack_slots;
      }
    }
    if (!state_) return {};
    node_.map = state_->Map();
    if (!may_be_outdated || state_->Tokens().version > node_.tokens.version) {
      node_.tokens = state_->Tokens();
    }
    if (!may_be_outdated || state_->format_level() > node_.format_level) {
      node_.format_level = state_->format_level();
    }
    return {};
  }

  // The disks on which the map places this directory's replicas, or else those with its path.
  Result<std::set<Incarnation>> FindIncarnations(store::OfflineDisk& disk) const {
    const Result<std::vector<ReplicaShell>> shells = Catalog(disk).LoadShells();
    Result<std::vector<ReplicaKey>> keys = disk.ListRows();
    if (!shells || !keys) return shells ? keys.error() : shells.error();
    for (const ReplicaShell& shell : *shells) keys->push_back(shell.key);
    std::set<Incarnation> found;
    for (const ReplicaKey& key : *keys) {
      const ShardEntry* const entry = node_.map.cluster ? node_.map.Find(key.shard) : nullptr;
      if (entry == nullptr) continue;
      for (const ReplicaPlace& place : entry->replicas) {
        if (place.replica == key.replica && place.disk) found.insert(place.disk);
      }
    }
    if (!found.empty() || !state_) return found;
    for (const rebalance::DiskRecord& record : state_->Node(node_.map.nodes.front().node)->disks) {
      if (record.path == disk.path()) found.insert(record.incarnation);
    }
    return found;
  }

  // Only its metadata can show that a directory belongs with the others.
  Status CompleteIdentity(store::OfflineDisk& disk) {
    const std::optional<Error>& damage = disk.directory_damage().identity;
    if (!damage) return {};
    const Result<std::optional<Identity>> owner = Catalog(disk).LoadIdentity();
    const Result<std::set<Incarnation>> found = FindIncarnations(disk);
    if (!owner || !found) return owner ? found.error() : owner.error();
    if (found->size() != 1 || (!*owner && node_.disks.size() > 1)) {
      return Error(Errc::kCorruption, damage->detail() + ", and nothing else identifies the disk");
    }
    FormatLevel level = node_.format_level;
    for (const store::OfflineDisk* other : node_.disks) {
      level = std::max(level, other->format_level());
      if (other->incarnation() != *found->begin()) continue;
      return Error(Errc::kInvalidArgument,
                   disk.path() + " is a copy of " + other->path() + "; check --data");
    }
    if (level > kNewestFormatLevel) return UnknownFormat(disk.path(), level, kNewestFormatLevel);
    disk.AssumeIdentity(*found->begin(), level);
    return {};
  }

  // The shells that the disk must have, and lacks.
  Result<std::vector<ReplicaShell>> FindLostShells(store::OfflineDisk& disk,
                                                   const rebalance::PlacementState& state) const {
    const Result<std::vector<ReplicaKey>> rows = disk.ListRows();
    if (!rows) return rows.error();
    std::set<ReplicaKey> keys;
    if (MetadataDamageOf(disk)) keys.insert(rows->begin(), rows->end());
    std::vector<ShardId> shards = node_.map.Ids();
    shards.push_back(kPlacementShard);
    for (const ShardId shard : shards) {
      for (const ReplicaPlace& place : node_.map.Find(shard)->replicas) {
        if (place.disk == disk.incarnation() && place.voter) keys.insert({shard, place.replica});
      }
    }
    std::vector<ReplicaShell> lost;
    for (const ReplicaKey& key : keys) {
      const auto shell = Catalog(disk).LoadShell(key);
      const auto removed = Catalog(disk).LoadTombstone(key.shard);
      if (!shell || !removed) return shell ? removed.error() : shell.error();
      if (*shell) continue;
      // A replica without stored rows replays its log from its first configuration.
      const ShardEntry* const entry = node_.map.Find(key.shard);
      const bool is_root =
          key.shard.value < node_.map.shards.size() || key.shard == kPlacementShard;
      const bool began_alone = is_root && key.replica == ReplicaId{1} &&
                               (state.nodes().size() == 1 || entry->epoch == Epoch{1});
      const bool is_listed = entry != nullptr && std::ranges::count(entry->replicas, key.replica,
                                                                    &ReplicaPlace::replica);
      if (!is_listed && key.replica <= *removed) continue;
      lost.push_back({key, began_alone ? SoleGenesis(key.replica, node_.map.nodes.front().node)
                                       : consensus::Config()});
    }
    return lost;
  }

  Status CompleteMetadata(store::OfflineDisk& disk) {
    Catalog catalog(disk);
    if (!state_) {
      const Error* const damage = MetadataDamageOf(disk);
      if (damage == nullptr) return {};
      // Only its CURRENT file may be damaged.
      if (node_.map.cluster && CheckIdentityCoversLog(catalog) && CheckShellsCoverRows(catalog))
        return {};
      return Error(Errc::kCorruption,
                   damage->detail() + ", and the placement group cannot be read either");
    }
    const rebalance::PlacementState& state = *state_;
    const Result<std::vector<ReplicaShell>> lost = FindLostShells(disk, state);
    if (!lost) return lost.error();
    if (!MetadataDamageOf(disk)) {
      if (lost->empty()) return {};
      node_.damaged_metadata.emplace_back(
          &disk, Error(Errc::kCorruption, disk.path() + "/meta lacks the record of " +
                                              disk.RowsPath(lost->front().key)));
    }
    const rebalance::NodeRecord& record = *state.Node(node_.map.nodes.front().node);
    if (!std::ranges::count(record.disks, disk.incarnation(), &rebalance::DiskRecord::incarnation))
      return OfAnotherNode(disk);
    if (!node_.identity.cluster) {
      const auto roots = static_cast<std::uint32_t>(node_.map.shards.size());
      node_.identity = {state.cluster(), record.id, state.settings().split.automatic ? 0 : roots,
                        state.settings().replicas, state.nodes().size() == 1};
    }
    Status status = catalog.SaveIdentity(node_.identity);
    if (status) status = catalog.SaveFormatLevel(node_.format_level);
    if (status) status = catalog.SaveMap(node_.map);
    if (status) status = catalog.SaveTokens(node_.tokens);
    return status ? catalog.SaveShells(*lost) : status;
  }

  Status InspectShards(store::OfflineDisk& disk) {
    const Result<std::vector<ReplicaShell>> shells = Catalog(disk).LoadShells();
    if (!shells) return shells.error();
    for (const ReplicaShell& shell : *shells) {
      if (shell.removed || shell.key.shard == kPlacementShard) continue;
      Result<InspectedReplica> replica = InspectReplica(disk, shell);
      if (!replica) return replica.error();
      node_.replicas.push_back(*std::move(replica));
    }
    return {};
  }

  InspectedNode node_;
  std::optional<rebalance::PlacementState> state_;  // of the placement group's voter
};

}  // namespace

Result<std::optional<InspectedNode>> InspectNode(const std::vector<store::OfflineDisk*>& disks) {
  DECREE_CHECK(!disks.empty());
  return NodeInspection(disks).Run();
}

}  // namespace decree::node
