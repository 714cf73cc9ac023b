// The two steps from a replica's files to what a ReplicaHost runs: reading them, which may take
// long, and recovering the Paxos state on the worker.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "consensus/replica.h"
#include "kv/engine/disk.h"
#include "kv/engine/failed_read.h"
#include "kv/engine/pending_rows.h"
#include "kv/state/state_machine.h"
#include "server/node/context/host_env.h"

namespace decree::node {

using OpenedRows = Result<std::unique_ptr<store::Engine>>;

// Opens a state machine over its rows. `genesis` is the configuration before slot 1, and is empty
// for a learner that has no rows yet.
template <class Machine>
using MachineFactory = std::function<Result<std::unique_ptr<Machine>>(
    store::Engine&, const consensus::Config& genesis)>;

template <class Machine>
struct StoredReplica {
  std::unique_ptr<store::PendingRows> rows;
  std::unique_ptr<Machine> machine;
  consensus::Recovered log;
  bool transferred = false;  // the rows have just come from another replica
};

// Call it on a background thread of the disk that has opened the rows. No host can have them
// meanwhile, so none adds to the log.
template <class Machine>
Result<StoredReplica<Machine>> LoadReplica(store::Disk& disk, ReplicaKey key,
                                           const consensus::Config& genesis,
                                           const MachineFactory<Machine>& factory,
                                           OpenedRows rows) {
  if (!rows) return rows.error();
  // RecoverReplica sets the limit.
  auto buffer = std::make_unique<store::PendingRows>(*std::move(rows), 0);
  auto machine = factory(*buffer, genesis);
  if (!machine) return store::AsFailedRead(machine.error());
  Result<consensus::Recovered> log = disk.log().Recover(key);
  if (!log) return log.error();
  return StoredReplica<Machine>{std::move(buffer), *std::move(machine), *std::move(log)};
}

struct RecoveredReplica {
  store::Disk* disk = nullptr;
  ReplicaKey key;
  std::unique_ptr<store::PendingRows> rows;
  std::unique_ptr<store::StateMachine> machine;
  std::unique_ptr<consensus::Replica> replica;
  Slot last_vote;
  Slot disk_trimmed;  // how far the disk's log is trimmed
  bool transferred = false;
};

// Call it on the replica's worker. kCorruption: the rows and the log together lack a slot that the
// replica has known to be chosen. It may trim the disk's log to the rows (log_replay.h).
Result<RecoveredReplica> RecoverReplica(HostEnv& env, store::Disk& disk, ReplicaKey key,
                                        StoredReplica<store::StateMachine> stored);

// The size at which a replica's table of recent writes goes to its engine.
std::uint64_t PendingTableBytes(HostEnv& env);

}  // namespace decree::node
