// The commands that change the placement group's state. Their order in PlacementChange is stored.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "consensus/membership.h"
#include "kv/base/format_level.h"
#include "kv/base/token_entry.h"
#include "kv/upgrade/old_levels.h"
#include "rebalance/placement/monitor_history.h"
#include "rebalance/placement/placement_records.h"
#include "rebalance/placement/split_waits.h"
#include "rebalance/placement/store_records.h"

namespace decree::rebalance {

// First decree of a cluster: node 1 holds one replica (id 1, epoch 1) of every shard and of
// placement.
struct Bootstrap {
  ClusterId cluster;
  std::uint32_t shards = 64;
  std::uint32_t replicas = 3;
  NodeRecord first;
  DECREE_FIELDS(cluster, shards, replicas, first)
};
// A node that joins (id 0: one is given; the same first disk incarnation gets the same id again) or
// comes back with new addresses or disks. Answer: the node id in `version`.
struct RegisterNode {
  NodeRecord node;
  DECREE_FIELDS(node)
};
struct SetNodeState {
  NodeId node;
  NodeState state = NodeState::kUp;
  std::string reason;
  DECREE_FIELDS(node, state, reason)
};
// Maintenance for so long, by replicated time; 0 ends it.
struct Maintain {
  NodeId node;
  std::uint64_t for_ms = 0;
  std::string reason;
  DECREE_FIELDS(node, for_ms, reason)
};
// Compare-and-set on the epoch; one active move a shard. The target replica id is given out here. A
// fill-up to a node that holds a learner of the shard already promotes that learner: no new
// replica. Answer: the move id in `version`.
struct StartMove {
  ShardId shard;
  Epoch epoch;
  ReplicaId source;     // 0: fill-up
  NodeId to;            // 0: sheds `source`: a copy too many, or one without a vote that is gone
  Incarnation to_disk;  // 0: the node's first good disk
  MoveCause cause = MoveCause::kOperator;
  std::string reason;
  bool operator==(const StartMove&) const = default;
  DECREE_FIELDS(shard, epoch, source, to, to_disk, cause, reason)
};
// Level 3. Like StartMove, it takes the shard's one move by compare-and-set on the epoch.
struct StartSplit {
  ShardId shard;
  Epoch epoch;
  MoveCause cause = MoveCause::kOperator;
  std::string reason;
  DECREE_FIELDS(shard, epoch, cause, reason)
};

// The move reached `stage`; refused unless it is a legal successor of the present one, and a repeat
// changes nothing. kPublish, and kRolledBack of a promotion, carry what the shard's own log says
// its members are now.
struct AdvanceMove {
  MoveId move;
  Stage stage = Stage::kIntent;
  std::string note;  // error for kRolledBack; digest for kSeal, or for kPublish of a learner
  std::uint64_t bytes_total = 0;
  std::uint64_t bytes_done = 0;  // kRolledBack: what had come by then
  std::optional<std::uint64_t> switch_pause_ms;
  std::optional<consensus::Config> members;
  std::string alarm;                                 // as in MoveRecord
  Trailing<std::optional<consensus::Config>> child;  // kPublish of a split
  DECREE_FIELDS(move, stage, note, bytes_total, bytes_done, switch_pause_ms, members, alarm, child)
};
struct CancelMove {
  MoveId move;
  std::string reason;
  bool keep_rows = false;  // the target's rows are evidence: they are put aside, not removed
  DECREE_FIELDS(move, reason, keep_rows)
};
// A paused move takes no further step and no further rows until it is resumed; a cancel ends the
// pause, too.
struct PauseMove {
  MoveId move;
  bool paused = true;  // false: resume
  std::string reason;
  DECREE_FIELDS(move, paused, reason)
};
// A plan that was shown shall run as such, whatever the planner is allowed by the settings: each
// move starts when there is room, if its shard is still in the epoch it was planned for. It takes
// the place of an earlier plan; one without moves ends it.
struct ApprovePlan {
  std::uint64_t plan = 0;  // its number, for the audit log
  std::vector<StartMove> moves;
  std::uint64_t transfers = 0;  // of leaders, which are handed over at once, each noted
  DECREE_FIELDS(plan, moves, transfers)
};
// A shard's leadership was handed over, for a reason that the audit log is to keep. Changes
// nothing: who leads is the shard's own affair.
struct NoteTransfer {
  ShardId shard;
  NodeId from;
  NodeId to;
  std::string reason;
  DECREE_FIELDS(shard, from, to, reason)
};
// A shard is in an epoch that no move of this map has begun: a person gave its lost majority up
// (consensus/alone.h), or that of the placement group, and the map is an old one. It follows the
// shard's log, as it does after a move. One that is running ends by it, unless the epoch may be its
// own: then this is refused. The next child of a shard that has no move is added to the map.
struct FollowLog {
  ShardId shard;
  ShardEntry members;
  DECREE_FIELDS(shard, members)
};
// What an administrative request was answered that came with an Idempotency-Key: whoever sends it
// again gets that for an hour, from the next leader, too. No change of placement, so not in the
// audit log.
struct RememberAnswer {
  std::string name;     // a hash of method, path and key
  std::string request;  // a hash of what was asked
  std::uint32_t status = 200;
  std::string location;
  std::string body;
  WallMs time_ms = 0;  // set as it is applied
  DECREE_FIELDS(name, request, status, location, body, time_ms)
};
// Only the fields that are named change, so that two changes of different fields never undo each
// other.
struct ChangeSettings {
  std::optional<bool> rebalance;
  std::optional<bool> repair;
  std::optional<bool> drain;
  std::optional<std::uint32_t> replicas;
  std::optional<std::uint32_t> threshold_percent;
  std::optional<std::uint64_t> move_rate_bytes_per_s;
  std::optional<std::uint32_t> moves_per_disk;
  std::optional<std::uint64_t> dead_node_delay_s;
  std::optional<std::uint64_t> switch_wait_ms;
  std::optional<std::uint64_t> move_stall_s;
  DECREE_FIELDS(rebalance, repair, drain, replicas, threshold_percent, move_rate_bytes_per_s,
                moves_per_disk, dead_node_delay_s, switch_wait_ms, move_stall_s)
};
// Whoever shows a token with this hash may do what it says, at all nodes. It takes the place of
// one of the same name. Answer: `created` unless there was one.
struct SetToken {
  TokenEntry token;
  DECREE_FIELDS(token)
};
struct DropToken {
  std::string name;
  DECREE_FIELDS(name)
};
// Bootstrap, for a cluster that starts above the first format level.
struct BootstrapAtLevel {
  Bootstrap bootstrap;
  FormatLevel level = kUnrecordedLevel;
  Trailing<bool> split = {};  // the setting, from level 3 on
  DECREE_FIELDS(bootstrap, level, split)
};
// Level 5: the first decree of a cluster whose shards start with all their voters (founding.h).
struct Founding {
  ClusterId cluster;
  std::uint32_t shards = 0;  // 0: one that splits
  std::uint32_t replicas = 0;
  FormatLevel level = 0;
  std::vector<NodeRecord> nodes;  // the founders, which get the ids 1, 2... in this order
  bool operator==(const Founding&) const = default;
  DECREE_FIELDS(cluster, shards, replicas, level, nodes)
};
// RegisterNode, for a node that joins a cluster above the first format level. Refused (kConflict)
// if the cluster is at another level by now.
struct JoinAtLevel {
  RegisterNode join;
  FormatLevel level = kUnrecordedLevel;
  DECREE_FIELDS(join, level)
};
// F3: `members` have durably raised their data directories to the level. Refused (kConflict) unless
// they are exactly the nodes that are not removed.
struct RaiseFormatLevel {
  FormatLevel level = kUnrecordedLevel;
  std::vector<NodeId> members;
  DECREE_FIELDS(level, members)
};
// Level 2: a comparison found that the replicas of a shard differ, or are equal again.
struct NoteComparison {
  ShardId shard;
  std::string difference;  // empty: none
  DECREE_FIELDS(shard, difference)
};
struct ChangeSplitSettings {
  std::optional<bool> automatic;
  std::optional<std::uint64_t> bytes;
  std::optional<std::uint64_t> ops_per_s;
  bool operator==(const ChangeSplitSettings&) const = default;
  DECREE_FIELDS(automatic, bytes, ops_per_s)
};

// ChangeSettings, together with the settings that format level 3 adds.
struct ChangeLevel3Settings {
  ChangeSettings others;
  std::optional<MoveVerify> move_verify;
  std::optional<std::vector<std::string>> leader_zones;
  Trailing<ChangeSplitSettings> split = {};
  DECREE_FIELDS(others, move_verify, leader_zones, split)
};
// The same for format level 5.
struct ChangeLevel5Settings {
  std::optional<std::uint32_t> disk_high_percent;
  ChangeLevel3Settings others;  // encoded last, because it has a trailing field
  std::optional<bool> follower_reads;
  DECREE_FIELDS(disk_high_percent, follower_reads, others)
};
// Level 5: drains a disk, ends its drain, or removes it once it is empty. A removal is final.
struct SetDiskUse {
  NodeId node;
  std::uint32_t disk = 0;  // its index
  DiskUse use = DiskUse::kInUse;
  DECREE_FIELDS(node, disk, use)
};
// Level 8: the first decree of a cluster that admits no client until its restore has ended.
struct BootstrapToRestore {
  std::variant<BootstrapAtLevel, Founding> bootstrap;
  DECREE_FIELDS(bootstrap)
};
// Level 8: whether the node's disks are gone once it stops. It also forgets such nodes that were
// removed long ago.
struct SetEphemeral {
  NodeId node;
  bool ephemeral = true;
  DECREE_FIELDS(node, ephemeral)
};
// Level 8: pauses every move that can be paused, and refuses new moves and splits. Resuming also
// resumes the moves that were paused one by one.
struct PauseAllMoves {
  bool paused = true;
  DECREE_FIELDS(paused)
};
using PlacementChange =
    std::variant<Bootstrap, RegisterNode, SetNodeState, StartMove, AdvanceMove, CancelMove,
                 ChangeSettings, PauseMove, Maintain, ApprovePlan, NoteTransfer, RememberAnswer,
                 FollowLog, SetToken, DropToken, BootstrapAtLevel, JoinAtLevel, RaiseFormatLevel,
                 NoteComparison, ChangeLevel3Settings, StartSplit, SetSplitWaits, Founding,
                 ChangeLevel5Settings, SetDiskUse, MonitorHistory, BootstrapToRestore, BeginRestore,
                 EndRestore, SetBackupSchedule, SetShutdown, SetEphemeral, PauseAllMoves>;
struct PlacementCommand {
  NodeId proposer;
  PlacementChange change;
  DECREE_FIELDS(proposer, change)
};

}  // namespace decree::rebalance
