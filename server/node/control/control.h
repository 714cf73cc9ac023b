// Starts and stops a node, and owns the parts of its control plane. Worker 0 only, unless it says
// "any thread".
#pragma once

#include <cstddef>
#include <functional>
#include <string>

#include "server/node/clock/clock_monitor.h"
#include "server/node/control/control_dispatcher.h"
#include "server/node/control/log_relief.h"
#include "server/node/control/reporting/new_node_readiness.h"
#include "server/node/control/reporting/reporter.h"
#include "server/node/control/reporting/strict_readiness.h"
#include "server/node/control/startup/boot.h"
#include "server/node/control/startup/founder_guard.h"
#include "server/node/control/state/backup_monitor.h"

namespace decree::node {

class Control {
 public:
  // Needs the node's configuration and disks. Its workers need not exist yet.
  explicit Control(ControlContext& node);
  ~Control();

  WorkerListener& listener() { return dispatcher_; }  // any thread

  void Start(std::function<void(Status)> ready);
  void RefuseClients(Duration grace, std::function<void()> done);
  void HandOver(Duration grace, std::function<void()> done);
  void Stop(Duration grace, std::function<void()> done);
  void OnClaimed(ClusterId by);
  void RecordRemoval(std::function<void()> done);
  NodeFigures Figures();
  void CheckReadiness(ReadinessScope scope, StrictReadiness::Done done);
  BackupMonitor& backups() { return backups_; }

 private:
  void OnBooted(Result<BootResult> boot);
  void Admit();
  void RecordLeaseLength(std::function<void()> done);
  void NameMissingDisks() const;
  void OnReplicasOpened();
  void ServeIfReady();
  void FinishStartIfMember();
  void FinishStart(Status status);
  void OnJoinTimeout();
  rebalance::PlacementChange FirstDecree();
  bool EndsRestoreWait(const StoreStatus& store, std::size_t members) const;
  void ProposeOnce(rebalance::PlacementChange change);  // the one that this start needs
  void OnPlacementHost();  // a replica of the placement group on this node changed
  void OnMapChanged(const ShardMap& map);
  void OnDiskFailed(store::Disk& disk, const Error& error);
  // Another process runs as this node, or this one has taken the address of another node.
  void OnDuplicate(const std::string& reason);
  // Runs `count` on each worker, and then `done` here.
  void SumOverWorkers(const std::function<std::size_t(Worker&)>& count,
                      const std::function<void(std::size_t)>& done);
  // Repeats that until the sum is zero or the deadline has passed. `done` gets the last sum.
  void AwaitZero(const std::function<std::size_t(Worker&)>& count, Instant deadline,
                 const std::function<void(std::size_t)>& done);
  void AwaitStorage(const std::function<void()>& done);
  void CloseWorkers(std::function<void()> done);

  ControlContext* node_;
  Identity identity_;
  // A part refers only to those above it. Events travel the other way through callbacks.
  Catalogs catalogs_;
  MapCache maps_;
  TokenKeeper tokens_{*node_, catalogs_};
  FormatKeeper format_{*node_, catalogs_};
  BackupMonitor backups_{*node_};
  DuplicateCheck duplicates_{*node_, catalogs_, maps_};
  FounderGuard founder_{*node_, catalogs_, maps_};
  RestoreGuard restores_;
  ReplicaManager replicas_{*node_, catalogs_, restores_};
  LogRelief relief_{*node_, catalogs_};
  Relay relay_{*node_, maps_};
  PlacementLink link_{*node_, maps_, relay_};
  ClusterSearch search_{*node_, maps_, link_};
  StrictReadiness all_voters_ready_{*node_, maps_, link_, ReadinessScope::kAllVoters};
  StrictReadiness this_node_ready_{*node_, maps_, link_, ReadinessScope::kThisNode};
  NewNodeReadiness new_node_{*node_, catalogs_, maps_, link_};
  PeerMonitor peers_;
  ClockMonitor clocks_;
  Reporter reporter_;
  PlacementDesk desk_{*node_, restores_, clocks_, relay_, backups_};
  PlacementService placement_{*node_, maps_, desk_, link_, duplicates_, identity_, tokens_, peers_};
  ControlDispatcher dispatcher_;

  std::function<void(Status)> ready_;
  Instant started_;
  bool opened_ = false;  // the replicas on the disks
  bool proposed_ = false;
  bool stops_alone_ = false;  // so it stays read-only, whatever the map says
};

}  // namespace decree::node
