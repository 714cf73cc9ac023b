// What a shard host needs from its worker. A seam for tests; the worker is the only product
// implementation.
#pragma once

#include "consensus/messages.h"
#include "kv/api/rpc.h"
#include "kv/base/executor.h"
#include "kv/engine/disk.h"
#include "server/node/clock/cluster_clock.h"
#include "server/node/common/move_gate.h"
#include "server/node/common/node_figures.h"
#include "server/node/common/read_door.h"
#include "server/node/common/slow_log.h"
#include "server/node/common/space_ledger.h"
#include "server/node/common/transport.h"
#include "server/node/common/node_config.h"
#include "server/node/replica/context/flush_scheduler.h"
#include "server/node/replica/context/purge_budget.h"
#include "server/node/replica/kept_log.h"
#include "server/node/replica/log_batcher.h"

namespace decree::node {

class ShardHost;

class HostEnv {
 public:
  virtual ~HostEnv() = default;
  virtual Executor& executor() = 0;
  virtual NodeId node() const = 0;
  virtual const NodeConfig& config() const = 0;
  virtual std::uint64_t map_version() const = 0;
  virtual KeptLog& kept_log() = 0;  // of the node
  virtual FormatLevel format_level() const = 0;  // that the host may write; it never falls
  virtual const ClusterClock& cluster_clock() const = 0;
  virtual PurgeBudget& purge_budget() = 0;
  virtual FlushScheduler& flush_scheduler() = 0;
  virtual LogBatcher& log_batcher() = 0;
  virtual HostTimes& times() = 0;
  virtual SlowLog& slow_log() = 0;
  virtual MoveGate& move_gate(const store::Disk& disk) = 0;
  virtual std::shared_ptr<SpaceLedger> space_ledger(const store::Disk& disk) = 0;
  virtual ReadDoor* read_door(ShardId) { return nullptr; }  // null: it has none
  // A replica has applied a write that bulk work yields to.
  virtual void OnForegroundWrite(Instant /*now*/) {}
  // Queues an envelope; it leaves at the end of the turn, together with those of other shards.
  virtual void Send(consensus::Envelope envelope) = 0;
  virtual void Call(NodeId to, Channel channel, RpcRequest request, RpcReply reply) = 0;
  // A ShardCall (kv/routing/caller.h). `done` runs on this worker, never inside this call.
  virtual void CallShard(ShardId shard, Method method, std::string body, Duration timeout,
                         std::function<void(Result<CommandResult>)> done) = 0;
  // Calls host.Tick at or soon after the instant, or before it.
  virtual void Wake(ShardHost& host, Instant when) = 0;
  // Leadership, epoch or (placement) applied state changed.
  virtual void HostChanged(ShardHost& host) = 0;
  // The host has closed for a snapshot, whose rows take the place of its own: it opens again over
  // them.
  virtual void ReplaceRows(ShardHost& host, std::unique_ptr<store::Staging> rows) = 0;
  // The disk refused a write: the host has stopped for good (P8).
  virtual void HostFailed(ShardHost& host, const Error& error) = 0;
};

}  // namespace decree::node
