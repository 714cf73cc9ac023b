// One change of members on its way: proposed at the leader, done when its effect is chosen. Between
// "hold" and the proposal of a Seal, writes wait; that wait is bounded (Seal, step 7).
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "consensus/replica.h"
#include "kv/api/rpc.h"
#include "server/node/common/node_rpc.h"

namespace decree::node {

class MemberChange {
 public:
  // A transfer waits for `election_wait` to see its successor ready, and succeeds even if not.
  // A Split waits for `transaction_wait` to see the open transactions end.
  MemberChange(ChangeMembers request, RpcReply reply, Instant now, Duration election_wait,
               Duration transaction_wait);

  enum class Progress {
    kWaiting,
    kMoved,     // the replica was asked for something: it may have output
    kFinished,  // the reply was given
  };
  // One step with what the replica says now.
  Progress Step(consensus::Replica& replica, Instant now);
  // The host closes or lost its leadership for another reason than this change.
  void Abandon(const RpcResponse& answer);
  void OnWriteWaits(Instant now) {
    if (transfer_asked_ && !first_wait_ && !given_up_) first_wait_ = now;
  }
  // X5: a Split waits while the applied state has an intent or a fence. Call before each Step.
  void SetTransactionsOpen(bool open) { transactions_open_ = open; }
  bool splits() const { return request_.kind == ChangeKind::kSplit; }
  // A transfer, Seal or Split.
  bool ends_leases() const;
  // The change has not begun yet, so its time starts again.
  void Postpone(Instant now);
  bool holds_writes() const { return holding_; }
  // When to look again without an event; once proposed, only events end it.
  Instant deadline() const { return proposed_ ? kNever : deadline_; }

 private:
  Progress Finish(consensus::Replica& replica, Errc code, std::string detail = {},
                  std::string body = {});
  bool Satisfied(const consensus::Replica& replica) const;
  Progress StepTransfer(consensus::Replica& replica, Instant now);
  Progress AwaitSuccessor(consensus::Replica& replica, Instant now);
  std::string PauseUntil(Instant end) const;
  Progress TryPropose(consensus::Replica& replica, Instant now);
  Progress OnRefused(consensus::Replica& replica, const consensus::ProposeResult& result,
                     Instant now);

  ChangeMembers request_;
  RpcReply reply_;
  Instant deadline_;
  Instant transaction_deadline_;
  Duration election_wait_;
  bool proposed_ = false;
  bool holding_ = false;
  bool transactions_open_ = false;
  bool waits_for_transactions_ = false;
  bool transfer_asked_ = false;
  std::optional<Slot> target_needs_;  // before a transfer may stop the writes
  Slot last_chosen_;                  // while this replica led
  bool stepped_down_ = false;
  std::optional<Instant> first_wait_;  // of a write, during the transfer
  std::optional<Instant> given_up_;    // when this replica took writes again
};

}  // namespace decree::node
