// One replica of a shard, as its worker and the admission of writes see it: a ReplicaHost, and a
// service that takes commands. KvShard and PlacementShard are the two kinds.
//
// It lives in a shared_ptr, and must be closed before it is destroyed if it holds requests.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "server/node/common/node_rpc.h"
#include "server/node/context/pinned_view.h"
#include "server/node/group/replica_host.h"
#include "server/node/write/proposer.h"

namespace decree::node {

// The counts are since the replica was opened.
struct ShardUsage {
  std::uint64_t operations = 0;
  std::uint64_t local_reads = 0;   // that stay on this node whichever replica leads
  std::uint64_t direct_reads = 0;  // on the calling thread
  std::uint64_t answer_bytes = 0;
  Depth compacted_depth = 0;
  LimitPercents limits = {};
};

class ShardReplica : public std::enable_shared_from_this<ShardReplica>, protected ReplicaService {
 public:
  ShardReplica(const ShardReplica&) = delete;
  ShardReplica& operator=(const ShardReplica&) = delete;
  virtual ~ShardReplica() = default;

  void Start() { host_.Start(std::shared_ptr<ReplicaHost>(shared_from_this(), &host_)); }
  ReplicaHost& host() { return host_; }
  const ReplicaHost& host() const { return host_; }
  const ReplicaContext& context() const { return host_.context(); }
  Proposer& proposer() { return proposer_; }
  const Proposer& proposer() const { return proposer_; }

  virtual void Write(PendingWrite&& write) = 0;
  // A command of the node's own, which bypasses admission.
  void Write(const Command& command, RpcReply&& reply) {
    Write({EncodedCommand(command), {std::move(reply), context().Now()}});
  }
  // Reads an applied slot that covers every write acknowledged before the call.
  virtual void ReadSlot(RpcReply&& reply) { reply(context().Refusal()); }

  virtual ShardUsage MeasureUsage() const { return {.operations = proposer_.operations()}; }
  virtual void TrimMemory() {}  // call it regularly, also while the replica sleeps
  // Call it after follower reads were turned off. True: the lease is not released yet.
  virtual bool ReleaseReadLease() { return false; }
  // While it is true, a closed replica must stay in memory.
  virtual bool HasDirectReaders() const { return false; }
  // Those of read snapshots, which need only its rows. Null: it never has any.
  virtual ViewCount views() const { return nullptr; }

 protected:
  ShardReplica(HostEnv& env, ReplicaDriver& driver, RecoveredReplica recovered)
      : host_(env, driver, *this, std::move(recovered)), proposer_(host_) {}

 private:
  ReplicaHost host_;
  Proposer proposer_;
};

// Call it on the replica's worker, and then Start the result. The errors are RecoverReplica's.
template <class Shard>
Result<std::shared_ptr<Shard>> OpenShard(HostEnv& env, ReplicaDriver& driver, store::Disk& disk,
                                         ReplicaKey key,
                                         StoredReplica<typename Shard::Machine> stored) {
  auto& machine = *stored.machine;
  Result<RecoveredReplica> recovered =
      RecoverReplica(env, disk, key,
                     {std::move(stored.rows), std::move(stored.machine), std::move(stored.log),
                      stored.transferred});
  if (!recovered) return recovered.error();
  return std::make_shared<Shard>(env, driver, *std::move(recovered), machine);
}

}  // namespace decree::node
