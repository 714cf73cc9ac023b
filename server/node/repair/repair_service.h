// The damaged replicas of one worker, from the first error until their rows are replaced or the
// replica is removed. Runs on that worker.
#pragma once

#include <map>
#include <vector>

#include "rebalance/monitor/node_report.h"
#include "server/node/repair/replica_repair.h"

namespace decree::node {

class RepairService {
 public:
  RepairService(WorkerEnv& worker, HostTable& hosts, RepairListener& listener)
      : worker_(worker), hosts_(hosts), listener_(listener) {}

  // The replica may be open or not. Damage that keeps returning fails the disk instead.
  void OnDamage(store::Disk& disk, ReplicaKey key, const Error& error);
  void OnOpening(ReplicaKey key);
  // Follows each OnOpening, also after a failure. `replaced`: it is open, with a snapshot's rows.
  void OnOpened(ReplicaKey key, bool replaced);
  void Cancel(ReplicaKey key) { repairs_.erase(key); }
  void CancelAll(const store::Disk* disk = nullptr);  // null: on every disk

  const ReplicaRepair* Find(ReplicaKey key) const;  // null: it is not damaged
  std::vector<rebalance::DamagedReplica> Describe() const;

 private:
  void Log(LogLevel level, ReplicaKey key, const std::string& text) const;

  WorkerEnv& worker_;
  HostTable& hosts_;
  RepairListener& listener_;
  std::map<ReplicaKey, ReplicaRepair> repairs_;
  std::multimap<ReplicaKey, Instant> recent_;  // repairs that have ended
};

}  // namespace decree::node
