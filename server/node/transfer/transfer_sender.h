// A replica as the source of transfers: it creates checkpoints, picks a follower to serve in the
// leader's place, and pins the log that receivers will need. TransferServer sends the files.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "consensus/replica.h"
#include "kv/engine/row_cut.h"
#include "kv/state/state_machine.h"
#include "server/node/context/damage_detector.h"
#include "server/node/context/replica_context.h"
#include "server/node/transfer/snapshot_pins.h"

namespace decree::node {

// A follower that can serve a transfer in the leader's place. The log above `slot` must be kept.
struct FitSource {
  consensus::Member member;
  Slot slot;
};

class TransferSender {
 public:
  using Files = std::shared_ptr<store::SnapshotSource>;
  using Done = std::function<void(Result<Files>)>;

  TransferSender(const ReplicaContext& context, HostLoop& loop, store::Engine& engine,
                 const DamageDetector& damage)
      : context_(context),
        loop_(loop),
        replica_(context.replica()),
        engine_(engine),
        damage_(damage) {}
  TransferSender(const TransferSender&) = delete;
  TransferSender& operator=(const TransferSender&) = delete;

  const ReplicaContext& context() const { return context_; }
  bool damaged() const { return damage_.damaged(); }
  // Applies all that is chosen, and returns the applied slot. Call it before Open: the rows must
  // hold every slot that this replica has reported as chosen, because the leader keeps its log only
  // from there on.
  Slot CatchUp() {
    loop_.ApplyWaiting();
    return context_.facts().applied;
  }
  // Creates a checkpoint and pins the log above it until `reader` has caught up. Reader 0 is not a
  // member and pins nothing. Calls `done` once, with kUnavailable if the host closes first.
  // With a `cut`, the files hold the rows as of that.
  void Open(ReplicaId reader, Done done, const std::shared_ptr<store::RowCut>& cut = nullptr);
  // A responsive follower that is nearly caught up, if this replica leads. None for a reader on
  // this node, where the files already are.
  std::optional<FitSource> FindSource(ReplicaId reader, ReplicaId avoid) const;
  // Pins the log above `slot` for a reader that another member serves, while the result lives.
  Files PinLog(ReplicaId reader, Slot slot);
  void OnLearn(ReplicaId reader, Slot from);
  // Drops the pins that have ended and returns the lowest remaining one. The log is available from
  // `first` on, and stays in memory above `flushed` without any pin.
  std::optional<Slot> LowestPin(Slot first, Slot flushed);
  // True for a while after this replica, as a new leader, could not give a voter the rows
  // without which it cannot vote. It should then ignore all messages: the others may still have
  // those slots as votes, and can recover them only in a quorum without it (P2).
  bool ShouldIsolate() const { return isolated_until_ && context_.Now() < *isolated_until_; }
  void Close();

 private:
  void OnCheckpoint(std::uint64_t id, ReplicaId reader, std::uint64_t pin, Result<Files> files);

  const ReplicaContext& context_;
  HostLoop& loop_;
  const consensus::Replica& replica_;
  store::Engine& engine_;
  const DamageDetector& damage_;

  SnapshotPins pins_;
  std::optional<Instant> isolated_until_;
  std::uint64_t last_opening_ = 0;
  std::map<std::uint64_t, Done> opening_;  // checkpoints in progress
};

}  // namespace decree::node
