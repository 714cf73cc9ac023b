// Bodies of the calls with which the placement leader carries out a move.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "kv/api/rpc.h"
#include "kv/base/io_priority.h"
#include "rebalance/move/move.h"

namespace decree::rebalance {

// kCreateReplica -> empty. Durably creates a learner shell; doing it again is fine. Refused
// (kImpossible) at or below the tombstone, or when no working disk has that incarnation. kOk: the
// replica is open.
struct CreateReplica {
  ReplicaKey key;
  Incarnation disk;
  MoveId move;
  std::uint64_t bytes = 0;  // of rows that it is to get, as far as is known: refused without room
  DECREE_FIELDS(key, disk, move, bytes)
};
// kDestroyReplica -> empty. Durably marks this replica, and no other, as removed and writes the
// tombstone; then removes the rows. Again is fine, and so is a replica that never came.
struct DestroyReplica {
  ReplicaKey key;
  MoveId move;
  bool keep_rows = false;  // aside, as evidence
  DECREE_FIELDS(key, move, keep_rows)
};
// How the target of a move fetches its snapshot: with a priority, or not at all. No move is urgent,
// so that number stands for a pause.
struct FetchPace {
  IoPriority encoded = IoPriority::kNormal;

  static FetchPace Paused() { return {IoPriority::kUrgent}; }
  bool paused() const { return *this == Paused(); }
  IoPriority priority() const { return paused() ? IoPriority::kNormal : encoded; }
  bool operator==(const FetchPace&) const = default;
  DECREE_FIELDS(encoded)
};
// kReplicaStatus -> ReplicaStatus.
struct StatusRequest {
  // Replica 0: whatever replica of the shard this node has, the leader if there is one.
  ReplicaKey key;
  // From whoever drives a move to the target: how fast it takes rows of a snapshot.
  std::optional<FetchPace> pace;
  // How many bytes per second the replica may propose during the next few seconds, or
  // 0 for any number. If it is present, the answer is a StatusWithLog.
  Trailing<std::optional<std::uint64_t>> write_limit;
  DECREE_FIELDS(key, pace, write_limit)
};
struct StatusWithLog {
  LogStatus log;
  ReplicaStatus status;  // last, because it has a trailing field
  DECREE_FIELDS(log, status)
};
inline std::string EncodeStatus(const ReplicaStatus& status) {
  return status.log ? Encode(StatusWithLog{*status.log, status}) : Encode(status);
}
inline Result<ReplicaStatus> DecodeStatus(const RpcResponse& response) {
  if (response.code != Errc::kOk) return response.code;
  Result<StatusWithLog> answer = Decode<StatusWithLog>(response.body);
  if (!answer) return answer.error();
  answer->status.log = answer->log;
  return std::move(answer->status);
}

// kChangeMembers, at the shard's leader; answered when the decree is chosen.
enum class ChangeKind : std::uint8_t {
  kAddLearner,
  kRemoveLearner,
  kSeal,
  kTransferLeader,
  kSplit,
  kDeliverSplit,  // to the twin `member`, under the child's id; answered at once
  kMax = kDeliverSplit
};
struct SplitChange {
  ShardRange range;  // of the parent, before the split
  Slot slot;         // kDeliverSplit: where it is chosen
  bool operator==(const SplitChange&) const = default;
  DECREE_FIELDS(range, slot)
};

struct ChangeMembers {
  ChangeKind kind = ChangeKind::kAddLearner;
  MoveId move;
  Epoch epoch;               // refused (kConflict) unless this is the leader's epoch
  consensus::Member member;  // the learner; kTransferLeader: the target
  std::vector<consensus::Member> next_voters;
  std::vector<consensus::Member> next_learners;
  std::uint64_t wait_ms = 200;  // kSeal: how long writes may be held before it is given up
  Trailing<SplitChange> split = {};
  DECREE_FIELDS(kind, move, epoch, member, next_voters, next_learners, wait_ms, split)
};

// The body of the response to a ChangeKind::kTransferLeader that was attempted.
struct TransferAnswer {
  // From the first write that waited until a leader took writes again. 0: none waited.
  std::uint64_t pause_us = 0;
  DECREE_FIELDS(pause_us)
};

}  // namespace decree::rebalance
