// Rebuilds the rows of one damaged replica in place, from a snapshot of another member. Its
// promises and votes are in the disk's log and stay valid, so it keeps its id.
//
//   poll the members -> close the host -> read the log -> fetch -> reopen over the new rows
//
// A failed read (kIo) may pass, so the repair first waits until reading the files fails again.
// The old rows go only when the new ones are verified, in one atomic step, so the repair needs no
// durable state. While no member is good, the host stays open or is opened again. Runs on the
// shard's worker.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "kv/base/scope.h"
#include "server/node/context/worker_env.h"
#include "server/node/repair/repair_env.h"
#include "server/node/transfer/transfer_client.h"

namespace decree::node {

class ReplicaRepair {
 public:
  // With `retires_disk`, confirmed damage fails the disk instead.
  // `on_whole` is called if the files turn out not to be damaged. It may destroy the repair.
  ReplicaRepair(WorkerEnv& worker, HostTable& hosts, RepairListener& listener, store::Disk& disk,
                ReplicaKey key, Error damage, bool retires_disk, Task on_whole);

  // Call it before the replica is opened. Its log could then outrun a snapshot that is on its way.
  void Suspend();
  void Resume();  // also starts the repair

  const store::Disk& disk() const { return disk_; }
  const Error& damage() const { return damage_; }
  // kOk unless the repair keeps failing, and the other voters could replace this one.
  Errc stuck_on() const { return stuck_on_; }

 private:
  struct Poll {
    std::vector<consensus::Member> good;  // followers first
    Slot applied;                         // the highest among those
    std::size_t awaited = 1;
    std::size_t voters = 0;
    std::size_t other_votes = 0;  // that the shard can count on meanwhile
    bool all_vote = true;

    bool has_quorum() const { return 2 * other_votes > voters; }
  };

  void PollAfter(Duration pause);
  void PollMembers();
  void OnStatus(const ReplicaPlace& place, const RpcResponse& response);
  void OnPolled();
  bool ConfirmDamage(ReplicaHost* host);
  bool MayClose(const ReplicaHost& host);
  void OnFailure(const Error& error);
  void ReadLog(const consensus::Member& source);
  void Fetch(const consensus::Member& source, Slot at_least);
  void OnFetched(Result<std::unique_ptr<store::Staging>> rows);

  WorkerEnv& worker_;
  HostTable& hosts_;
  RepairListener& listener_;
  store::Disk& disk_;
  const ReplicaKey key_;
  const Error damage_;
  const bool retires_disk_;
  const Task on_whole_;

  Scope scope_;
  Poll poll_;
  bool confirmed_;
  bool reopened_to_confirm_ = false;
  unsigned polls_ = 0;
  unsigned failed_fetches_ = 0;
  Errc logged_failure_ = Errc::kOk;
  Instant failing_since_ = kNever;
  Errc stuck_on_ = Errc::kOk;
  Slot applied_;  // by the old rows at the previous poll, if they were open
  std::uint64_t shard_bytes_ = 0;
  std::unique_ptr<TransferClient> fetch_;
  PartialTransfer partial_;
};

}  // namespace decree::node
