#include "server/node/worker/write_admission.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "kv/api/limits.h"
#include "kv/base/check.h"
#include "server/node/worker/worker.h"

namespace decree::node {
namespace {

// With fewer writes in progress, high latency means distant replicas rather than overload.
constexpr std::size_t kFewWrites = 512;

RpcResponse Overloaded() {
  return {.code = Errc::kBusy, .detail = "this node is overloaded; retry later"};
}

}  // namespace

WriteAdmission::WriteAdmission(Worker& worker, const NodeConfig& config)
    : worker_(worker),
      gate_(config.consensus.election_min / 4, config.memory.waiting_write_bytes),
      space_gate_(worker),
      max_lock_waiter_bytes_(config.memory.waiting_write_bytes / 2) {}

// Under overload, writes would outlast their timeouts and all work would be wasted. So new ones are
// refused while latency exceeds half of the timeout. A follower only redirects, and refuses none.
void WriteAdmission::Write(ShardHost& host, Duration timeout, PendingWrite&& write) {
  const bool leads = host.replica().role() == consensus::Role::kLeader;
  const bool overloaded = in_progress_ >= kFewWrites && last_latency_ > timeout / 2;
  // Fences and steps without operations release what others wait for.
  const CommandView& command = *write.command;
  const bool exempt = command.kind == CommandKind::kMark || command.kind == CommandKind::kFence ||
                      (command.kind == CommandKind::kTransactionStep && command.ops.empty());
  if (leads && overloaded && !exempt) {
    return write.reply.Send(Overloaded());
  }
  ++in_progress_;
  write.reply.observer = this;
  write.reply.shard = host.key().shard;
  if (leads && !exempt && gate_.Concerns(write.reply.shard, SizeBound(*write.command))) {
    return WaitForGate(timeout, std::move(write));
  }
  space_gate_.Write(host, std::move(write));
}

void WriteAdmission::WaitForGate(Duration timeout, PendingWrite&& write) {
  const ShardId shard = write.reply.shard;
  const std::size_t bytes = SizeBound(*write.command);
  auto turn = [this, bytes, write = std::move(write)](bool admitted) mutable {
    if (!admitted) return write.reply.Send(Overloaded());
    write.reply.gate_bytes = bytes;
    write.reply.gate_entered = worker_.executor().Now();
    const auto host = worker_.FindShard(write.reply.shard);
    if (host) return space_gate_.Write(*host, std::move(write));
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
    if (!reply.waited_for_lock) last_latency_ = latency;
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
  DECREE_CHECK(in_progress_ > 0);
  --in_progress_;
  if (reply.gate_bytes == 0) return;
  Executor& executor = worker_.executor();
  gate_.Leave(reply.shard, reply.gate_bytes, executor.Now() - reply.gate_entered);
  if (!gate_.HasWaiting()) return;
  // In a later task, because a host that is answering takes no write.
  executor.Post([this, shard = reply.shard, alive = std::weak_ptr(alive_)] {
    if (!alive.expired()) gate_.Admit(shard, worker_.executor().Now());
  });
}

}  // namespace decree::node
