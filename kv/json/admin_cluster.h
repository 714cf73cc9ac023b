// The admin API's view of the cluster, its nodes and its shards. The node writes these structs, and
// every C++ reader reads them. server/openapi.yaml documents the fields.
#pragma once

#include <boost/describe/class.hpp>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "kv/json/described.h"

namespace decree::admin {

struct Alarm {
  std::string kind;
  std::optional<std::uint32_t> node;
  std::optional<ShardId> shard;
  std::optional<std::uint64_t> move;
  Omittable<std::uint32_t> peer;
  Omittable<std::string> limit;
  std::string reason;
  std::string reason_text;
};
BOOST_DESCRIBE_STRUCT(Alarm, (), (kind, node, shard, move, peer, limit, reason, reason_text))

struct PendingRepair {
  std::uint32_t node = 0;
  std::optional<std::uint64_t> disk;
  std::optional<std::uint64_t> starts_in_s;
  std::string reason;
};
BOOST_DESCRIBE_STRUCT(PendingRepair, (), (node, disk, starts_in_s, reason))

struct PendingSplit {
  ShardId shard;
  std::optional<std::uint64_t> starts_in_s;
  std::string rule;
  std::string reason;
};
BOOST_DESCRIBE_STRUCT(PendingSplit, (), (shard, starts_in_s, rule, reason))

struct LastBackup {
  std::string location;
  std::optional<std::uint64_t> time;
  std::optional<std::string> error;
};
BOOST_DESCRIBE_STRUCT(LastBackup, (), (location, time, error))

struct Restore {
  std::string state;
  std::uint64_t attempt = 0;
  std::string backup;
  bool automatic = false;
};
BOOST_DESCRIBE_STRUCT(Restore, (), (state, attempt, backup, automatic))

struct Cluster {
  std::string cluster_id;
  std::uint32_t leader = 0;
  std::uint64_t nodes_up = 0;
  std::uint64_t nodes_total = 0;
  std::uint64_t shards = 0;
  std::uint64_t root_shards = 0;
  std::uint64_t shards_sweeping = 0;
  std::uint64_t shards_compacting = 0;
  std::uint32_t replicas = 0;
  std::uint32_t placement_replicas = 0;
  int failures_tolerated = 0;
  std::map<std::string, std::string> nodes_degraded;
  std::uint64_t shards_healthy = 0;
  std::uint64_t shards_unavailable = 0;
  std::uint64_t shards_under_replicated = 0;
  std::uint64_t shards_leaderless = 0;
  std::uint64_t shards_missing_copies = 0;
  std::uint64_t shards_diverged = 0;
  std::uint64_t shards_zone_majority = 0;
  std::uint64_t replicas_stale = 0;
  std::vector<PendingRepair> repairs_pending;
  std::vector<PendingSplit> splits_pending;
  std::uint64_t moves_active = 0;
  bool moves_paused = false;
  OnOff rebalance;
  OnOff split;
  OnOff repair;
  OnOff drain;
  double spread = 0;
  std::int64_t time = 0;
  std::optional<LastBackup> backup;
  std::vector<std::uint32_t> nodes_awaiting_restore;
  std::vector<Alarm> alarms;
  std::vector<std::string> warnings;
  std::uint32_t format_level = 0;
  bool upgrade_due = false;
  Restore restore;
};
BOOST_DESCRIBE_STRUCT(Cluster, (),
                      (cluster_id, leader, nodes_up, nodes_total, shards, root_shards,
                       shards_sweeping, shards_compacting, replicas, placement_replicas,
                       failures_tolerated, nodes_degraded, shards_healthy, shards_unavailable,
                       shards_under_replicated, shards_leaderless, shards_missing_copies,
                       shards_diverged, shards_zone_majority, replicas_stale, repairs_pending,
                       splits_pending, moves_active, moves_paused, rebalance, split, repair, drain,
                       spread, time, backup, nodes_awaiting_restore, alarms, warnings, format_level,
                       upgrade_due, restore))

struct Disk {
  std::uint32_t id = 0;
  std::string path;
  std::uint64_t capacity_bytes = 0;
  std::uint64_t used_bytes = 0;
  std::string state;
  std::uint64_t replicas = 0;
  std::uint64_t replica_bytes = 0;
  bool high = false;
};
BOOST_DESCRIBE_STRUCT(Disk, (),
                      (id, path, capacity_bytes, used_bytes, state, replicas, replica_bytes, high))

struct Node {
  std::uint32_t id = 0;
  std::string name;
  std::string rpc;
  std::string http;
  std::string zone;
  std::string state;
  std::optional<std::uint64_t> maintained_until;
  std::vector<Disk> disks;
  std::uint64_t replicas = 0;
  std::uint64_t leaders = 0;
  std::uint64_t bytes = 0;
  double ops_per_s = 0;
  Omittable<std::string> admin_http;
  std::optional<double> load;
  double speed = 0;
  bool all_shards = false;
  bool ephemeral = false;
  std::string health;
  bool alive = false;
  bool draining = false;

  bool removed() const { return state == "removed"; }
};
BOOST_DESCRIBE_STRUCT(Node, (),
                      (id, name, rpc, http, zone, state, maintained_until, disks, replicas, leaders,
                       bytes, ops_per_s, admin_http, load, speed, all_shards, ephemeral, health,
                       alive, draining))

struct Nodes {
  std::vector<Node> nodes;
};
BOOST_DESCRIBE_STRUCT(Nodes, (), (nodes))

struct LogLine {
  std::uint64_t time = 0;
  std::string level;
  std::string line;
};
BOOST_DESCRIBE_STRUCT(LogLine, (), (time, level, line))

struct NodeItself {
  std::uint32_t id = 0;
  std::string version;
  bool ready = false;
  std::string settings;
  std::vector<LogLine> log;
  std::string metrics;
};
BOOST_DESCRIBE_STRUCT(NodeItself, (), (id, version, ready, settings, log, metrics))

struct Replica {
  std::uint64_t replica = 0;
  std::uint32_t node = 0;
  std::optional<std::uint32_t> disk;
  std::string role;
  std::string state;
  std::optional<std::uint64_t> applied;

  bool votes() const { return role == "voter"; }
};
BOOST_DESCRIBE_STRUCT(Replica, (), (replica, node, disk, role, state, applied))

struct Shard {
  ShardId id;
  std::optional<std::string> hash_start;
  std::optional<std::string> hash_end;
  std::optional<std::uint32_t> depth;
  bool sweeping = false;
  bool compacting = false;
  std::uint64_t epoch = 0;
  std::optional<std::uint32_t> leader;
  bool available = false;
  std::vector<Replica> replicas;
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0;
  double ops_per_s = 0;
};
BOOST_DESCRIBE_STRUCT(Shard, (),
                      (id, hash_start, hash_end, depth, sweeping, compacting, epoch, leader,
                       available, replicas, keys, bytes, ops_per_s))

struct Shards {
  std::vector<Shard> shards;
};
BOOST_DESCRIBE_STRUCT(Shards, (), (shards))

struct StopCheck {
  bool safe = false;
  std::vector<ShardId> groups;
  std::string reason;
};
BOOST_DESCRIBE_STRUCT(StopCheck, (), (safe, groups, reason))

// The answer to a change of nodes or disks. Other answers can be read as one, for their remarks.
struct Accepted {
  Omittable<std::uint64_t> id;
  Omittable<std::vector<std::uint32_t>> nodes;
  Omittable<std::uint32_t> disk;
  Omittable<bool> draining;
  Omittable<std::string> survives;
  Omittable<std::string> note;
  Omittable<std::string> warning;
};
BOOST_DESCRIBE_STRUCT(Accepted, (), (id, nodes, disk, draining, survives, note, warning))

struct Settings {
  OnOff rebalance;
  OnOff repair;
  OnOff drain;
  std::uint32_t replicas = 0;
  std::uint32_t threshold_percent = 0;
  std::uint64_t move_rate_bytes_per_s = 0;
  std::uint32_t moves_per_disk = 0;
  std::uint64_t dead_node_delay_s = 0;
  std::uint64_t switch_wait_ms = 0;
  std::uint64_t move_stall_s = 0;
  std::string move_verify;
  std::vector<std::string> leader_zones;
  OnOff split;
  std::uint64_t split_bytes = 0;
  std::uint64_t split_ops_per_s = 0;
  std::uint32_t disk_high_percent = 0;
  OnOff follower_reads;
};
BOOST_DESCRIBE_STRUCT(Settings, (),
                      (rebalance, repair, drain, replicas, threshold_percent, move_rate_bytes_per_s,
                       moves_per_disk, dead_node_delay_s, switch_wait_ms, move_stall_s, move_verify,
                       leader_zones, split, split_bytes, split_ops_per_s, disk_high_percent,
                       follower_reads))

struct Upgrade {
  std::uint32_t format_level = 0;
  std::uint32_t previous_format_level = 0;
};
BOOST_DESCRIBE_STRUCT(Upgrade, (), (format_level, previous_format_level))

// application/problem+json
struct Problem {
  std::string title;
  std::uint32_t status = 0;
  std::string detail;
  std::string code;
  bool retryable = false;
  std::string outcome;
};
BOOST_DESCRIBE_STRUCT(Problem, (), (title, status, detail, code, retryable, outcome))

}  // namespace decree::admin
