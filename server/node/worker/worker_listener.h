// Receives the requests and events that a Worker cannot handle alone because they concern the whole
// node. The control plane calls workers directly; workers reach it only through this interface.
#pragma once

#include "kv/api/rpc.h"
#include "server/node/common/node_rpc.h"
#include "server/node/repair/repair_env.h"

namespace decree::node {

// All workers share one listener. Unless noted, a method may be called from any thread and must not
// call back into the worker before it returns: the replica that caused the event is still running.
class WorkerListener : public RepairListener {
 public:
  virtual ~WorkerListener() = default;

  // Gets the methods whose executor is the control plane.
  virtual void OnRequest(NodeId from, RpcRequest request, RpcReply reply) = 0;
  // A worker knows only its open replicas. The listener completes `status` and sends the reply.
  virtual void OnStatusRequest(ReplicaKey key, rebalance::ReplicaStatus status, RpcReply reply) = 0;

  // A local replica of the placement group closed, or changed its leadership, epoch or applied
  // state. Called on kControlWorker only; the listener may use that worker before it returns.
  virtual void OnPlacementChanged() = 0;
};

}  // namespace decree::node
