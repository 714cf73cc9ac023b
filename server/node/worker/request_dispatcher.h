// Decodes and checks the requests that arrive at one worker, and passes each to its replica or
// service. Dispatch may be called on any thread, and TryRead only on that worker.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "kv/routing/operation.h"
#include "server/node/backup/backup_server.h"
#include "server/node/read/node_scan.h"
#include "server/node/read/view_reader.h"
#include "server/node/read_snapshot/read_snapshot_coordinator.h"
#include "server/node/read_snapshot/read_snapshot_participant.h"
#include "server/node/transfer/transfer_server.h"
#include "server/node/txn/coordinator_service.h"
#include "server/node/watch/subscription_service.h"
#include "server/node/worker/replica_table.h"
#include "server/node/worker/request_metrics.h"
#include "server/node/worker/worker_listener.h"
#include "server/node/write/write_admission.h"

namespace decree::node {

class RequestDispatcher {
 public:
  struct Services {
    WriteAdmission& admission;
    CoordinatorService& coordinators;
    TransferServer& transfers;
    BackupServer& backups;
    SubscriptionService& subscriptions;
    ReadSnapshotCoordinator& read_snapshots;
    ReadSnapshotParticipant& snapshot_steps;
    ViewReader& views;
    ScanService& scans;
    ShardTable<CacheService> caches;
  };
  RequestDispatcher(WorkerEnv& worker, ReplicaTable& replicas, WorkerListener& listener,
                    Services services)
      : node_(worker.resources()),
        worker_(worker),
        replicas_(replicas),
        listener_(listener),
        services_(std::move(services)),
        metrics_(worker) {}

  // The request must be for a shard of this worker. `from` is 0 for a client.
  void Dispatch(NodeId from, RpcRequest request, RpcReply reply);
  std::optional<OperationResult> TryRead(const std::string& key);  // see NodeDoor

 private:
  void Serve(RpcRequest&& request, RpcReply&& reply, Instant arrived);
  void ServeFromView(const RpcRequest& request, RpcReply&& reply, Instant arrived);
  template <Method kMethod>
  void ReadView(const RpcRequest& request, RpcReply&& reply);
  std::shared_ptr<ShardReplica> ReplicaFor(ShardId shard, const RpcReply& reply);
  void HandleWrite(RpcRequest&& request, WriteReply&& reply);
  void ReportOtherClients(RpcReply& reply);
  template <Method kMethod>
  void Handle(const RpcRequest& request, RpcReply&& reply);
  template <Method kMethod>
  void HandleAtShard(ShardReplica& replica, const RpcRequest& request, RequestOf<kMethod>&& body,
                     RpcReply&& reply);
  void HandleChange(ReplicaHost& host, ChangeMembers&& change, RpcReply&& reply);
  std::shared_ptr<ShardReplica> FindNamed(ReplicaKey key) const;
  void HandleStatus(const StatusRequest& status, const RpcReply& reply);
  void HandleKeyCounts(ReplicaKey key, RpcReply&& reply);
  void HandleCompact(const CompactRequest& compact, const RpcReply& reply);

  NodeResources& node_;
  WorkerEnv& worker_;
  ReplicaTable& replicas_;
  WorkerListener& listener_;
  const Services services_;
  RequestMetrics metrics_;
};

}  // namespace decree::node
