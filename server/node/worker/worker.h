// One worker of a node: it opens and closes the hosts of its shards, and makes their calls.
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

#include "kv/routing/router.h"
#include "server/node/common/concurrency_limit.h"
#include "server/node/worker/read_snapshot_coordinator.h"
#include "server/node/worker/read_snapshot_participant.h"
#include "server/node/worker/repair_service.h"
#include "server/node/replica/context/host_env.h"
#include "server/node/replica/shard_host.h"
#include "server/node/worker/message_router.h"
#include "server/node/worker/request_dispatcher.h"
#include "server/node/worker/view_reader.h"

namespace decree::node {

struct NodeShared;

class Worker final : public HostEnv, private HostOwner {
 public:
  // All three outlive the worker.
  Worker(NodeShared& node, Executor& executor, WorkerListener& listener);
  ~Worker() override;

  // ---- any thread ----
  MessageRouter& messages() { return messages_; }
  RequestDispatcher& requests() { return requests_; }

  // ---- this worker ----
  // One of the disk's threads opens the rows and reads the log. A host that is open stays as it is.
  // `room` may be null, and so may `received`: rows to take the place of those on the disk.
  void OpenReplica(store::Disk& disk, ReplicaKey key, const consensus::Config& genesis,
                   std::shared_ptr<SpacePromise> room, std::shared_ptr<store::Staging> received,
                   std::function<void(Status)> done);
  void CloseReplica(ReplicaKey key);
  // The same for a replica that is being removed. Its views go on. True if it has any.
  bool RetireReplica(ReplicaKey key);
  void CloseHost(ReplicaKey key);  // the same, but a repair of the replica goes on
  void CloseAll();  // for good: nothing is opened or sent any more
  void CloseDisk(const store::Disk& disk);
  // A host that has closed for a failure may have no rows any more: nobody finds it.
  std::shared_ptr<ShardHost> Find(ReplicaKey key) const;
  // The replica of the shard that leads, else any; null if there is none.
  std::shared_ptr<ShardHost> FindShard(ShardId shard) const;
  void ForEach(const std::function<void(ShardHost&)>& visit) const;
  bool closed() const { return closed_; }
  void NoteChanged(ShardHost& host) { driver_.NoteChanged(host); }  // for TakeChanged
  Router& router() { return *router_; }
  Courier& courier();  // reaches a node also around a cut link
  SnapshotServer& backups() { return backups_; }
  ReadSnapshotCoordinator& read_snapshots() { return read_snapshots_; }
  ReadSnapshotParticipant& snapshot_steps() { return snapshot_steps_; }
  ViewReader& views() { return views_; }
  const RepairService& repairs() const { return repairs_; }
  NodeId RelayFor(NodeId node);  // 0: call it directly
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

  void Send(std::vector<consensus::Envelope> envelopes) override {
    messages_.Send(std::move(envelopes));
  }
  void HostChanged(ShardHost& host) override;
  void ReplaceRows(ShardHost& host, std::unique_ptr<store::Staging> rows) override;
  void HostDamaged(ShardHost& host, const Error& error) override;
  void HostFailed(ShardHost& host, const Error& error) override;

  Status OnRowsOpened(store::Disk& disk, ReplicaKey key, const std::shared_ptr<SpacePromise>& room,
                      Result<ShardHost::Stored> stored);
  Status OpenHost(store::Disk& disk, ReplicaKey key, const std::shared_ptr<SpacePromise>& room,
                  Result<ShardHost::Stored> stored);
  void TakeOutHost(ReplicaKey key);
  void EndViewsOf(ShardHost& host);
  void DestroyUnreadHosts();
  void CallHere(RpcRequest request, RpcReply reply);

  NodeShared* node_;
  WorkerListener* listener_;
  ReplicaDriver driver_;
  boost::container::flat_map<ReplicaKey, std::shared_ptr<ShardHost>> hosts_;
  std::vector<std::shared_ptr<ShardHost>> still_read_;  // closed, but other threads read their rows
  Timer still_read_timer_;
  bool closed_ = false;
  std::set<const store::Disk*> closed_disks_;
  std::map<const store::Disk*, ConcurrencyLimit> loads_;  // of replicas that are being opened
  Scope scope_;
  WriteAdmission admission_;
  CoordinatorService coordinators_;
  SnapshotServer snapshots_;
  SnapshotServer backups_;  // apart: clients name what is open by numbers, and may guess
  SubscriptionService subscriptions_;
  ReadSnapshotCoordinator read_snapshots_{*node_, *this};
  ReadSnapshotParticipant snapshot_steps_{*node_, *this};
  ViewReader views_{*node_, *this};
  MessageRouter messages_;
  RequestDispatcher requests_;
  RepairService repairs_{*this, *listener_};
  std::unique_ptr<NodeCourier> courier_;
  std::unique_ptr<Router> router_;
};

}  // namespace decree::node
