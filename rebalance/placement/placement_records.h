// The records of the placement group's state: nodes, disks, shards, moves, decrees and settings.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/api/command.h"
#include "kv/api/shard_map.h"
#include "kv/base/codec.h"
#include "kv/base/ids.h"

namespace decree::rebalance {

enum class NodeState : std::uint8_t { kUp, kDead, kDraining, kDrained, kRemoved, kMax = kRemoved };
enum class DiskState : std::uint8_t { kOk, kFailed, kMax = kFailed };
// What the operator wants of a disk. A draining one is drained once it holds no replica.
enum class DiskUse : std::uint8_t { kInUse, kDraining, kRemoved, kMax = kRemoved };

// Stages of a move, in order (openapi.yaml); kRolledBack is the other end.
enum class Stage : std::uint8_t {
  kIntent,
  kAddLearner,
  kSnapshot,
  kCatchUp,
  kVerify,
  kSeal,
  kActivate,
  kPublish,
  kCleanUp,
  kDone,
  kRolledBack,
  kMax = kRolledBack
};
std::string_view StageName(Stage stage);  // "add_learner"
inline bool IsFinal(Stage s) { return s == Stage::kDone || s == Stage::kRolledBack; }

struct DiskRecord {
  Incarnation incarnation;
  std::string path;
  std::uint64_t capacity_bytes = 0;
  DiskState state = DiskState::kOk;
  // Failed because its node has not named it since then; 0: the node has named it last time. It may
  // come back, so its copies are replaced only after the delay of a dead node.
  WallMs missing_since_ms = 0;
  DiskUse use = DiskUse::kInUse;  // has a row of its own, from format level 5 on
  bool takes_replicas() const { return state == DiskState::kOk && use == DiskUse::kInUse; }
  bool operator==(const DiskRecord&) const = default;
  DECREE_FIELDS(incarnation, path, capacity_bytes, state, missing_since_ms)
};

struct NodeRecord {
  NodeId id;
  std::string name;
  std::string rpc;
  std::string http;
  std::string zone;
  NodeState state = NodeState::kUp;
  std::vector<DiskRecord> disks;  // index = disk id of openapi.yaml
  // When it was declared dead; 0: it is not. A node that dies while it is drained stays kDraining,
  // so that its drain goes on to its end; one that was up is kDead.
  WallMs dead_since_ms = 0;
  // Until then it is under maintenance: it gives up its leaderships and takes none, nor new copies,
  // and those it has are not replaced should it be away.
  WallMs maintained_until_ms = 0;
  bool ephemeral = false;  // has a row of its own, from format level 8 on
  bool dead() const { return dead_since_ms != 0; }
  bool drains() const { return state == NodeState::kDraining || state == NodeState::kDrained; }
  bool maintained(WallMs now) const { return now < maintained_until_ms; }
  bool operator==(const NodeRecord&) const = default;
  DECREE_FIELDS(id, name, rpc, http, zone, state, disks, dead_since_ms, maintained_until_ms)
};

struct ShardRecord {
  ShardEntry entry;        // epoch and replicas as last published
  ReplicaId last_replica;  // highest replica id ever given out in this shard
  MoveId active_move;      // 0: none
  ShardId id = {};         // in the key of its row
  DECREE_FIELDS(entry, last_replica, active_move)
};

// Why a move was proposed; the queue order is repair, drain, balance.
enum class MoveCause : std::uint8_t {
  kFill,
  kRepair,
  kDrain,
  kBalance,
  kOperator,
  kMax = kOperator
};

struct SplitPlan {
  ShardRange range;                 // of the parent, before the split
  std::vector<ReplicaPlace> twins;  // one beside each member, stored under the child's id

  ShardId child() const { return range.Upper().shard; }
  bool operator==(const SplitPlan&) const = default;
  DECREE_FIELDS(range, twins)
};

// A move brings `target` to the shard and, if `source` is set, takes that replica away in the same
// Seal. Without a source it fills up: the target stays a learner until enough are caught up for an
// odd number of voters; the move that completes the set seals it (1 -> 3 is one Seal). Without a
// target it sheds a copy too many, or one that is gone and had no vote: nothing is brought, its
// Seal comes first. A split has neither: it brings twins, and its Split takes the place of the
// Seal.
struct MoveRecord {
  MoveId id;
  ShardId shard;
  Epoch epoch;          // compare-and-set: the epoch the intent was made for
  ReplicaPlace source;  // replica 0: fill-up
  ReplicaPlace target;
  Stage stage = Stage::kIntent;
  bool cancelled = false;  // an operator or a rule asked for rollback; the shard's log decides
  bool paused = false;     // rests until it is resumed or cancelled, if its switch is not decided
  MoveCause cause = MoveCause::kBalance;
  std::string reason;
  std::string error;
  std::uint64_t bytes_total = 0;
  std::uint64_t bytes_done = 0;
  std::optional<std::uint64_t> switch_pause_ms;  // none: not known
  std::string digest;
  WallMs created_ms = 0;
  WallMs finished_ms = 0;
  bool approved = false;   // of an approved plan
  bool keep_rows = false;  // as in CancelMove
  std::string alarm;       // copies of the shard differ, and this move went on; somebody must look
  Trailing<SplitPlan> split = {};  // format level 3
  bool splits() const { return !split->twins.empty(); }
  bool fills() const { return !source.replica && !splits(); }
  bool sheds() const { return !target.replica && !splits(); }
  DECREE_FIELDS(id, shard, epoch, source, target, stage, cancelled, paused, cause, reason, error,
                bytes_total, bytes_done, switch_pause_ms, digest, created_ms, finished_ms, approved,
                keep_rows, alarm, split)
};

struct DecreeRecord {
  std::uint64_t slot = 0;
  WallMs time_ms = 0;
  std::string kind;  // "move_intent", "node_join"...
  std::optional<ShardId> shard;
  MoveId move;
  NodeId proposer;
  std::string reason;
  std::string outcome;  // "ok" or why it was refused
  DECREE_FIELDS(slot, time_ms, kind, shard, move, proposer, reason, outcome)
};

// How a move compares its target with the other replicas (docs/backup-and-recovery.md).
enum class MoveVerify : std::uint8_t { kFull, kChecksums, kMax = kChecksums };
std::string_view MoveVerifyName(MoveVerify verify);  // "checksums"

// What lets the planner split shards (X21, X25). An operator can split one regardless.
struct SplitSettings {
  bool automatic = false;
  std::uint64_t bytes = std::uint64_t{2} << 30;
  std::uint64_t ops_per_s = 10'000;
  bool operator==(const SplitSettings&) const = default;
  DECREE_FIELDS(automatic, bytes, ops_per_s)
};

struct Settings {
  bool rebalance = true;
  bool repair = true;
  bool drain = true;
  std::uint32_t replicas = 3;
  std::uint32_t threshold_percent = 5;
  std::uint64_t move_rate_bytes_per_s = std::uint64_t{64} << 20;
  std::uint32_t moves_per_disk = 2;
  std::uint64_t dead_node_delay_s = 300;
  std::uint64_t switch_wait_ms = 200;
  std::uint64_t move_stall_s = 60;  // a move without progress for so long is given up
  // It has a row of its own. Reaching format level 3 changes it to kChecksums.
  MoveVerify move_verify = MoveVerify::kFull;
  std::vector<std::string> leader_zones;  // has a row of its own, from format level 3 on
  SplitSettings split;                    // likewise
  std::uint32_t disk_high_percent = 90;   // likewise, from format level 5 on
  bool follower_reads = true;             // likewise
  bool disk_high_percent_is_set = false;  // its row exists, and it holds for disks of any size
  bool operator==(const Settings&) const = default;
  DECREE_FIELDS(rebalance, repair, drain, replicas, threshold_percent, move_rate_bytes_per_s,
                moves_per_disk, dead_node_delay_s, switch_wait_ms, move_stall_s)
};

}  // namespace decree::rebalance
