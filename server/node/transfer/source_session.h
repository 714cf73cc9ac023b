// The part of a TransferController that finds a source and keeps its files open. Pure.
//
// The member that is asked first may refer to another, usually a follower, and then keeps its log
// for the reader. If that one refuses, the first is asked again and must serve. So a session sends
// at most three opens, one at a time. Close releases what is open at both members.
#pragma once

#include <cstdint>
#include <optional>

#include "server/node/common/node_rpc.h"
#include "server/node/transfer/transfer_actions.h"

namespace decree::node {

struct TransferSource {
  consensus::Member member;       // is asked first
  ReplicaId avoid;                // it must not refer to this replica
  bool here = false;              // it must not refer at all
  bool chunks = false;            // an answer that held the files would not arrive in time
  std::optional<ShardId> group;   // the member's shard; none: the reader's
  std::uint64_t shard_bytes = 0;  // as far as is known
  Slot at_least = {};             // the rows must cover this slot
};

class SourceSession {
 public:
  SourceSession(ReplicaKey reader, const TransferSource& first)
      : reader_(reader), first_(first), member_(first.member) {}

  void Open(Instant now, TransferActions& out);
  // A well-formed list of files, or why there will be none. Nothing if it has sent another open.
  std::optional<Result<SnapshotInfo>> OnOpened(const RpcResponse& response, Instant now,
                                               TransferActions& out);
  // The answer came after Close. What it opened is closed too.
  void OnOpenedLate(const RpcResponse& response, TransferActions& out);
  void OnKeepAliveTimer(Instant now, TransferActions& out);
  // Asks the source to check its own files.
  void ReportDamage(TransferActions& out) const;
  void Close(TransferActions& out) const;

  // `read.id` is filled in.
  RpcRequest ReadRequest(SnapshotRead read, std::uint64_t timeout_ms) const;

  const consensus::Member& member() const { return member_; }  // serves, or is being asked
  ReplicaId asked_first() const { return first_.member.id; }
  bool referred() const { return member_.id != asked_first(); }
  Slot at_least() const { return at_least_; }
  std::optional<Instant> asked_at() const { return asked_at_; }  // of the open that is in flight
  bool timed_out() const { return timed_out_; }                  // the last open that failed

 private:
  ShardId group() const { return first_.group.value_or(reader_.shard); }
  void SendOpen(bool here, Slot at_least, Instant now, TransferActions& out);
  Result<SnapshotInfo> TakeAnswer(const RpcResponse& response);
  void KeepAlive(Instant now, TransferActions& out);
  void Touch(NodeId node, std::uint64_t id, TransferActions& out) const;
  void CloseAt(NodeId node, std::uint64_t id, TransferActions& out) const;

  const ReplicaKey reader_;
  const TransferSource first_;
  consensus::Member member_;
  std::uint64_t id_ = 0;  // of what is open at `member_`; 0: nothing
  // Set once the first member has referred: the ID under which it keeps its log, or 0.
  std::optional<std::uint64_t> referral_id_;
  Slot at_least_;
  std::optional<Instant> asked_at_;
  bool timed_out_ = false;
  bool timer_set_ = false;
};

}  // namespace decree::node
