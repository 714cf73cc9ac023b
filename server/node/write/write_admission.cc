#include "server/node/write/write_admission.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "kv/api/limits.h"
#include "kv/base/check.h"

namespace decree::node {
namespace {

RpcResponse Overloaded() {
  return {.code = Errc::kBusy, .detail = "this node is overloaded; retry later"};
}

}  // namespace

WriteAdmission::WriteAdmission(WorkerEnv& worker, ShardTable<ShardReplica> shards)
    : worker_(worker),
      shards_(std::move(shards)),
      gate_(worker.config().consensus.election_min / 4),
      space_gate_(worker),
      budget_(worker.config().memory.waiting_write_bytes + WriteGate::kOverdraft),
      max_lock_waiter_bytes_(worker.config().memory.waiting_write_bytes / 2) {}

// A replica that knows another leader only redirects. One that knows none may queue the write.
void WriteAdmission::Write(ShardReplica& replica, Duration timeout, PendingWrite&& write) {
  const ReplicaContext& context = replica.context();
  const bool leads = context.is_leader();
  const CommandView& command = *write.command;
  const bool exempt = IsExemptFromAdmission(command);
  const ShardId shard = context.key().shard;
  const std::size_t bytes = SizeBound(command);
  const std::size_t held = sizeof write + std::max(bytes, write.command.bytes().size());
  const bool redirects = !leads && context.replica().leader().has_value();
  const bool only_shard = context.depth() == 0 && worker_.root_depth() == 0;
  if (!redirects && !exempt && !budget_.Admits(shard, held, timeout, only_shard)) {
    return write.reply.Send(Overloaded());
  }
  budget_.Take(shard, held);
  write.reply.observer = this;
  write.reply.shard = shard;
  write.reply.budget_bytes = held;
  if (leads && !exempt && gate_.Concerns(shard, bytes)) {
    return WaitForGate(timeout, std::move(write));
  }
  space_gate_.Write(replica, std::move(write));
}

void WriteAdmission::WaitForGate(Duration timeout, PendingWrite&& write) {
  const ShardId shard = write.reply.shard;
  const std::size_t bytes = SizeBound(*write.command);
  auto turn = [this, bytes, write = std::move(write)](bool admitted) mutable {
    if (!admitted) return write.reply.Send(Overloaded());
    write.reply.gate_bytes = bytes;
    write.reply.gate_entered = worker_.executor().Now();
    const auto replica = shards_.Find(write.reply.shard);
    if (replica) return space_gate_.Write(*replica, std::move(write));
    write.reply.Send({.code = Errc::kStaleMap, .detail = "the shard moved off this node"});
  };
  const Instant now = worker_.executor().Now();
  const Duration max_wait = std::clamp<Duration>(timeout, 0s, std::chrono::hours(1)) / 4 * 3;
  gate_.Enter(shard, bytes, now + max_wait, std::move(turn));
  gate_.Admit(shard, now);
}

void WriteAdmission::OnWriteEnded(const WriteReply& reply, Errc code) {
  if (code == Errc::kOk) {
    const Duration latency = worker_.executor().Now() - reply.arrived;
    if (!reply.waited_for_lock) budget_.OnSucceeded(latency);
    if (reply.timed) worker_.times().writes.Record(latency);
  }
  if (!reply.waited_for_lock) return Leave(reply);
  DECREE_CHECK(lock_waiter_bytes_ >= reply.gate_bytes);
  lock_waiter_bytes_ -= reply.gate_bytes;
}

// Inside the gate, waiters would keep out unrelated writes, and those that the holder needs.
bool WriteAdmission::OnLockWait(WriteReply& reply) {
  if (reply.waited_for_lock) return true;
  if (reply.gate_bytes > 0 && lock_waiter_bytes_ >= max_lock_waiter_bytes_) return false;
  reply.waited_for_lock = true;
  lock_waiter_bytes_ += reply.gate_bytes;
  Leave(reply);
  return true;
}

void WriteAdmission::Leave(const WriteReply& reply) {
  budget_.Release(reply.shard, reply.budget_bytes);
  if (reply.gate_bytes == 0) return;
  Executor& executor = worker_.executor();
  gate_.Leave(reply.shard, reply.gate_bytes, executor.Now() - reply.gate_entered);
  if (!gate_.HasWaiting()) return;
  // In a later task, because the gate may be turning this write away.
  executor.Post(
      scope_.Guard([this, shard = reply.shard] { gate_.Admit(shard, worker_.executor().Now()); }));
}

}  // namespace decree::node
