// One worker of a node: the hosts of its shards, and the routing of requests to them.
// Everything runs on its executor unless it says "any thread".
#pragma once

#include <boost/container/flat_map.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "kv/routing/caller.h"
#include "server/node/common/concurrency_limit.h"
#include "server/node/replica/context/host_env.h"
#include "server/node/replica/shard_host.h"
#include "server/node/worker/coordinator_service.h"
#include "server/node/worker/snapshot_server.h"
#include "server/node/worker/worker_listener.h"
#include "server/node/worker/write_admission.h"

namespace decree::node {

struct NodeShared;

class Worker final : public HostEnv, private HostOwner {
 public:
  // All three outlive the worker.
  Worker(NodeShared& node, Executor& executor, WorkerListener& listener);
  ~Worker() override;

  // ---- any thread ----
  void Deliver(std::vector<consensus::Envelope> envelopes);
  void Dispatch(NodeId from, RpcRequest request, RpcReply reply);

  // ---- this worker ----
  // One of the disk's threads opens the rows and reads the log. A host that is open stays as it is.
  // `room` may be null, and so may `received`: rows to take the place of those on the disk.
  void OpenReplica(store::Disk& disk, ReplicaKey key, const consensus::Config& genesis,
                   std::shared_ptr<SpacePromise> room, std::shared_ptr<store::Staging> received,
                   std::function<void(Status)> done);
  void CloseReplica(ReplicaKey key);
  void CloseAll();  // for good: nothing is opened or sent any more
  void CloseDisk(const store::Disk& disk);
  // A host that has closed for a failure may have no rows any more: nobody finds it.
  std::shared_ptr<ShardHost> Find(ReplicaKey key) const;
  // The replica of the shard that leads, else any; null if there is none.
  std::shared_ptr<ShardHost> FindShard(ShardId shard) const;
  void ForEach(const std::function<void(ShardHost&)>& visit) const;
  // Replicas that sleep under a leader there may have lost it: they wake, staggered.
  void WakeSleepersOf(NodeId leader);
  std::optional<OperationResult> TryRead(const std::string& key);  // see NodeDoor
  Caller& caller() { return *caller_; }
  // A ShardCall (kv/routing/caller.h). `done` runs on this worker, never inside this call.
  void CallShard(Operation call, std::function<void(Result<CommandResult>)> done);
  SpaceGate& space_gate() { return admission_.space_gate(); }
  HostTimes TakeTimes() { return std::exchange(times(), HostTimes()); }  // since the last call
  // The replicas that opened, closed or did anything since the last call, in no particular order.
  std::vector<ReplicaKey> TakeChanged() { return driver_.TakeChanged(); }

  // ---- HostEnv ----
  void Call(NodeId to, Channel channel, RpcRequest request, RpcReply reply) override;
  void CallShard(ShardId shard, Method method, std::string body, Duration timeout,
                 std::function<void(Result<CommandResult>)> done) override;

 private:
  class NodeCourier;

  void Send(std::vector<consensus::Envelope> envelopes) override;
  void HostChanged(ShardHost& host) override;
  void ReplaceRows(ShardHost& host, std::unique_ptr<store::Staging> rows) override;
  void HostFailed(ShardHost& host, const Error& error) override;

  Status OnRowsOpened(store::Disk& disk, ReplicaKey key, const std::shared_ptr<SpacePromise>& room,
                      Result<ShardHost::Stored> stored);
  void CallHere(RpcRequest request, RpcReply reply);
  void Receive(std::vector<consensus::Envelope>&& envelopes);
  void PassToTwin(const consensus::Envelope& envelope);
  void Serve(RpcRequest&& request, RpcReply&& reply, Instant arrived);
  void HandleChange(const RpcRequest& request, RpcReply& reply, ShardHost& host);
  bool CountRequest(Method method, Instant arrived);
  void SampleDelay(Instant now);
  void HandleWrite(RpcRequest&& request, WriteReply&& reply);
  void Handle(RpcRequest&& request, RpcReply&& reply);
  void ReportOtherClients(RpcReply& reply);
  void TimeRead(Instant arrived, RpcReply& reply);
  std::shared_ptr<ShardHost> HostFor(ShardId shard, const RpcReply& reply);
  void HandleStatus(const RpcRequest& request, const RpcReply& reply);
  void HandleCompact(const RpcRequest& request, RpcReply& reply);

  NodeShared* node_;
  WorkerListener* listener_;
  ReplicaDriver driver_;
  boost::container::flat_map<ReplicaKey, std::shared_ptr<ShardHost>> hosts_;
  std::set<ReplicaKey> waking_;  // that WakeSleepersOf has not woken yet
  bool sampling_delay_ = false;
  bool closed_ = false;
  std::set<const store::Disk*> closed_disks_;
  std::map<const store::Disk*, ConcurrencyLimit> loads_;  // of replicas that are being opened
  Scope scope_;
  WriteAdmission admission_;
  CoordinatorService coordinators_;
  SnapshotServer snapshots_;
  std::unique_ptr<NodeCourier> courier_;
  std::unique_ptr<Caller> caller_;
  SnapshotServer backups_;  // apart: clients name what is open by numbers, and may guess
};

}  // namespace decree::node
