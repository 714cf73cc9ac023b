// Passes requests and events from the workers' threads to the parts of the control plane that
// handle them, on the control executor.
#pragma once

#include <memory>
#include <utility>

#include "server/node/control/placement/cluster_search.h"
#include "server/node/control/placement/placement_service.h"
#include "server/node/control/placement/relay.h"
#include "server/node/control/replica_manager.h"
#include "server/node/health/peer_monitor.h"
#include "server/node/upgrade/format_keeper.h"
#include "server/node/worker/worker_listener.h"

namespace decree::node {

class ControlDispatcher final : public WorkerListener {
 public:
  struct Handlers {
    const Catalogs& catalogs;
    MapCache& maps;
    ReplicaManager& replicas;
    PlacementService& placement;
    RestoreGuard& restores;
    const DuplicateCheck& duplicates;
    ClusterSearch& search;
    ClockMonitor& clocks;
    PeerMonitor& peers;
    FormatKeeper& format;
    Relay& relay;
    Task placement_changed;
  };

  ControlDispatcher(ControlContext& node, Handlers handlers)
      : node_(&node), to_(std::move(handlers)) {}

  void OnRequest(NodeId from, RpcRequest request, RpcReply reply) override;
  void OnStatusRequest(ReplicaKey key, rebalance::ReplicaStatus status, RpcReply reply) override;
  void OnPlacementChanged() override;
  void OnTransferReceived(store::Disk& disk, ReplicaKey key,
                          std::shared_ptr<store::Staging> snapshot) override;
  void OnRepairPostponed(ReplicaKey key) override;
  void OnReplicaFailed(store::Disk& disk, ReplicaKey key, const Error& error) override;

 private:
  void Handle(NodeId from, RpcRequest&& request, RpcReply&& reply);
  template <Method kMethod>
  void HandleMethod(NodeId from, RpcRequest&& request, RpcReply&& reply);
  void HandleMap(NodeId from, const RpcRequest& request, const RpcReply& reply);

  ControlContext* node_;
  const Handlers to_;
};

}  // namespace decree::node
