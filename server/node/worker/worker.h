// One worker of a node: it connects its replicas, its services and the network, and makes their
// calls. Everything runs on its executor unless it says "any thread".
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "server/node/context/worker_env.h"
#include "server/node/worker/message_router.h"
#include "server/node/worker/replica_table.h"
#include "server/node/worker/request_dispatcher.h"

namespace decree::node {

struct NodeShared;

class Worker final : public WorkerEnv {
 public:
  // All three outlive the worker.
  Worker(NodeShared& node, Executor& executor, WorkerListener& listener);
  ~Worker() override;

  // ---- any thread ----
  MessageRouter& messages() { return messages_; }
  RequestDispatcher& requests() { return requests_; }
  std::size_t workers() const override;
  WorkerEnv& worker(std::size_t index) const override;

  // ---- this worker ----
  ReplicaTable& replicas() { return replicas_; }
  void CloseAll();  // for good: nothing is opened or sent any more
  void CloseDisk(const store::Disk& disk, const Error& error);
  // As Call, but never through a relay: for probes of a link, and for the hops of a detour.
  void CallDirectly(NodeId to, Channel channel, RpcRequest request, RpcReply reply);
  SpaceGate& space_gate() { return admission_.space_gate(); }
  std::size_t writes_under_way() const { return admission_.writes_under_way(); }
  HostTimes TakeTimes() { return std::exchange(times(), HostTimes()); }  // since the last call

  // ---- WorkerEnv ----
  bool closed() const override { return closed_; }
  Router& router() override { return *router_; }
  Courier& courier() override;
  void Call(NodeId to, Channel channel, RpcRequest request, RpcReply reply) override;
  void CallShard(ShardId shard, Method method, std::string body, Duration timeout,
                 std::function<void(Result<CommandResult>)> done) override;

 private:
  class NodeCourier;

  void ScheduleSnapshotMaintenance();
  void CallHere(RpcRequest request, RpcReply reply);

  NodeShared* node_;
  bool closed_ = false;
  TransferServer transfers_;
  ReplicaTable replicas_;
  WriteAdmission admission_;
  CoordinatorService coordinators_;
  BackupServer backups_;
  SubscriptionService subscriptions_;
  ReadSnapshotCoordinator read_snapshots_;
  ReadSnapshotParticipant snapshot_steps_;
  ViewReader views_;
  ScanService scans_;
  MessageRouter messages_;
  RequestDispatcher requests_;
  std::unique_ptr<NodeCourier> courier_;
  std::unique_ptr<Router> router_;
};

}  // namespace decree::node
