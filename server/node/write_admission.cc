#include "server/node/write_admission.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "kv/api/limits.h"
#include "kv/base/check.h"
#include "server/node/worker.h"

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
      space_gate_(worker) {}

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
  if (leads && gate_.Concerns(write.reply.shard, SizeBound(*write.command))) {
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
  DECREE_CHECK(in_progress_ > 0);
  --in_progress_;
  Executor& executor = worker_.executor();
  const Instant now = executor.Now();
  if (code == Errc::kOk) last_latency_ = now - reply.arrived;
  if (code == Errc::kOk && reply.timed) worker_.times().writes.Record(last_latency_);
  if (reply.gate_bytes == 0) return;
  gate_.Leave(reply.shard, reply.gate_bytes, now - reply.gate_entered);
  if (!gate_.HasWaiting()) return;
  // In a later task, because a host that is answering takes no write.
  executor.Post([this, shard = reply.shard, alive = std::weak_ptr(alive_)] {
    if (!alive.expired()) gate_.Admit(shard, worker_.executor().Now());
  });
}

}  // namespace decree::node
