// Carries out the steps of read snapshots at this node's replicas, limits the pauses that they ask
// for, and ends or renews the snapshots that the node holds. Only that of shard 0's worker is used.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "kv/base/scope.h"
#include "server/node/context/shard_table.h"
#include "server/node/context/worker_env.h"
#include "server/node/read_snapshot/read_snapshot_steps.h"
#include "server/node/read_snapshot/view_pinner.h"

namespace decree::node {

class ReadSnapshotParticipant {
 public:
  ReadSnapshotParticipant(WorkerEnv& worker, ShardTable<ViewPinner> pinners)
      : node_(worker.resources()), worker_(worker), pinners_(std::move(pinners)) {}

  void Handle(const ReadSnapshotStep& step, RpcReply reply);
  void ScheduleMaintenance();  // after a view was pinned
  void Close();

 private:
  class Round;
  struct Pause {
    std::uint64_t attempt = 0;
    Instant began;
  };

  void StartRound(const ReadSnapshotStep& step, RpcReply reply);
  void Drain(const ReadSnapshotStep& step, RpcReply reply);
  void Keep(const ReadSnapshotStep& step, const RpcReply& reply);
  void List(const ReadSnapshotStep& step, const RpcReply& reply);
  void EndPause(std::uint64_t attempt);
  void Maintain();

  NodeResources& node_;
  WorkerEnv& worker_;
  const ShardTable<ViewPinner> pinners_;
  std::optional<Pause> pause_;
  Timer pause_timer_;
  Instant next_pause_at_;
  bool maintaining_ = false;
  Scope scope_;
};

}  // namespace decree::node
