// The admin API's moves, plans and decrees. server/openapi.yaml documents the fields.
#pragma once

#include <boost/describe/class.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kv/json/admin_cluster.h"
#include "kv/json/described.h"

namespace decree::admin {

struct Move {
  std::uint64_t id = 0;
  ShardId shard;
  std::optional<std::uint32_t> from;
  std::optional<std::uint32_t> to;
  std::optional<std::uint32_t> from_disk;
  std::optional<std::uint32_t> to_disk;
  std::string stage;
  std::string reason;
  std::string reason_text;
  std::uint64_t bytes_total = 0;
  std::uint64_t bytes_done = 0;
  double bytes_per_s = 0;
  std::optional<double> eta_s;
  std::string kind;
  std::optional<ShardId> child;
  std::uint64_t lag = 0;
  std::optional<std::uint64_t> copies;
  std::optional<std::uint64_t> write_limit_bytes_per_s;
  std::optional<double> switch_pause_ms;
  std::optional<std::string> digest;
  std::optional<std::string> error;
  std::optional<std::string> error_text;
  std::optional<std::uint64_t> created;
  std::optional<std::uint64_t> finished;
  bool paused = false;

  bool done() const { return stage == "done"; }
  bool ended() const { return done() || stage == "rolled_back"; }
  bool splits() const { return kind == "split"; }
};
BOOST_DESCRIBE_STRUCT(Move, (),
                      (id, shard, from, to, from_disk, to_disk, stage, reason, reason_text,
                       bytes_total, bytes_done, bytes_per_s, eta_s, kind, child, lag, copies,
                       write_limit_bytes_per_s, switch_pause_ms, digest, error, error_text, created,
                       finished, paused))

struct Moves {
  std::vector<Move> moves;
};
BOOST_DESCRIBE_STRUCT(Moves, (), (moves))

struct MoveRequest {
  ShardId shard;
  std::uint32_t from = 0;
  std::uint32_t to = 0;
  Omittable<std::uint32_t> from_disk;
  Omittable<std::uint32_t> to_disk;
};
BOOST_DESCRIBE_STRUCT(MoveRequest, (), (shard, from, to, from_disk, to_disk))

struct MovePause {
  bool moves_paused = false;
};
BOOST_DESCRIBE_STRUCT(MovePause, (), (moves_paused))

struct PlannedMove {
  ShardId shard;
  std::optional<std::uint32_t> from;
  std::optional<std::uint32_t> to;
  std::optional<std::uint32_t> from_disk;
  std::optional<std::uint32_t> to_disk;
  std::string goal;
  std::string reason;
  std::string reason_text;
  std::uint64_t bytes = 0;
  double seconds = 0;
};
BOOST_DESCRIBE_STRUCT(PlannedMove, (),
                      (shard, from, to, from_disk, to_disk, goal, reason, reason_text, bytes,
                       seconds))

struct PlannedTransfer {
  ShardId shard;
  std::uint32_t from = 0;
  std::uint32_t to = 0;
  std::string goal;
  std::string reason;
  std::string reason_text;
};
BOOST_DESCRIBE_STRUCT(PlannedTransfer, (), (shard, from, to, goal, reason, reason_text))

struct RejectedMove {
  ShardId shard;
  std::optional<std::uint32_t> from;
  std::optional<std::uint32_t> to;
  std::string rule;
  std::string reason;
  std::string reason_text;
};
BOOST_DESCRIBE_STRUCT(RejectedMove, (), (shard, from, to, rule, reason, reason_text))

struct Plan {
  std::uint64_t id = 0;
  std::vector<PlannedMove> moves;
  bool incomplete = false;
  std::uint64_t more = 0;
  std::vector<PlannedTransfer> transfers;
  std::vector<RejectedMove> rejected;
  std::uint64_t rejected_more = 0;
  std::uint64_t bytes = 0;
  double seconds = 0;
  double spread_before = 0;
  double spread_after = 0;
  std::vector<Node> nodes;
  std::vector<PendingSplit> splits_pending;
};
BOOST_DESCRIBE_STRUCT(Plan, (),
                      (id, moves, incomplete, more, transfers, rejected, rejected_more, bytes,
                       seconds, spread_before, spread_after, nodes, splits_pending))

struct Decree {
  std::uint64_t slot = 0;
  std::uint64_t time = 0;
  std::string kind;
  std::optional<ShardId> shard;
  std::optional<std::uint64_t> move;
  std::uint32_t proposer = 0;
  std::string reason;
  std::string reason_text;
  std::string outcome;
  std::string outcome_text;
};
BOOST_DESCRIBE_STRUCT(Decree, (),
                      (slot, time, kind, shard, move, proposer, reason, reason_text, outcome,
                       outcome_text))

struct Decrees {
  std::vector<Decree> decrees;
};
BOOST_DESCRIBE_STRUCT(Decrees, (), (decrees))

}  // namespace decree::admin
