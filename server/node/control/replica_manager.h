// Opens, creates, reopens and destroys the replicas of this node. Control executor only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>

#include "server/node/control/recovery/restore_guard.h"

namespace decree::node {

class ReplicaManager {
 public:
  using Done = std::function<void(Status)>;

  ReplicaManager(ControlContext& node, Catalogs& catalogs, const RestoreGuard& restores)
      : node_(&node), catalogs_(catalogs), restores_(restores) {}

  // Opens the replicas on the disks, and then calls `done`. Requests are refused until this call.
  // `refuse_start` gets each error that is the fault of the set-up rather than of a disk.
  void OpenAll(const Done& refuse_start, const Task& done);
  void Create(const CreateReplica& create, RpcReply&& reply);
  void Destroy(const DestroyReplica& destroy, RpcReply&& reply);
  // Adds the shard's tombstone to a worker's view of a replica, and accounts for a replica that is
  // closed only temporarily.
  void AnswerStatus(ReplicaKey key, rebalance::ReplicaStatus status, const RpcReply& reply);
  // Reopens a replica that has closed, with the rows of a snapshot.
  void ReplaceRows(store::Disk& disk, ReplicaKey key, std::shared_ptr<store::Staging> received);
  // After kBusy the replica is reopened. Any other error fails its disk.
  void OnReplicaFailed(store::Disk& disk, ReplicaKey key, const Error& error);
  void CloseDisk(store::Disk& disk, const Error& error);  // that has failed
  // A replica has become stale, or is stale no longer (restore_guard.h).
  void Suspend(ReplicaKey key);
  void Resume(ReplicaKey key);

 private:
  // The replica is being created, opened or removed. Requests about it must be retried.
  bool Changing(ReplicaKey key) const {
    return !started_ || opening_.contains(key) || catalogs_.Changing(key);
  }
  void Open(const Resident& resident, std::shared_ptr<SpacePromise> room, Done done);
  void Open(ReplicaTable::Opening opening);
  void OnCreated(const Resident& resident, std::shared_ptr<SpacePromise> room, RpcReply reply);
  void OnBuried(const DestroyReplica& destroy, Catalog* home, RpcReply reply);
  void EraseData(Catalog& catalog, const DestroyReplica& destroy, Done done);
  void EraseLater(Catalog& catalog, const DestroyReplica& destroy, const Error& why);
  void ReopenLater(store::Disk& disk, ReplicaKey key, const Error& error);
  void Reopen(store::Disk& disk, ReplicaKey key, std::shared_ptr<store::Staging> received);

  ControlContext* node_;
  Catalogs& catalogs_;
  const RestoreGuard& restores_;
  std::multiset<ReplicaKey> opening_;    // their workers have not answered yet
  std::map<ReplicaKey, Error> resting_;  // until they are tried again
  bool started_ = false;
};

}  // namespace decree::node
