// Lends the files of one worker's replicas to backups. Any reader may ask, so it gets less than a
// member does: only a few checkpoints are open at a time, they are read at the pace of a move, and
// no log is kept for them.
//
// Clients name what is open by numbers and may guess, so these are apart from those of transfers.
#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "kv/api/backup.h"
#include "server/node/group/replica_host.h"
#include "server/node/read_snapshot/view_pinner.h"
#include "server/node/transfer/checkpoint_server.h"

namespace decree::node {

class BackupServer {
 public:
  explicit BackupServer(HostEnv& env) : env_(env), checkpoints_(env) {}

  // Takes a checkpoint or a cut of this very replica, or makes the files of an earlier cut. kBusy:
  // ask again. A backup that has fenced the shards may hold all of them at once.
  void Open(ReplicaHost& host, ViewPinner& pinner, const BackupOpen& open, RpcReply reply);
  // Lends the cut that a read snapshot has taken, as Open does with kNewCut.
  void AddCut(const ReplicaHost& host, std::shared_ptr<store::RowCut> cut, const RpcReply& reply);
  // Without a file name it only keeps the checkpoint from being dropped.
  void Read(const BackupRead& read, RpcReply reply);
  CheckpointServer& checkpoints() { return checkpoints_; }

 private:
  bool Admit(const ReplicaHost& host, bool fenced);
  std::uint64_t Add(CheckpointServer::Checkpoint checkpoint);
  void WatchSpace();
  void CloseWhereSpaceRanShort();
  void OpenCut(ReplicaHost& host, std::uint64_t id, RpcReply reply);
  RpcResponse ResponseOf(std::uint64_t id, const store::SnapshotSource* files) const;

  HostEnv& env_;
  CheckpointServer checkpoints_;
  std::size_t opening_ = 0;  // checkpoints that are being made
  // Of each disk that has checkpoints, as it was last measured.
  std::map<const store::Disk*, store::SpacePressure> pressures_;
  bool watching_space_ = false;
};

}  // namespace decree::node
