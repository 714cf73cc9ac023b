// Holds checkpoints of one worker's replicas under numbers, and serves their files in chunks at the
// pace of each disk's MoveGate. One that nobody reads for a minute is dropped, so a reader that has
// died leaves nothing behind. All calls and replies are on that worker.
#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "kv/api/rpc.h"
#include "kv/engine/row_cut.h"
#include "server/node/common/node_rpc.h"
#include "server/node/context/host_env.h"

namespace decree::node {

inline RpcResponse RefusalOf(const Error& error) {
  return {.code = error.code(), .detail = error.detail()};
}

class CheckpointServer {
 public:
  struct Checkpoint {
    ReplicaKey key;
    store::Disk* disk = nullptr;
    std::shared_ptr<store::SnapshotSource> files;
    // These two are for backups.
    bool fenced = false;                           // it was taken while its shard had a fence
    std::shared_ptr<store::RowCut> cut = nullptr;  // instead of `files`, until those are made
    Instant last_used = {};
  };

  explicit CheckpointServer(HostEnv& env) : env_(env) {}
  CheckpointServer(const CheckpointServer&) = delete;
  CheckpointServer& operator=(const CheckpointServer&) = delete;

  // Makes the numbers start at a random one, unless one was given out.
  void RandomizeIds();
  std::uint64_t Add(Checkpoint checkpoint);
  Checkpoint* Use(std::uint64_t id);  // keeps it from being dropped; null: it is gone
  // Answered when the disk's gate lets it pass. kBusy: that would take long, so ask again.
  void Read(const SnapshotRead& read, RpcReply reply);

  void Close(std::uint64_t id) { open_.erase(id); }
  void DropReplica(ReplicaKey key);
  void DropDisk(const store::Disk& disk);
  void Clear() { open_.clear(); }
  const std::map<std::uint64_t, Checkpoint>& open() const { return open_; }

 private:
  void WatchIdle();
  void ReadNow(const SnapshotRead& read, RpcReply reply);

  HostEnv& env_;
  std::map<std::uint64_t, Checkpoint> open_;
  std::uint64_t last_id_ = 0;
  bool watching_ = false;
};

}  // namespace decree::node
