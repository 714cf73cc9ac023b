// Answers a member that asks one of this worker's replicas for its rows, in one of four ways:
//
//   - A leader names a follower, so that its own disk and network are left to its clients.
//   - Small rows go with the answer.
//   - A reader on the same node is told where the files are.
//   - Any other reader gets a list of files, and reads them in chunks from checkpoints().
//
// The rows hold at least the slot that was asked for, and never come from a replica that is known
// to be damaged. The log above them is kept until the reader has caught up.
#pragma once

#include "server/node/transfer/checkpoint_server.h"
#include "server/node/transfer/transfer_sender.h"

namespace decree::node {

class TransferServer {
 public:
  explicit TransferServer(HostEnv& env) : env_(env), checkpoints_(env) {}

  void Open(TransferSender& source, const SnapshotOpen& open, RpcReply reply);
  CheckpointServer& checkpoints() { return checkpoints_; }

 private:
  using Checkpoint = CheckpointServer::Checkpoint;

  void Refer(TransferSender& source, const FitSource& other, ReplicaId reader,
             const RpcReply& reply);
  void OnCheckpoint(Checkpoint checkpoint, SnapshotInfo info, bool chunks, RpcReply reply);
  void Offer(Checkpoint checkpoint, SnapshotInfo info, const RpcReply& reply);

  HostEnv& env_;
  CheckpointServer checkpoints_;
};

}  // namespace decree::node
