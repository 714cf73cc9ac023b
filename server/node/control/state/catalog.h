// The small durable facts of a node on one disk: who it is, which replicas live here, which must
// never come back. Consensus messages never create replicas; only a shell written here does.
// Saving waits for a sync, so a serving node does it through Catalogs::Write.
#pragma once

#include <optional>
#include <vector>

#include "consensus/membership.h"
#include "kv/api/shard_map.h"
#include "kv/engine/disk.h"
#include "rebalance/placement/placement.h"
#include "server/node/placement/disk_history.h"

namespace decree::node {

struct Identity {
  ClusterId cluster;
  NodeId node;
  std::uint32_t shards = 0;    // founder only: as in NodeConfig
  std::uint32_t replicas = 0;  // founder only
  bool founder = false;
  // If several nodes founded the cluster. Every member keeps it for a founder that comes late.
  Trailing<rebalance::Founding> founding = {};
  bool operator==(const Identity&) const = default;
  DECREE_FIELDS(cluster, node, shards, replicas, founder, founding)
};

struct ReplicaShell {
  ReplicaKey key;
  consensus::Config genesis;  // before slot 1; empty: a learner that starts from a snapshot
  MoveId move;
  bool removed = false;  // destroyed for good; its rows may still be there
  DECREE_FIELDS(key, genesis, move, removed)
};

class Catalog {
 public:
  explicit Catalog(store::Disk& disk) : disk_(&disk) {}
  store::Disk& disk() const { return *disk_; }

  Result<std::optional<Identity>> LoadIdentity();
  Status SaveIdentity(const Identity& identity);

  // The cluster's level, as far as this node knows. Saving it raises the directory's level first.
  Result<FormatLevel> LoadFormatLevel();
  Status SaveFormatLevel(FormatLevel level);

  Result<std::vector<ReplicaShell>> LoadShells();
  Result<std::optional<ReplicaShell>> LoadShell(ReplicaKey key);
  Status SaveShell(const ReplicaShell& shell);
  Status SaveShells(const std::vector<ReplicaShell>& shells);
  Status SaveShellAndTombstone(const ReplicaShell& shell);  // of a removed replica, with one sync
  Status DropShell(ReplicaKey key);

  // The highest replica id of the shard that was removed from this node, as far as this disk knows.
  // It outlives the data and refuses creation, nothing else: a lower id may well be alive.
  Result<ReplicaId> LoadTombstone(ShardId shard);
  Status SaveTombstone(ShardId shard, ReplicaId removed);

  // The last map this node heard of: where to look for the others after a restart.
  Result<std::optional<ShardMap>> LoadMap();
  Status SaveMap(const ShardMap& map);

  // Of the cluster, as this node last heard of them (token_keeper.h).
  Result<std::optional<rebalance::TokenList>> LoadTokens();
  Status SaveTokens(const rebalance::TokenList& tokens);

  // The other cluster that has a member at this node's address (founder_guard.h).
  Result<std::optional<ClusterId>> LoadClaim();
  Status SaveClaim(ClusterId by);
  Status DropClaim();

  // The node has left its cluster, so this directory holds nothing and must not start again.
  bool WasRemoved();
  Status SaveRemoval();
  // The node has joined, and has not been ready since.
  bool IsNewNode();
  Status SaveNewNode(bool is_new);

  // Empty if none was saved.
  Result<DiskHistory> LoadHistory();
  Status SaveHistory(const DiskHistory& history);

 private:
  store::Disk* disk_;
};

}  // namespace decree::node
