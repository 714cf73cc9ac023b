// Runs a TransferController on a worker: it sends the calls, sets the timers, gives the jobs to the
// disk's threads, and owns the staging area. It decides nothing. Use it on that worker only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "kv/engine/disk.h"
#include "server/node/common/node_rpc.h"
#include "server/node/context/host_env.h"
#include "server/node/transfer/source_session.h"

namespace decree::node {

// The files that a transfer left, and how their source described them.
struct PartialTransfer {
  std::unique_ptr<store::Staging> staging;  // null: nothing
  std::vector<store::SnapshotFile> files;
};

class TransferClient {
 public:
  using Done = std::function<void(Result<std::unique_ptr<store::Staging>>)>;
  using Source = TransferSource;

  // Starts to fetch the files of the replica `key`. `room` is its reservation on `disk`. `done`
  // runs at most once and never inside this call. It may destroy the client.
  TransferClient(HostEnv& env, store::Disk& disk, ReplicaKey key, const Source& source,
                 PartialTransfer partial, std::shared_ptr<SpacePromise> room, Done done);
  TransferClient(const TransferClient&) = delete;
  TransferClient& operator=(const TransferClient&) = delete;
  // Cancels the transfer, and `done` does not run. Running jobs keep the staging area until they
  // end.
  ~TransferClient();

  Slot at_least() const;  // known once opened: the rows cover at least this slot
  std::uint64_t bytes_total() const;
  std::uint64_t bytes_done() const;
  bool opening() const;     // a request to open the files awaits its answer
  bool unanswered() const;  // it is opening, or the last open that failed timed out
  ReplicaId source() const;
  ReplicaId asked_first() const;  // the source, or the member that referred to it
  // Since when the source owes an answer; none if it owes none.
  std::optional<Instant> asked_at() const;
  // While paused it asks for no more chunks. Those that it has asked for still arrive.
  void SetPace(FetchPace pace);
  // The files of a transfer that has failed or is about to be destroyed. Nothing if a job is using
  // them, or if they were discarded.
  PartialTransfer TakePartial();

 private:
  class Driver;
  std::shared_ptr<Driver> driver_;  // shared with its calls, timers and jobs
};

}  // namespace decree::node
