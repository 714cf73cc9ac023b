// What to do next for a move, given its record and what its replicas say of themselves. Pure and
// idempotent: asked again in the same situation it gives the same answer, so a new placement leader
// resumes where the old one was. docs/internals/moves.md has the table of stages with precondition,
// end and error edge.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "consensus/membership.h"
#include "kv/base/time.h"
#include "rebalance/move/move_reasons.h"
#include "rebalance/placement/placement.h"
#include "rebalance/placement/zones.h"

namespace decree::rebalance {

// Begins the digest of a replica that could not be read. The error follows.
inline constexpr std::string_view kUnreadableDigest = "unreadable: ";

struct ReplicaDigest {
  Slot slot;
  std::string digest;
  DECREE_FIELDS(slot, digest)
};

struct LogStatus {
  std::uint64_t applied_bytes = 0;  // of decrees, since the replica was opened
  // What it keeps for the receivers of snapshots, and how much it could. Both are 0 without one.
  std::uint64_t retained_bytes = 0;
  std::uint64_t budget_bytes = 0;
  DECREE_FIELDS(applied_bytes, retained_bytes, budget_bytes)
};

// What a node says of one replica (Method::kReplicaStatus).
struct ReplicaStatus {
  bool exists = false;
  ReplicaId tombstone;  // highest removed replica id of the shard on that node
  bool leader = false;  // ready leader
  std::optional<consensus::Member> leader_hint;
  consensus::Config config;  // as of chosen
  Slot chosen;
  Slot durable_chosen;
  Slot applied;
  bool epoch_started = false;  // EpochStart of config.epoch is chosen here (always true in epoch 1)
  bool has_snapshot = false;   // a learner that holds rows (installed, or followed from slot 1)
  std::uint64_t snapshot_bytes_total = 0;
  std::uint64_t snapshot_bytes_done = 0;
  std::uint64_t data_bytes = 0;
  std::uint64_t switch_pause_ms = 0;  // how long this replica held writes for a switch, last time
  Epoch switch_epoch;                 // the epoch in which it then let them go; 0: never
  // It held writes in that epoch for a switch after which another one led: how long ago the first
  // of them began to wait (0: none did).
  Epoch held_epoch;
  std::uint64_t held_for_ms = 0;
  std::uint64_t serves_for_ms = 0;     // since it leads this epoch, rounded up; 0: it does not
  std::uint64_t compared_bytes = 0;    // of rows that it has digested since it was opened
  std::vector<Slot> comparing;         // marks whose rows it is reading
  std::vector<ReplicaDigest> digests;  // of the last few marks
  std::string problem;                 // why it cannot get on (its disk is full...); empty: it can
  Trailing<ShardRange> range = {};     // as of chosen, once a Split is
  std::optional<LogStatus> log = {};   // travels in StatusWithLog
  DECREE_FIELDS(exists, tombstone, leader, leader_hint, config, chosen, durable_chosen, applied,
                epoch_started, has_snapshot, snapshot_bytes_total, snapshot_bytes_done, data_bytes,
                switch_pause_ms, switch_epoch, held_epoch, held_for_ms, serves_for_ms,
                compared_bytes, comparing, digests, problem, range)
};

// A target this close to the leader's chosen slot counts as caught up (Seal, step
// 5).
inline constexpr std::uint64_t kCatchUpGap = 128;

// Everything known right now; missing: that node did not answer.
struct MoveView {
  std::optional<ReplicaStatus> source;
  std::optional<ReplicaStatus> target;
  std::optional<ReplicaStatus> leader;  // of the shard's ready leader
  std::optional<consensus::Member> leader_member;
  Slot mark;                          // slot of this move's kMark; 0: none yet
  std::uint32_t replicas_wanted = 3;  // settings.replicas
  std::uint64_t catch_up_gap = kCatchUpGap;
  NodeZones zones;
  std::set<NodeId> maintained;  // nodes under maintenance
  std::set<NodeId> all_shards;  // nodes that want a voter of every shard
  std::set<NodeId> minority;    // as in MemberFacts
  // What the shard's other replicas say: which voter can take over, which learners are caught up.
  std::map<ReplicaId, ReplicaStatus> others;
  std::map<ReplicaId, ReplicaStatus> twins;  // of a split
  std::map<ReplicaId, Gone> others_gone;
  std::optional<Gone> source_gone;
  std::optional<Gone> target_gone;
  Turn turn;
  std::optional<Stall> stalled;
};

enum class ActionKind : std::uint8_t {
  kWait,           // nothing to do until something changes
  kCreateTarget,   // create the learner shell on target.node
  kAddLearner,     // ChangeMembers: AddLearner(target)
  kMark,           // write a kMark command, remember its slot as MoveView::mark
  kTransfer,       // transfer leadership to `to`
  kSeal,           // ChangeMembers: Seal(next_voters, next_learners)
  kRemoveLearner,  // ChangeMembers: RemoveLearner(target)
  kDestroyTarget,  // rollback: destroy the target replica, with tombstone
  kDestroySource,  // clean-up: destroy the source replica, with tombstone
  kAdvance,        // propose `advance` to the placement group
  kCancel,         // propose CancelMove with `why`: before the Seal, the move cannot succeed
  kDeliverSplit,   // tell the twin `to` that the Split is chosen at `slot`
};
struct Action {
  ActionKind kind = ActionKind::kWait;
  consensus::Member to;
  std::vector<consensus::Member> next_voters;
  std::vector<consensus::Member> next_learners;
  AdvanceMove advance;
  std::string why;         // for logs and tests
  std::string alarm;       // something is wrong with the shard, and somebody must look; else empty
  bool keep_rows = false;  // kCancel: the target's rows are evidence
  Slot slot = {};
};

// What the replica says, against what the leader says.
inline bool IsCaughtUp(const ReplicaStatus& replica, const MoveView& view) {
  return replica.exists && replica.has_snapshot &&
         replica.durable_chosen.value + view.catch_up_gap >= view.leader->chosen.value;
}

// The replica whose progress is that of the move: the target, or the slowest twin. May be null.
const ReplicaStatus* SlowestTarget(const MoveView& view);
// The digest that the replica reports for the mark. Null: it has none.
const std::string* DigestAt(const ReplicaStatus& status, Slot mark);
// How long the cutover held writes, once `view.leader` leads the next epoch. None: not known.
std::optional<std::uint64_t> SwitchPauseOf(const MoveRecord& move, const MoveView& view);

Action NextAction(const MoveRecord& move, const MoveView& view);

}  // namespace decree::rebalance
