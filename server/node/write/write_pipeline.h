// What a key-value shard adds to its Proposer: the hints and the header of each batch, the wait for
// memory and for clients' caches, the expiry of keys, and the pause for a read snapshot.
#pragma once

#include <cstdint>
#include <optional>

#include "kv/state/state_machine.h"
#include "server/node/context/purge_budget.h"
#include "server/node/write/hint_collector.h"
#include "server/node/write/proposer.h"
#include "server/node/write/revocation_queue.h"
#include "server/node/write/watch_clock.h"

namespace decree::node {

// What a leader holds back while a read snapshot is taken.
enum class WriteHold : std::uint8_t { kNone, kPrepares, kAll };

class WritePipeline {
 public:
  WritePipeline(ReplicaHost& host, Proposer& proposer, store::KvMachine& kv,
                TombstoneTracker& tombstones, CacheHolders& cache_holders);
  WritePipeline(const WritePipeline&) = delete;
  WritePipeline& operator=(const WritePipeline&) = delete;

  void Write(PendingWrite&& write);
  // Proposes one batch of waiting writes. False: they go out when a slot is chosen, their hints are
  // read or leadership settles.
  bool ProposeBatch();
  // Answers the writes that were not proposed.
  void Refuse(const RpcResponse& answer);
  bool HasWaiting() const {
    return proposer_.HasWaiting() || ranges_.HasWaiting() || revocations_.HasWaiting();
  }
  // Call it when CacheHolders has unblocked a key.
  void ResumeRevoked();
  bool CheckStall();  // as in Proposer
  std::uint64_t operations() const { return proposer_.operations(); }

  // ---- read snapshots ----
  void SetHold(WriteHold hold);
  WriteHold hold() const { return hold_; }
  bool PreparesAWrite() const { return proposer_.queue().PreparesAWrite(); }

  // ---- replicated time ----
  LeaderClock& clock() { return host_.clock(); }
  WatchClock& watch_clock() { return watch_clock_; }
  // Keys and sessions expire when an applied batch carries a later time. The first returns when the
  // second should be asked, and the second whether a batch is due even without a write.
  Instant ScheduleExpiry() { return proposer_.ScheduleTime(IdleBatchTime(), purges_.next_at()); }
  bool IsExpiryDue() { return proposer_.IsTimeDue(IdleBatchTime()); }

 private:
  bool RefusesPrepare(const PendingWrite& write) const;
  void Push(PendingWrite&& write);
  bool RevokeKeysOfBatch(std::size_t commands);
  PayloadHeader HeaderOf(std::size_t commands, WallMs time_ms);
  bool HasMemoryForBatch();
  WallMs IdleBatchTime() const;  // after which an idle leader proposes an empty batch; 0: never

  ReplicaHost& host_;
  const ReplicaContext& context_;
  Proposer& proposer_;
  store::KvMachine& kv_;

  CacheHolders& cache_holders_;
  RevocationQueue revocations_{context_, cache_holders_};
  RangeReader ranges_;
  HintCollector hints_;
  PurgePacer purges_;
  WatchClock watch_clock_;
  std::optional<Instant> waits_for_memory_since_;
  WriteHold hold_ = WriteHold::kNone;
};

}  // namespace decree::node
