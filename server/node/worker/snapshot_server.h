// The serving side of snapshots: frozen files of this worker's replicas, read in chunks by others.
// A leader rather names a follower, so that its own disk and network are left to its clients; small
// rows go with the answer; a reader on the same node is told where the files are.
// A snapshot that nobody reads for a while is dropped: a reader that died leaves nothing behind.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>

#include "kv/api/backup.h"
#include "kv/api/rpc.h"
#include "server/node/common/node_rpc.h"
#include "server/node/replica/shard_host.h"

namespace decree::node {

class SnapshotServer {
 public:
  void Open(ShardHost& host, const SnapshotOpen& open, HostEnv& env, RpcReply reply);
  // Answered when the disk's gate lets it pass; kBusy if that would take long: ask again.
  void Read(const SnapshotRead& read, HostEnv& env, RpcReply reply);
  void Close(std::uint64_t id);
  void DropReplica(ReplicaKey key);
  void DropDisk(const store::Disk& disk);
  void Clear() { open_.clear(); }
  std::size_t open() const { return open_.size(); }

  // ---- for backups: anyone may ask, so they get less ----
  // Freezes the rows of this very replica, a few at a time, and keeps no log. kBusy: ask again.
  // A backup that has fenced the shards holds all of them at once.
  void Lend(ShardHost& host, const BackupOpen& open, HostEnv& env, RpcReply reply);
  // Lends the cut that a read snapshot has taken, as Lend does with kNewCut.
  void LendCut(ShardHost& host, std::shared_ptr<store::RowCut> cut, HostEnv& env,
               const RpcReply& reply);
  const store::CutMemory& cut_memory() const { return cut_memory_; }
  // As Read, in the lane and the chunks of a usual move. Without a file name it only keeps the
  // snapshot from being dropped.
  void ReadLent(const BackupRead& read, HostEnv& env, RpcReply reply);

 private:
  struct OpenSnapshot {
    ReplicaKey key;
    store::Disk* disk;
    std::shared_ptr<store::SnapshotSource> source;
    Instant last_used;
    bool fenced = false;  // lent while its shard had a fence
    std::shared_ptr<store::RowCut> cut = nullptr;  // instead of `source`, until it is opened
  };
  void OpenCut(ShardHost& host, std::uint64_t id, HostEnv& env, RpcReply reply);
  bool MayLend(ShardHost& host, HostEnv& env);
  void Refer(ShardHost& host, const FitSource& other, ReplicaId reader, HostEnv& env,
             const RpcReply& reply);
  void OnFrozen(OpenSnapshot snapshot, SnapshotInfo info, bool chunks, HostEnv& env,
                RpcReply reply);
  std::uint64_t Hold(OpenSnapshot snapshot, Executor& executor);
  void Keep(OpenSnapshot snapshot, SnapshotInfo info, HostEnv& env, const RpcReply& reply);
  void SeedIds(Executor& executor);
  void WatchIdle(Executor& executor);
  void ReadNow(const SnapshotRead& read, Executor& executor, RpcReply reply);

  std::uint64_t last_id_ = 0;
  bool watching_ = false;
  std::uint32_t lending_ = 0;  // that are being frozen
  store::CutMemory cut_memory_ = store::RowCutOptions().memory;
  std::map<std::uint64_t, OpenSnapshot> open_;
};

}  // namespace decree::node
