// The state of a cluster, from Node::GetStatus. The fields are those of the admin API.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace decree {

// One node of the cluster.
struct NodeInfo {
  std::uint32_t id = 0;        // from 1
  std::string name;            // as in its options
  std::string zone;            // as in its options
  std::string address;         // host:port for nodes and native clients
  std::string state;           // up, suspect, dead, draining, drained or removed
  std::uint32_t replicas = 0;  // that it holds
  std::uint32_t leaders = 0;   // shards that it leads
  std::uint64_t bytes = 0;     // of its replicas
};

// One copy of a shard.
struct ReplicaInfo {
  std::uint32_t node = 0;  // that holds it
  std::uint32_t disk = 0;  // an index into that node's `dirs`
  bool voter = false;      // false: a learner, which does not vote
};

// One shard. Its sizes are those of the last report, which may be a few seconds old.
struct ShardInfo {
  std::uint32_t id = 0;                 // not consecutive after a split
  std::optional<std::uint32_t> leader;  // a node; unset: none is known
  std::vector<ReplicaInfo> replicas;    // voters and learners
  std::uint64_t keys = 0;               // in one replica
  std::uint64_t bytes = 0;              // of one replica
};

// Scheduled backups, as the placement leader knows them.
struct ScheduledBackupInfo {
  std::string location;  // the URL without its parameters
  // Of this cluster's newest backup; unset: none is known.
  std::optional<std::chrono::system_clock::time_point> time;
  std::string error;  // of the last attempt; empty after a success
};

// The counts, the nodes and the shards are read one after the other.
struct ClusterStatus {
  std::uint32_t leader = 0;                   // the node that leads the placement manager
  std::uint32_t nodes_up = 0;                 // nodes that respond
  std::uint32_t shards_healthy = 0;           // with a leader and all their voters
  std::uint32_t shards_under_replicated = 0;  // with too few live voters
  std::uint32_t shards_leaderless = 0;        // these cannot serve
  std::uint32_t moves_active = 0;             // moves and splits that have not ended
  std::vector<NodeInfo> nodes;                // by id
  std::vector<ShardInfo> shards;              // by id
  // Unset: the leader has no `backup_to`.
  std::optional<ScheduledBackupInfo> backup{};  // NOLINT(*-redundant-member-init): may be left out
  // `restore_if_new` keeps them closed.
  std::vector<std::uint32_t> nodes_awaiting_restore{};  // NOLINT(*-redundant-member-init): likewise
  std::uint32_t shards_unavailable = 0;                 // their usable voters are no majority
};

}  // namespace decree
