// A replica as the target of transfers. It runs one TransferClient at a time and keeps what carries
// over between attempts: received files, reserved space, and which source to avoid.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "consensus/replica.h"
#include "kv/engine/disk.h"
#include "server/node/context/replica_context.h"
#include "server/node/transfer/transfer_client.h"

namespace decree::node {

class TransferReceiver {
 public:
  class Listener {
   public:
    // `staged` is durable, verified, and holds all slots <= `at_least`. The call may destroy the
    // receiver.
    virtual void OnTransferReceived(Slot at_least, std::unique_ptr<store::Staging> staged) = 0;

   protected:
    ~Listener() = default;
  };

  TransferReceiver(const ReplicaContext& context, Listener& listener,
                   const consensus::Replica& replica, store::Disk& disk);
  TransferReceiver(const TransferReceiver&) = delete;
  TransferReceiver& operator=(const TransferReceiver&) = delete;

  // Replaces the replica's rows. Runs on a background thread of the disk, with no host open.
  static Result<std::unique_ptr<store::Engine>> Install(store::Disk& disk, ReplicaKey key,
                                                        store::Staging& received);

  // The replica repeats this for as long as it needs a transfer, which drives the retries.
  void OnNeeded(const consensus::SnapshotNeed& need, std::uint64_t own_bytes);
  // A pause expires unless it is set again.
  void SetPace(FetchPace pace);
  void SetReservation(std::shared_ptr<SpacePromise> space) { reservation_ = std::move(space); }
  void Close();

  const TransferClient* fetch() const { return fetch_.get(); }  // null: none is running
  // Also between two fetches. It ends when the replica gets on by itself.
  bool NeedsTransfer() const { return fetch_ || needed_after_ == replica_.chosen(); }
  Errc LastingFailure() const;  // of the fetches; kOk unless they have kept failing
  const Error& problem() const { return problem_; }  // why the last fetch failed, or kOk

 private:
  void ExpireHold();
  bool FetchIsStuck(const consensus::SnapshotNeed& need) const;
  void DropFetch(bool gone);
  void DiscardPartial();
  void OnFetched(Result<std::unique_ptr<store::Staging>> staged);
  void NoteProblem(const Error& error);

  const ReplicaContext& context_;
  Listener& listener_;
  const consensus::Replica& replica_;
  store::Disk& disk_;

  std::unique_ptr<TransferClient> fetch_;
  std::shared_ptr<SpacePromise> reservation_;
  PartialTransfer partial_;        // left by a failed fetch; empty while one is running
  std::uint64_t partials_ = 0;     // numbers them, so that a timer discards only its own
  ReplicaId avoid_;                // the source that failed last
  int unanswered_opens_ = 0;       // in a row; after one, even a small transfer is sent in chunks
  int referral_failures_ = 0;      // failed sources that another member referred to
  std::uint64_t shard_bytes_ = 0;  // the largest estimate so far
  Instant next_fetch_;
  FetchPace pace_;
  Instant hold_ends_;
  std::optional<Slot> needed_after_;
  Instant failing_since_ = kNever;
  Instant failed_at_;
  Error problem_{Errc::kOk};
};

}  // namespace decree::node
