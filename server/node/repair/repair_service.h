// The damaged replicas of one worker, from the first error until their rows are replaced or the
// replica is removed. It carries out what their RepairControllers decide. Runs on that worker.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "kv/base/scope.h"
#include "rebalance/monitor/node_report.h"
#include "server/node/context/worker_env.h"
#include "server/node/repair/repair_controller.h"
#include "server/node/repair/repair_env.h"
#include "server/node/transfer/transfer_client.h"

namespace decree::node {

class RepairService {
 public:
  RepairService(WorkerEnv& env, HostTable& hosts, RepairListener& listener)
      : env_(env), hosts_(hosts), listener_(listener) {}

  // The replica may be open or not. Damage that keeps returning fails the disk instead.
  void OnDamage(store::Disk& disk, ReplicaKey key, const Error& error);
  // `received` may be null. False: it must not be installed. It is a repair's copy, and the replica
  // has been opened since its log was read, which may have trimmed what the copy needs.
  bool OnOpening(ReplicaKey key, const std::shared_ptr<store::Staging>& received);
  // Follows each OnOpening, also after a failure. `replaced`: it is open, with transferred rows.
  void OnOpened(ReplicaKey key, bool replaced);
  void Cancel(ReplicaKey key) { repairs_.erase(key); }
  void CancelAll(const store::Disk* disk = nullptr);  // null: on every disk

  const Error* DamageOf(ReplicaKey key) const;  // null: it is not damaged
  const Error* DamageOf(ShardId shard) const;   // of any of its replicas
  std::vector<rebalance::DamagedReplica> Describe() const;

 private:
  struct Repair {
    Repair(store::Disk& its_disk, ReplicaKey its_key, const Error& damage, bool retires_disk)
        : disk(its_disk), key(its_key), controller(damage, retires_disk) {}

    store::Disk& disk;
    const ReplicaKey key;
    RepairController controller;
    Scope scope;  // of the event that is due
    std::unique_ptr<TransferClient> transfer;
    PartialTransfer partial;               // what the last transfer left for the next
    std::unique_ptr<store::Staging> copy;  // complete and verified
  };

  // A copy on its way through the control plane. The record outlives a cancelled repair.
  struct Installing {
    ReplicaKey key;
    std::weak_ptr<store::Staging> copy;
    bool overtaken = false;
  };

  void Install(Repair& repair);
  void CarryOut(Repair& repair, const RepairController::Actions& actions);  // may destroy it
  void CarryOut(Repair& repair, const RepairAction& action);
  RepairController::Local Observe(const Repair& repair);
  RepairController::Members MembersOf(ReplicaKey key);
  void Poll(Repair& repair);
  void ReadLog(Repair& repair);
  void Transfer(Repair& repair, const RepairAction::Source& source);
  void Log(LogLevel level, const std::string& text) const;

  WorkerEnv& env_;
  HostTable& hosts_;
  RepairListener& listener_;
  std::map<ReplicaKey, Repair> repairs_;
  std::vector<Installing> installing_;
  std::multimap<ReplicaKey, Instant> recent_;  // repairs that have ended
};

}  // namespace decree::node
