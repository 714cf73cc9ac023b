// One change of members on its way: proposed at the leader, done when its effect is chosen. Between
// "hold" and the proposal of a Seal, writes wait; that wait is bounded (Seal, step 7).
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "consensus/replica.h"
#include "kv/api/rpc.h"
#include "server/node/node_rpc.h"

namespace decree::node {

class MemberChange {
 public:
  // A transfer waits for `election_wait` to see its successor ready, and succeeds even if not.
  MemberChange(ChangeMembers request, RpcReply reply, Instant now, Duration election_wait);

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
  Duration election_wait_;
  bool proposed_ = false;
  bool holding_ = false;
  bool transfer_asked_ = false;
  Slot last_chosen_;  // while this replica led
  bool stepped_down_ = false;
  std::optional<Instant> first_wait_;  // of a write, during the transfer
  std::optional<Instant> given_up_;    // when this replica took writes again
};

// Measures a switch: from the first write that had to wait for it to the first moment writes flow
// again. If that is on another replica, this one only knows when the first write began to wait.
class SwitchPause {
 public:
  void OnHold(Epoch epoch) {
    holding_ = epoch;
    left_.reset();
  }
  void OnWriteWaits(Instant now) {
    if (holding_ && !first_wait_) first_wait_ = now;
  }
  // Writes flow again here, in that epoch (the old one if the switch was given up).
  void OnResume(Instant now, Epoch epoch) {
    if (holding_) last_ = {epoch, first_wait_ ? now - *first_wait_ : Duration::zero()};
    End();
  }
  // Another replica leads: those who waited ask there.
  void OnLost() {
    if (holding_) left_ = {holding_, first_wait_};
    End();
  }
  // The epoch whose writes were left to another replica, and since when the first of them waits.
  Epoch left_epoch() const { return left_ ? left_->first : Epoch(); }
  std::uint64_t left_for_ms(Instant now) const {
    const bool waited = left_ && left_->second;
    return waited ? static_cast<std::uint64_t>((now - *left_->second) / milliseconds(1)) : 0;
  }
  bool holding() const { return static_cast<bool>(holding_); }
  Epoch last_epoch() const { return last_.first; }
  // Rounded up: 0 says that nobody waited.
  std::uint64_t last_ms() const {
    const Duration just_below = milliseconds(1) - Duration(1);
    return static_cast<std::uint64_t>((last_.second + just_below) / milliseconds(1));
  }

 private:
  void End() {
    holding_ = {};
    first_wait_.reset();
  }

  Epoch holding_;  // 0: it is not
  std::optional<Instant> first_wait_;
  std::pair<Epoch, Duration> last_;
  std::optional<std::pair<Epoch, std::optional<Instant>>> left_;
};

}  // namespace decree::node
