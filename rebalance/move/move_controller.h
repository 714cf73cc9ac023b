// Carries out one move or split. It polls the shard's replicas, lets NextAction choose one step,
// takes that step, and polls again. It has no clock and sends nothing: events go in, and an Output
// comes out.
//
// The caller must send each call and proposal of an Output, pass each answer back exactly once, and
// call Poll at `poll_at`. A timeout is an answer too. One step is in flight at a time.
//
// Every step is idempotent and the stage is replicated, so a controller may be dropped at any
// moment. The next placement leader makes a new one, which goes on from the recorded stage.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "rebalance/move/move_rpc.h"
#include "rebalance/move/move_tracker.h"

namespace decree::rebalance {

// The replicas that may know something about the move: source, target, twins and members.
struct Participant {
  ReplicaKey key;
  ReplicaPlace place;
};
std::vector<Participant> ParticipantsOf(const PlacementState& state, const MoveRecord& move);

inline bool RestoresRedundancy(const MoveRecord& move) {
  return move.cause == MoveCause::kRepair || move.cause == MoveCause::kFill;
}

// How long a leadership transfer held writes.
Duration TransferPause(const RpcResponse& response);

class MoveController {
 public:
  struct Options {
    std::uint64_t min_write_limit = 0;  // in bytes per second
    std::uint64_t catch_up_gap = kCatchUpGap;
  };
  // What the placement leader knows beyond the replicated state.
  struct Conditions {
    WallMs time_ms = 0;              // replicated time
    std::map<ReplicaId, Gone> gone;  // participants that are not worth asking
    Turn turn;
    std::optional<std::uint64_t> disk_bytes;  // of a replica, if the nodes report that
    std::set<NodeId> all_shards;              // as in MemberFacts
  };
  struct Call {
    NodeId to;
    RpcRequest request;
  };
  // Exactly one of the first three is set, unless answers are still due.
  struct Output {
    std::vector<Call> calls;
    std::optional<PlacementChange> proposal;
    std::optional<Instant> poll_at;
    std::vector<LogLine> log;
  };

  MoveController(MoveId move, const Options& options, Instant now)
      : id_(move), options_(options), tracker_(options.min_write_limit, now) {}

  // The move must be active in `state`.
  Output Poll(const PlacementState& state, Conditions conditions, Instant now);
  // `call` is an index into the calls that were last returned.
  Output OnResponse(const PlacementState& state, std::size_t call, const RpcResponse& response,
                    Instant now);
  Output OnResult(const PlacementState& state, const CommandResult& result, Instant now);
  // The transfer that began the drain of the source counts towards the move's write pause.
  void SetDrainPause(Duration pause) { drain_pause_ = pause; }

  MoveId id() const { return id_; }
  const MoveProgress& progress() const { return tracker_.progress(); }

 private:
  //   kIdle -> kPolling -> kCalling, kAdvancing or kCancelling -> kIdle
  // After kAdvancing, the next step follows without a poll.
  enum class Phase : std::uint8_t { kIdle, kPolling, kCalling, kAdvancing, kCancelling };

  const MoveRecord& Record(const PlacementState& state) const;
  Call StatusCall(const MoveRecord& move, const Participant& participant) const;
  void OnStatus(const MoveRecord& move, const Participant& from, ReplicaStatus status);
  void Decide(const PlacementState& state, Instant now);
  void Execute(const PlacementState& state, const Action& action, Instant now);
  void Advance(AdvanceMove advance);
  void Cancel(CancelMove cancel);
  void OnStepDone(const RpcResponse& response, Instant now);
  void PollAgain(bool succeeded, Instant now);
  Output TakeOutput();

  const MoveId id_;
  const Options options_;
  Phase phase_ = Phase::kIdle;
  Output output_;  // empty between events
  MoveTracker tracker_;

  MoveView view_;
  std::optional<std::uint64_t> disk_bytes_;
  std::vector<Participant> polled_;
  std::size_t unanswered_ = 0;  // not 0 exactly in kPolling

  ActionKind last_action_ = ActionKind::kWait;  // of this stage, not counting waits
  bool repeats_ = false;                        // it was also the one before
  std::string last_reason_;
  std::optional<Error> refusal_;  // of the last action
  Instant digest_expected_at_;    // when a replica was last seen working towards the mark
  Duration seal_backoff_{};
  Instant next_seal_;
  Duration transfer_pause_{};  // of this move's transfers, including failed ones
  Duration drain_pause_{};
};

}  // namespace decree::rebalance
