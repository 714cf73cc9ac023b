#include "server/node/write/write_pipeline.h"

#include <algorithm>
#include <utility>

#include "kv/api/limits.h"
#include "kv/api/payload.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

std::size_t CountExpiringPuts(const CommandView& command) {
  std::size_t puts = command.ttl_ms != 0 ? 1 : 0;
  for (const BatchOpView& op : command.ops) puts += op.ttl_ms != 0 ? 1 : 0;
  return puts;
}

// A touch is a small command that may write a large value. One on disk counts as the average.
std::size_t TouchedBytes(const CommandView& command, const store::KvMachine& machine) {
  std::size_t bytes = 0;
  for (const BatchOpView& op : command.ops) {
    bytes += txn::RangeCost(op);
    if (!RewritesOldValue(op.kind)) continue;
    const Result<RowHead> head = machine.TryHead(op.key);
    const store::MachineFacts& facts = machine.facts();
    bytes += head ? head->value_bytes : facts.data_bytes / std::max<std::uint64_t>(facts.keys, 1);
  }
  return std::min(bytes, kMaxBatchReadBytes);
}

}  // namespace

WritePipeline::WritePipeline(ReplicaHost& host, Proposer& proposer, store::KvMachine& kv,
                             TombstoneTracker& tombstones, CacheHolders& cache_holders)
    : host_(host),
      context_(host.context()),
      proposer_(proposer),
      kv_(kv),
      cache_holders_(cache_holders),
      ranges_(context_, kv, tombstones,
              [this](PendingWrite&& write) {
                if (!RefusesPrepare(write)) Push(std::move(write));
              }),
      hints_(context_, host.rows(), kv, ranges_, [&host] { host.Mark(); }),
      purges_(context_.env().purge_budget()),
      watch_clock_(context_, host.replica(), kv, host.clock()) {}

void WritePipeline::Write(PendingWrite&& write) {
  if (!proposer_.CheckLeader(write)) return;
  // The shard may have split while the write waited for admission.
  if (write.reply.depth && *write.reply.depth < context_.depth()) {
    return write.reply.Send(context_.SplitRefusal());
  }
  if (RefusesPrepare(write) || !proposer_.CheckCapacity(write)) return;
  if (DECREE_BUG(CAS_AT_PROPOSE)) {
    Command command = *Decode<Command>(write.command.bytes());
    const auto now = kv_.Read({command.key, Consistency::kStale});
    if (now && now->version == command.condition.version) command.condition = {};
    write.command = EncodedCommand(command);
  }
  write.touched_bytes = TouchedBytes(*write.command, kv_);
  Push(std::move(write));
}

// ProposeBatch checks again. Revoking here lets the other writes of the batch keep their hints.
void WritePipeline::Push(PendingWrite&& write) {
  if (revocations_.Revoke(*write.command)) return proposer_.Push(std::move(write));
  revocations_.Add(std::move(write));
  host_.Mark();
}

void WritePipeline::ResumeRevoked() {
  for (PendingWrite& write : revocations_.TakeUnblocked()) {
    if (context_.closed()) {
      write.reply.Send(ClosingAnswer(Errc::kUnavailable));
    } else if (proposer_.CheckLeader(write) && !RefusesPrepare(write)) {
      proposer_.Push(std::move(write));
    }
  }
}

// Every command passes here on its way into the log. A client may have cached a key while its write
// was queued. False: some commands have left the queue, and wait for revocations.
bool WritePipeline::RevokeKeysOfBatch(std::size_t commands) {
  if (cache_holders_.empty() || DECREE_BUG(QUEUED_WRITE_REVOKES_NOTHING)) return true;
  std::vector<PendingWrite> blocked;
  for (std::size_t i = 0; i + blocked.size() < commands;) {
    if (revocations_.Revoke(*proposer_.queue().At(i))) {
      ++i;
    } else {
      blocked.push_back(proposer_.queue().Take(i));
    }
  }
  if (blocked.empty()) return true;
  SOMETIMES(key_cached_while_its_write_was_queued);
  hints_.Clear();
  host_.Mark();
  for (PendingWrite& write : blocked) revocations_.Add(std::move(write));
  return false;
}

void WritePipeline::SetHold(WriteHold hold) {
  if (std::exchange(hold_, hold) == WriteHold::kAll) host_.Mark();
}

// If a Prepare waited, its transaction would keep its intents in other shards, and those would
// never become free. So it gets the answer that a fence gives, and its attempt aborts.
bool WritePipeline::RefusesPrepare(const PendingWrite& write) const {
  if (hold_ == WriteHold::kNone || !txn::PreparesAWrite(*write.command)) return false;
  const Result<txn::Step> step = Decode<txn::Step>(write.command->value);
  if (!step || kv_.transactions().locks().Find(std::get<txn::Prepare>(*step).attempt.id)) {
    return false;
  }
  SOMETIMES(prepare_refused_for_a_snapshot);
  RpcResponse response = context_.AnswerFrame();
  response.body = Encode(FailedResult(Errc::kBusy, "a snapshot is being taken; retry later"));
  write.reply.Send(std::move(response));
  return true;
}

bool WritePipeline::CheckStall() {
  if (!context_.is_leader() || !proposer_.HasWaiting()) waits_for_memory_since_.reset();
  return proposer_.CheckStall(waits_for_memory_since_);
}

bool WritePipeline::ProposeBatch() {
  if (hold_ == WriteHold::kAll || !proposer_.IsReady()) return false;
  const std::size_t limit = proposer_.BatchLimit();
  const bool for_writes = proposer_.HasWaiting();  // Collect may take them all out
  const std::size_t ready = std::min(hints_.Collect(proposer_.queue(), limit), limit);
  if ((ready == 0 && for_writes) || !proposer_.HasFreeSlot() || !HasMemoryForBatch()) return false;
  if (!RevokeKeysOfBatch(ready)) return false;
  const Instant now = context_.Now();
  const WallMs time_ms = clock().Time();
  if (!cache_holders_.PrepareTime(ClockBase(now, time_ms), clock().NewOffset().has_value(), now)) {
    return false;
  }
  const std::optional<std::size_t> proposed = proposer_.Propose(
      ready, time_ms,
      [this](std::size_t commands, WallMs time) { return HeaderOf(commands, time); });
  if (proposed) hints_.Pop(*proposed);
  return proposed.has_value();
}

// U5: a shard that has split before it knew its limits would have to sweep its foreign rows. Any
// batch gives it limits, and leaves those rows to compaction, so an idle leader proposes one.
WallMs WritePipeline::IdleBatchTime() const {
  constexpr WallMs kOverdue = 1;
  if (!proposer_.IsIdle()) return 0;
  const bool sweeps = kv_.facts().split.sweep_from && !kv_.facts().limits;
  return sweeps && !DECREE_BUG(IDLE_SWEEP_NOT_ENDED) ? kOverdue : kv_.NextExpiry();
}

PayloadHeader WritePipeline::HeaderOf(std::size_t commands, WallMs time_ms) {
  PayloadHeader header = hints_.Header(commands, time_ms);
  header.clock_offset_ms = clock().NewOffset();
  header.watch = watch_clock_.Stamp(time_ms);
  if (!kv_.facts().limits) *header.root_depth = context_.env().root_depth();
  header.UseFormatOf(context_.env().format_level());
  if (kv_.HasExpiredKeys(time_ms)) {
    std::size_t expiring = 0;
    for (std::size_t i = 0; i < commands; ++i)
      expiring += CountExpiringPuts(*proposer_.queue().At(i));
    header.purge_limit = purges_.LimitFor(expiring, context_.Now());
  }
  return header;
}

void WritePipeline::Refuse(const RpcResponse& answer) {
  hints_.Clear();
  proposer_.Refuse(answer);
  ranges_.Refuse(answer);
  revocations_.Refuse(answer);
}

// After a refusal, the scheduler marks the host when memory is free.
bool WritePipeline::HasMemoryForBatch() {
  if (context_.env().flush_scheduler().AdmitProposal(context_.key(),
                                                     proposer_.queue().NextBatchBytes())) {
    waits_for_memory_since_.reset();
    return true;
  }
  if (!waits_for_memory_since_) waits_for_memory_since_ = context_.Now();
  return false;
}

}  // namespace decree::node
