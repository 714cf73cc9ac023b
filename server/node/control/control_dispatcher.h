// Passes requests and events from the workers' threads to Control, on the control executor.
#pragma once

#include <memory>

#include "server/node/worker/worker_listener.h"

namespace decree::node {

class ControlContext;

class ControlDispatcher final : public WorkerListener {
 public:
  explicit ControlDispatcher(ControlContext& node) : node_(&node) {}

  bool Handles(Method method) const override;
  void OnRequest(NodeId from, RpcRequest request, RpcReply reply) override;
  void OnStatusRequest(ReplicaKey key, rebalance::ReplicaStatus status, RpcReply reply) override;
  void OnPlacementChanged() override;
  void OnSnapshotReceived(store::Disk& disk, ReplicaKey key,
                          std::shared_ptr<store::Staging> snapshot) override;
  void OnReplicaFailed(store::Disk& disk, ReplicaKey key, const Error& error) override;

 private:
  ControlContext* node_;
};

}  // namespace decree::node
