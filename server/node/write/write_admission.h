// Decides whether and when a client's write reaches its shard: sheds load (WriteBudget), paces the
// bytes being replicated (WriteGate) and checks for disk space (SpaceGate). One worker's.
#pragma once

#include <cstddef>

#include "kv/base/scope.h"
#include "server/node/context/shard_table.h"
#include "server/node/write/pending_write.h"
#include "server/node/write/space_gate.h"
#include "server/node/write/write_budget.h"
#include "server/node/write/write_gate.h"

namespace decree::node {

class WriteAdmission final : private WriteObserver {
 public:
  WriteAdmission(WorkerEnv& worker, ShardTable<ShardReplica> shards);
  WriteAdmission(const WriteAdmission&) = delete;
  WriteAdmission& operator=(const WriteAdmission&) = delete;

  // Passes the write to the replica, now or later, or answers it. `timeout` is the caller's.
  void Write(ShardReplica& replica, Duration timeout, PendingWrite&& write);
  void RefuseWaiting() { gate_.TurnAllAway(); }
  SpaceGate& space_gate() { return space_gate_; }
  std::size_t writes_under_way() const { return budget_.writes(); }  // without lock waiters

 private:
  void WaitForGate(Duration timeout, PendingWrite&& write);
  void OnWriteEnded(const WriteReply& reply, Errc code) override;
  bool OnLockWait(WriteReply& reply) override;
  void Leave(const WriteReply& reply);

  WorkerEnv& worker_;
  const ShardTable<ShardReplica> shards_;
  WriteGate gate_;
  SpaceGate space_gate_;
  WriteBudget budget_;  // a write that has waited for a lock says nothing about load, and leaves it
  const std::size_t max_lock_waiter_bytes_;
  std::size_t lock_waiter_bytes_ = 0;
  Scope scope_;
};

}  // namespace decree::node
