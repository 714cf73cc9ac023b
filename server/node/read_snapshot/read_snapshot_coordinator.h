// Takes the read snapshots that clients ask this worker for. That of one shard is a single read.
// All others come to the leader of shard 0, so that they share attempts and their pauses.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "kv/api/read_snapshot.h"
#include "server/node/context/worker_env.h"
#include "server/node/read_snapshot/read_snapshot_attempt.h"
#include "server/node/read_snapshot/view_pinner.h"

namespace decree::node {

class ReadSnapshotCoordinator {
 public:
  // `on_pinned` must have the node's ReadSnapshotParticipant schedule its maintenance.
  ReadSnapshotCoordinator(WorkerEnv& worker, Task on_pinned)
      : node_(worker.resources()), worker_(worker), on_pinned_(std::move(on_pinned)) {}

  void Take(ReplicaHost& host, ViewPinner& pinner, TakeReadSnapshot request, Duration timeout,
            RpcReply reply);
  void Close();

 private:
  struct Waiter {
    TakeReadSnapshot request;
    std::vector<RpcReply> replies;  // one for each time that it was sent
    Duration paused{};
    Timer deadline;
  };

  void TakeOfOneShard(ViewPinner& pinner, const TakeReadSnapshot& request, RpcReply reply);
  void BeginAttempt(Duration pause_limit);
  void OnAttempt(const std::vector<std::uint64_t>& calls, bool paused, Duration took,
                 const ReadSnapshotAttempt::Outcome& outcome);
  void BeginAttemptAt(Instant when);
  void Answer(std::uint64_t call, const Result<ReadSnapshotId>& snapshot);
  RpcResponse ResponseOf(const Result<ReadSnapshotId>& snapshot, Duration paused = {}) const;

  NodeResources& node_;
  WorkerEnv& worker_;
  const Task on_pinned_;
  std::map<std::uint64_t, Waiter> waiters_;       // by TakeReadSnapshot::call
  std::shared_ptr<ReadSnapshotAttempt> attempt_;  // the latest one
  bool active_ = false;                           // it runs, or the next one is scheduled
  Timer next_attempt_;
  ReadSnapshotAttempt::Hints hints_;
  Instant next_pause_at_;
  unsigned failures_ = 0;       // in a row, for want of a leader
  unsigned failed_pauses_ = 0;  // since the last success
  std::string reason_;          // why the requests still wait
};

}  // namespace decree::node
