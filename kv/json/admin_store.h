// The admin API's checks, compactions, snapshots, tokens and backup state. server/openapi.yaml
// documents the fields.
#pragma once

#include <boost/describe/class.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kv/json/admin_cluster.h"
#include "kv/json/described.h"

namespace decree::admin {

struct CheckedReplica {
  std::uint32_t node = 0;
  std::uint64_t replica = 0;
  std::optional<std::string> digest;
  std::optional<std::string> problem;
  bool reading = false;
  std::optional<std::uint64_t> keys;
  std::optional<std::uint64_t> rows;
};
BOOST_DESCRIBE_STRUCT(CheckedReplica, (), (node, replica, digest, problem, reading, keys, rows))

struct KeyCountMismatch {
  std::string detail;
  std::string advice;
};
BOOST_DESCRIBE_STRUCT(KeyCountMismatch, (), (detail, advice))

struct Check {
  ShardId shard;
  std::uint64_t slot = 0;
  bool equal = false;
  std::optional<KeyCountMismatch> key_count_mismatch;
  std::vector<CheckedReplica> replicas;
};
BOOST_DESCRIBE_STRUCT(Check, (), (shard, slot, equal, key_count_mismatch, replicas))

struct CompactionProblem {
  std::uint32_t node = 0;
  std::string state;
  std::vector<ShardId> shards;
  std::string detail;
};
BOOST_DESCRIBE_STRUCT(CompactionProblem, (), (node, state, shards, detail))

struct Compaction {
  std::uint64_t id = 0;
  std::string state;
  std::uint64_t shards = 0;
  std::uint64_t replicas_total = 0;
  std::uint64_t replicas_done = 0;
  std::uint64_t replicas_skipped = 0;
  std::uint64_t replicas_failed = 0;
  std::uint64_t bytes_before = 0;
  std::uint64_t bytes_after = 0;
  std::vector<CompactionProblem> problems;
};
BOOST_DESCRIBE_STRUCT(Compaction, (),
                      (id, state, shards, replicas_total, replicas_done, replicas_skipped,
                       replicas_failed, bytes_before, bytes_after, problems))

struct Snapshot {
  std::optional<std::string> id;
  std::string prefix;
  double age_s = 0;
  double ttl_s = 0;
  std::optional<std::string> owner;
  std::uint64_t memory_bytes = 0;
  bool keeps_old_data = false;
  std::vector<std::uint32_t> nodes;
};
BOOST_DESCRIBE_STRUCT(Snapshot, (),
                      (id, prefix, age_s, ttl_s, owner, memory_bytes, keeps_old_data, nodes))

struct UnansweredNode {
  std::uint32_t node = 0;
  std::string detail;
};
BOOST_DESCRIBE_STRUCT(UnansweredNode, (), (node, detail))

struct Snapshots {
  std::vector<Snapshot> snapshots;
  Omittable<std::string> note;
  std::vector<UnansweredNode> unanswered;
};
BOOST_DESCRIBE_STRUCT(Snapshots, (), (snapshots, note, unanswered))

struct ReleasedSnapshots {
  std::uint64_t released = 0;
  std::vector<UnansweredNode> unanswered;
};
BOOST_DESCRIBE_STRUCT(ReleasedSnapshots, (), (released, unanswered))

struct Token {
  std::string name;
  std::string role;
  std::string prefix;
  Omittable<std::string> note;
};
BOOST_DESCRIBE_STRUCT(Token, (), (name, role, prefix, note))

struct Tokens {
  std::vector<Token> tokens;
};
BOOST_DESCRIBE_STRUCT(Tokens, (), (tokens))

struct BackupSchedule {
  std::string location;
  std::uint64_t every_ms = 0;
  std::uint64_t time = 0;
  std::string content;
};
BOOST_DESCRIBE_STRUCT(BackupSchedule, (), (location, every_ms, time, content))

struct Store {
  std::string id;
  std::uint64_t generation = 0;
  Restore restore;
  std::string shutdown;
  std::optional<BackupSchedule> schedule;
  std::string settings;
};
BOOST_DESCRIBE_STRUCT(Store, (), (id, generation, restore, shutdown, schedule, settings))

struct StoreChange {
  std::uint64_t attempt = 0;
};
BOOST_DESCRIBE_STRUCT(StoreChange, (), (attempt))

struct Shutdown {
  std::uint64_t number = 0;
  std::string shutdown;
};
BOOST_DESCRIBE_STRUCT(Shutdown, (), (number, shutdown))

}  // namespace decree::admin
