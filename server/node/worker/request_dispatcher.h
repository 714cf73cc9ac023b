// Decodes and checks the requests that arrive at one worker, and passes each to its replica or
// service. Dispatch may be called on any thread, and TryRead only on that worker.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "kv/routing/operation.h"
#include "server/node/worker/coordinator_service.h"
#include "server/node/worker/request_metrics.h"
#include "server/node/worker/snapshot_server.h"
#include "server/node/worker/subscription_service.h"
#include "server/node/worker/worker_listener.h"
#include "server/node/worker/write_admission.h"

namespace decree::node {

class RequestDispatcher {
 public:
  struct Services {
    WriteAdmission& admission;
    CoordinatorService& coordinators;
    SnapshotServer& snapshots;
    SnapshotServer& backups;
    SubscriptionService& subscriptions;
  };
  RequestDispatcher(NodeShared& node, Worker& worker, WorkerListener& listener, Services services)
      : node_(node),
        worker_(worker),
        listener_(listener),
        services_(services),
        metrics_(node, worker) {}

  // The request must be for a shard of this worker. `from` is 0 for a client.
  void Dispatch(NodeId from, RpcRequest request, RpcReply reply);
  std::optional<OperationResult> TryRead(const std::string& key);  // see NodeDoor

 private:
  void Serve(RpcRequest&& request, RpcReply&& reply, Instant arrived);
  void ServeFromView(const RpcRequest& request, RpcReply&& reply, Instant arrived);
  template <Method kMethod>
  void ReadView(const RpcRequest& request, RpcReply&& reply);
  std::shared_ptr<ShardHost> HostFor(ShardId shard, const RpcReply& reply);
  void HandleWrite(RpcRequest&& request, WriteReply&& reply);
  void ReportOtherClients(RpcReply& reply);
  template <Method kMethod>
  void Handle(const RpcRequest& request, RpcReply&& reply);
  template <Method kMethod>
  void HandleAtReplica(ShardHost& host, const RpcRequest& request, RequestOf<kMethod>&& body,
                       RpcReply&& reply);
  void HandleStatus(const StatusRequest& status, const RpcReply& reply);
  void HandleKeyCounts(ReplicaKey key, RpcReply&& reply);
  void HandleCompact(const CompactRequest& compact, const RpcReply& reply);

  NodeShared& node_;
  Worker& worker_;
  WorkerListener& listener_;
  const Services services_;
  RequestMetrics metrics_;
};

}  // namespace decree::node
