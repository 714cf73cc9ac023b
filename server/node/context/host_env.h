// What the replicas of one worker share, and how they call other nodes. The worker is the only
// product implementation of the calls.
#pragma once

#include <bit>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "kv/api/rpc.h"
#include "kv/base/bug.h"
#include "kv/base/executor.h"
#include "kv/engine/disk.h"
#include "kv/engine/row_cut.h"
#include "server/node/clock/cluster_clock.h"
#include "server/node/common/node_figures.h"
#include "server/node/common/peer_health.h"
#include "server/node/common/slow_log.h"
#include "server/node/common/transport.h"
#include "server/node/context/flush_scheduler.h"
#include "server/node/context/node_resources.h"
#include "server/node/context/purge_budget.h"

namespace decree::node {

class HostEnv {
 public:
  // Both outlive it.
  HostEnv(NodeResources& node, Executor& executor)
      : state_(node),
        executor_(executor),
        flush_scheduler_(node.config.memory),
        slow_log_(node.config.slow_request, node.config.log) {}
  virtual ~HostEnv() = default;

  // Goes through RelayFor(to), so that a cut link makes no caller take a live node for dead.
  virtual void Call(NodeId to, Channel channel, RpcRequest request, RpcReply reply) = 0;
  // A ShardCall (kv/routing/router.h). `done` runs on this worker, never inside this call.
  virtual void CallShard(ShardId shard, Method method, std::string body, Duration timeout,
                         std::function<void(Result<CommandResult>)> done) = 0;

  // ---- of the node ----
  NodeResources& resources() const { return state_; }
  NodeId node() const { return state_.node(); }
  const NodeConfig& config() const { return state_.config; }
  std::uint64_t map_version() const { return state_.map_version.load(std::memory_order_relaxed); }
  FormatLevel format_level() const { return state_.format_level; }  // it never falls
  std::optional<Depth> root_depth() const {                         // none until the node has a map
    const std::uint32_t roots = state_.local_shards.roots();
    return roots == 0 ? std::nullopt : std::optional(static_cast<Depth>(std::countr_zero(roots)));
  }
  KeptLog& kept_log() { return state_.kept_log; }
  const std::shared_ptr<store::RowCache>& row_cache() const { return state_.row_cache; }
  const std::shared_ptr<store::HeadBudget>& head_budget() const { return state_.head_budget; }
  MoveGate& move_gate(const store::Disk& disk) { return state_.move_gates.at(&disk); }
  std::shared_ptr<SpaceLedger> space_ledger(const store::Disk& disk) {
    return state_.space_ledgers.at(&disk);
  }
  DiskHealth& disk_health(const store::Disk& disk) { return state_.disk_health.at(&disk); }
  LocalShard* local_shard(ShardId shard) { return state_.local_shards.Find(shard); }  // or null
  bool follower_reads() const { return state_.follower_reads && config().consensus.leases; }
  bool uses_read_index() const { return state_.follower_reads && format_level() >= kFormatLevel8; }
  void OnClientRequest(Instant now, bool bulk) {
    state_.clients->OnRequest(now);
    if (!bulk) state_.non_bulk_clients.OnRequest(now);
  }

  // ---- of the worker ----
  Executor& executor() const { return executor_; }  // any thread
  const ClusterClock& cluster_clock() const { return cluster_clock_; }
  void SetClusterClock(ClusterClock clock) { cluster_clock_ = std::move(clock); }
  // A peer that the node's map does not list yet has a record of this worker's own.
  PeerHealth& peer(NodeId node) {
    std::shared_ptr<PeerHealth>& record = peers_[node];
    if (!record) record = std::make_shared<PeerHealth>();
    return *record;
  }
  // The node that carries calls while the direct link is down; 0: none. It creates no record,
  // because a client may name a node that does not exist.
  NodeId RelayFor(NodeId node) const {
    const auto found = peers_.find(node);
    if (found == peers_.end() || DECREE_BUG(CUT_LINK_NOT_BYPASSED)) return {};
    return found->second->link().relay;
  }
  // Only a forwarded read can go around a bad link.
  bool MayRequestReadIndex(NodeId leader) {
    return leader && uses_read_index() && !RelayFor(leader) && !peer(leader).link().impaired;
  }
  void SetPeers(PeerHealthTable peers) { peers_ = std::move(peers); }
  PurgeBudget& purge_budget() { return purge_budget_; }
  FlushScheduler& flush_scheduler() { return flush_scheduler_; }
  HostTimes& times() { return times_; }
  const store::CutMemory& cut_memory() const { return cut_memory_; }  // of all backups
  SlowLog& slow_log() { return slow_log_; }

 private:
  NodeResources& state_;
  Executor& executor_;
  ClusterClock cluster_clock_;
  PeerHealthTable peers_;
  PurgeBudget purge_budget_{*state_.clients};
  FlushScheduler flush_scheduler_;
  HostTimes times_;
  SlowLog slow_log_;
  const store::CutMemory cut_memory_ = store::RowCutOptions().memory;
};

}  // namespace decree::node
