// The key-value service of one replica. It owns the parts that serve reads, writes, locks, watches,
// clients' caches and read snapshots and that clean up after a split. It passes the host's events
// on to them.
//
// A request waits in exactly one part. It was admitted for the shard's range at that time, so when
// a Split is applied, as when the replica closes, all that wait are refused at once. Only proposed
// writes are not: a Split ends its epoch, so they were either applied before it or never will be.
#pragma once

#include <memory>

#include "kv/state/state_machine.h"
#include "server/node/cache/cache_service.h"
#include "server/node/compaction/compaction_trigger.h"
#include "server/node/read/read_executor.h"
#include "server/node/read/read_publisher.h"
#include "server/node/read/read_queue.h"
#include "server/node/read_snapshot/view_pinner.h"
#include "server/node/split/recounter.h"
#include "server/node/split/split_compactor.h"
#include "server/node/txn/lock_queue.h"
#include "server/node/txn/transaction_recovery.h"
#include "server/node/watch/watch_service.h"
#include "server/node/write/prefetcher.h"
#include "server/node/write/shard_replica.h"
#include "server/node/write/write_pipeline.h"

namespace decree::node {

class KvShard final : public ShardReplica {
 public:
  using Machine = store::KvMachine;
  // The result copies what it needs of `config`, because a disk's jobs can outlive the node.
  static MachineFactory<Machine> FactoryOf(ShardId shard, const NodeConfig& config);

  // `kv` is the machine in `recovered`.
  KvShard(HostEnv& env, ReplicaDriver& driver, RecoveredReplica recovered, Machine& kv);

  Machine& machine() const { return kv_; }
  ReadQueue& reads() { return reads_; }
  CacheService& caches() { return caches_; }
  WatchService& watches() { return watches_; }
  ViewPinner& pinner() { return pinner_; }
  TransactionRecovery& recovery() { return recovery_; }

  // ---- ShardReplica ----
  using ShardReplica::Write;
  void Write(PendingWrite&& write) override;
  void ReadSlot(RpcReply&& reply) override { reads_.ReadSlot(std::move(reply)); }
  ShardUsage MeasureUsage() const override;
  void TrimMemory() override { kv_.TrimHeads(); }
  bool ReleaseReadLease() override;
  bool HasDirectReaders() const override { return publisher_.HasReaders(); }
  ViewCount views() const override { return pinner_.views(); }

 private:
  // ---- ReplicaService ----
  void OnTick() override;
  void BeforeApply() override { locks_.Pass(); }
  bool StartReadRound() override { return reads_.StartRound(); }
  void Propose() override;
  void OnAsleep() override { kv_.Rest(); }
  Instant deadline() const override;
  Instant Reschedule() override;
  void BeforeSend() override { publisher_.Publish(); }
  std::size_t Prefetch(const consensus::ChosenDecree& chosen) override {
    return prefetcher_.Start(chosen);
  }
  void OnApplied(const AppliedRun& run, Instant started, Instant ended) override;
  void OnAppliedSlotAdvanced() override;
  void OnRoleChanged() override;
  void OnReadsDecided(const std::vector<consensus::ReadReady>& rounds) override {
    reads_.OnRoundsDecided(rounds);
  }
  void Close() override;
  bool HasWaitingWrites() const override { return proposer().HasWaiting(); }
  bool EndClientLeases() override { return caches_.EndLeases(); }
  bool HasOpenTransactions() override;
  bool HasTransactionOlderThan(Duration age) const override;
  std::shared_ptr<const void> PinRows() const override { return split_compactor_.PinRows(); }

  void Refuse(const RpcResponse& answer);
  bool ShouldHandOver();
  LimitPercents MeasureLimits() const;

  Machine& kv_;
  Depth depth_;              // that all waiting requests are meant for
  bool expiry_due_ = false;  // from OnTick to Propose
  Instant next_stall_transfer_;

  // Each part refers only to members declared above it.
  TombstoneTracker tombstones_;
  Prefetcher prefetcher_;
  CacheHolders cache_holders_;
  WritePipeline writes_;
  TransactionRecovery recovery_;
  LockQueue locks_;
  LiveRows rows_;
  ReadExecutor executor_;
  ReadPublisher publisher_;
  ReadQueue reads_;
  CacheService caches_;
  CompactionTrigger compactions_;
  WatchService watches_;
  SplitCompactor split_compactor_;
  Recounter recounter_;
  ViewPinner pinner_;
};

}  // namespace decree::node
