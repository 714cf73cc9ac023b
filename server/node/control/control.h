// The control part of a node: who it is, the shard map, its replicas' birth and death, reports to
// the placement leader, and the placement leader's work while this node leads that group. Worker 0
// only, unless it says "any thread".
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "kv/api/shard_map.h"
#include "server/node/admin/admin_target.h"
#include "server/node/clock/clock_monitor.h"
#include "server/node/common/node_rpc.h"
#include "server/node/control/boot.h"
#include "server/node/control/catalogs.h"
#include "server/node/control/cluster_search.h"
#include "server/node/control/control_context.h"
#include "server/node/control/duplicate_check.h"
#include "server/node/control/format_keeper.h"
#include "server/node/control/log_relief.h"
#include "server/node/control/map_saver.h"
#include "server/node/control/placement_desk.h"
#include "server/node/control/placement_link.h"
#include "server/node/control/relay.h"
#include "server/node/control/reporter.h"
#include "server/node/control/restore_guard.h"
#include "server/node/control/token_keeper.h"

namespace decree::node {

class Control {
 public:
  explicit Control(ControlContext& node);
  ~Control();

  static bool Owns(Method method);  // any thread

  void Start(std::function<void(Status)> ready);
  void HandOver(Duration grace, std::function<void()> done);
  void Stop(Duration grace, std::function<void()> done);
  void Handle(NodeId from, RpcRequest&& request, RpcReply&& reply);

  std::shared_ptr<const ShardMap> map() const { return map_; }
  void OfferMap(ShardMap map);
  void SetAddresses();  // tells the transport where the nodes are
  PlacementLink& link() { return link_; }
  Relay& relay() { return relay_; }
  TokenKeeper& tokens() { return tokens_; }
  const ClockMonitor& clocks() const { return clocks_; }
  RestoreGuard& restores() { return restores_; }
  NodeFigures Figures();
  bool DiskFailed(const store::Disk& disk) const { return catalogs_.Failed(disk); }

  // ---- from ControlDispatcher and the parts of the control plane ----
  void OnPlacementHost();  // a replica of the placement group on this node changed
  void OnDiskFailed(store::Disk& disk, const Error& error);
  // A replica met kBusy (store/disk.h) where it cannot go on: it starts again after a while.
  void OnReplicaBusy(store::Disk& disk, ReplicaKey key, const Error& error);
  // The rows of a replica that has closed are to give way to these, which came as a snapshot.
  void ReplaceRows(store::Disk& disk, ReplicaKey key, std::shared_ptr<store::Staging> received);
  // Adds the shard's tombstone to a worker's view of a replica, and accounts for a replica that is
  // closed only temporarily.
  void AnswerStatus(ReplicaKey key, rebalance::ReplicaStatus status, const RpcReply& reply);
  // This node was taken out of its cluster, before it started or while it ran.
  void OnRemoved(bool before_start);
  // The placement leader found another process that runs as this node.
  void OnDuplicate(const std::string& reason);
  // A replica has become stale, or is stale no longer (restore_guard.h).
  void SuspendReplica(ReplicaKey key);
  void ResumeReplica(ReplicaKey key);

 private:
  using Opened = std::function<void(Status)>;

  // The replica is being created, opened or removed. Requests about it must be retried.
  bool Changing(ReplicaKey key) const {
    return !admitted_ || opening_.contains(key) || catalogs_.Changing(key);
  }
  void OnBooted(Result<BootResult> boot);
  void Admit();
  void NameMissingDisks() const;
  void OpenReplicas();
  void OnReplicasOpened();
  // As Worker::OpenReplica.
  void OpenReplica(const Resident& resident, std::shared_ptr<SpacePromise> room,
                   std::shared_ptr<store::Staging> received, Opened done);
  void OnUnopened(store::Disk& disk, const Error& error);
  void ServeIfReady();
  void FinishStart(Status status);
  void ProposeBootstrap();
  void HandleMap(NodeId from, const RpcRequest& request, const RpcReply& reply);
  void HandleAdmin(NodeId from, RpcRequest&& request, RpcReply&& reply);
  void Inspect(NodeId from, std::string_view method, const AdminTarget& target,
               RpcRequest&& request, RpcReply&& reply);
  void PassAdminOn(NodeId from, RpcRequest&& request, RpcReply&& reply, bool unsure);
  void HandleJoin(NodeId from, RpcRequest&& request, RpcReply&& reply);
  void RegisterJoiner(const WithLevel<JoinRequest>& join, RpcReply&& reply);
  void HandleCreate(const CreateReplica& create, RpcReply&& reply);
  void OnCreated(const Resident& resident, std::shared_ptr<SpacePromise> room, RpcReply reply);
  void HandleDestroy(const DestroyReplica& destroy, RpcReply&& reply);
  void OnBuried(const DestroyReplica& destroy, Catalog* home, RpcReply reply);
  void HandleReport(RpcRequest&& request, RpcReply&& reply);
  void AcceptReport(NodeReport report, FormatLevel used, const RpcReply& reply);
  void RemoveReplica(Catalog& catalog, const DestroyReplica& destroy, Opened done);
  void EraseData(Catalog& catalog, const DestroyReplica& destroy, Opened done);
  void EraseLater(Catalog& catalog, const DestroyReplica& destroy, const Error& why);
  void StartAgain(store::Disk& disk, ReplicaKey key, std::shared_ptr<store::Staging> received);
  void Reopen(store::Disk& disk, ReplicaKey key, std::shared_ptr<store::Staging> received);
  void AwaitHandover(Instant deadline, std::function<void()> done);
  void AwaitCallers(Instant deadline, std::function<void()> done);
  void CloseWorkers(std::function<void()> done);
  // The placement replica of this node that leads, else null.
  std::shared_ptr<ShardHost> PlacementLeaderHost();
  RpcResponse PlacementRefusal();

  ControlContext* node_;
  Catalogs catalogs_;
  TokenKeeper tokens_;
  FormatKeeper format_;
  DuplicateCheck duplicates_;
  RestoreGuard restores_;
  std::function<void(Status)> ready_;
  Identity identity_;
  std::shared_ptr<const ShardMap> map_;
  MapSaver map_saver_;
  Relay relay_;
  PlacementLink link_;
  Reporter reporter_;
  LogRelief relief_;
  ClusterSearch search_;
  ClockMonitor clocks_;
  PlacementDesk desk_;
  std::multiset<ReplicaKey> opening_;    // asked of their workers, not answered yet
  std::map<ReplicaKey, Error> resting_;  // until they are tried again
  bool removed_ = false;
  bool duplicate_ = false;
  bool admitted_ = false;  // the checks that precede opening the replicas have passed
  bool opened_ = false;    // the replicas on the disks
  bool bootstrap_proposed_ = false;
};

}  // namespace decree::node
