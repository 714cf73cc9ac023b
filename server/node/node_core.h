// The whole node without its sockets: what decreed, the embedded node and the simulator run. Its
// surroundings come in through four seams: executors (time, order, chance), transport, disks, and
// the log callback.
//
// One worker also runs the control plane (identity, shard map, reports, placement), and each shard
// lives on one worker: see common/node_config.h. All waiting happens in callbacks.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/api/rpc.h"
#include "kv/base/executor.h"
#include "kv/engine/disk.h"
#include "kv/routing/router.h"
#include "server/node/common/backup_state.h"
#include "server/node/common/node_config.h"
#include "server/node/common/node_door.h"
#include "server/node/common/node_figures.h"
#include "server/node/common/transport.h"
#include "server/node/read/direct_reader.h"

namespace decree::node {

class NodeCore final : public NodeDoor {
 public:
  // The seams outlive the node. Executors must be running (or be run) for anything to happen.
  NodeCore(NodeConfig config, std::vector<Executor*> workers, Transport& transport,
           std::vector<store::Disk*> disks);
  // Once no executor runs any more: Stop leaves timers behind that find nothing to do.
  ~NodeCore() override;

  // Opens the replicas on the disks, then bootstraps, joins or rejoins. `ready` runs on worker 0
  // when this node is registered and serves calls (a rejoin does not wait for a quorum), or with
  // the reason why it cannot: kWrongCluster, kCorruption, kUnavailable.
  void Start(std::function<void(Status)> ready);
  // Not ready any more; leads no shard that somebody else can lead, or the grace is over. Goes on
  // serving.
  void HandOver(Duration grace, std::function<void()> done);
  // The same; then finishes what its callers have under way until the grace is over, and closes the
  // replicas. What still comes in is not waited for: the doors are closed before. When `done` runs,
  // the node sends, writes and changes nothing any more.
  void Stop(Duration grace, std::function<void()> done);

  // From the transport. Any thread. A reply runs on some worker, exactly once.
  void OnEnvelopes(std::vector<consensus::Envelope> envelopes) override;
  void OnRequest(NodeId from, RpcRequest request, RpcReply reply) override;
  // A link to that node, over which something was sent, went down.
  void OnLinkDown(NodeId node) override;
  void OnClaimed(ClusterId by) override;

  // ---- for the doors (HTTP, embedded client) ----
  // Use from that worker only. The caller's operations are answered through any leader in the
  // cluster.
  Router& router(std::size_t worker);
  std::uint64_t Operate(std::size_t worker, Operation&& operation, OperationCallback done) override;
  std::optional<OperationResult> TryRead(std::size_t worker, const Operation& operation) override;
  void Cancel(std::size_t worker, std::uint64_t operation) override;
  DirectReader reader() const;  // any thread
  // Calls a node, or this one for 0, as a Courier does. Any thread; the answer runs on worker 0.
  void Call(NodeId to, RpcRequest request, RpcReply reply);
  // ---- leaving the cluster; any thread ----
  void ExpectRemoval();  // NodeConfig::on_removed is not called any more
  bool removed() const;
  // After the removal: the directories will refuse to start. `done` runs on worker 0.
  void RecordRemoval(std::function<void()> done);

  bool HasPeers() const;  // whether it knows of other nodes in its cluster. Any thread.
  // GET/POST/PATCH/DELETE under /v1/admin, any thread; the answer runs on worker 0.
  void Admin(AdminRequest request, Duration timeout,
             std::function<void(AdminResponse)> done) override;

  // Any thread; the answer runs on worker 0.
  void Figures(std::function<void(const NodeFigures&)> done) override;

  // ---- for the scheduler of backups; any thread, and none of them blocks ----
  bool LeadsPlacement() const;  // and is ready()
  void SetBackupState(BackupState state);
  // Before a last backup. `done` runs on worker 0, once the requests under way have ended or the
  // grace is over.
  void RefuseClients(Duration grace, std::function<void()> done);
  // The node's own routers, Call and its peers are served meanwhile.
  std::string_view WhyRefusesClients() const override;
  const std::atomic<bool>& awaits_restore() const;

  NodeId id() const override;  // 0 before it is known
  ClusterId cluster() const override;
  StoreStatus store() const override;
  FormatLevel format_level() const;
  bool ready() const override;  // serving and not stopping, even if it refuses clients. Any thread.
  // Any thread; the answer runs on worker 0.
  void CheckStrictReadiness(ReadinessScope scope,
                            const std::function<void(const Status&)>& done) override;
  std::int64_t CertificateEnds() const override;
  std::size_t workers() const;

  struct Impl;

 private:
  std::shared_ptr<Impl> impl_;
};

}  // namespace decree::node
