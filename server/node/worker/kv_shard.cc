#include "server/node/worker/kv_shard.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

bool IsPrepare(const CommandView& command) {
  if (command.kind != CommandKind::kTransactionStep) return false;
  const Result<txn::Step> step = Decode<txn::Step>(command.value);
  return step && std::holds_alternative<txn::Prepare>(*step);
}

}  // namespace

MachineFactory<store::KvMachine> KvShard::FactoryOf(ShardId shard, const NodeConfig& config) {
  return [shard, sessions = config.sessions, history = config.history,
          verify = config.verify_heads](store::Engine& engine, const consensus::Config& genesis) {
    auto machine = store::KvMachine::OpenWith(sessions, engine, genesis, history, shard);
    if (machine && verify) (*machine)->VerifyHeads();
    return machine;
  };
}

KvShard::KvShard(HostEnv& env, ReplicaDriver& driver, RecoveredReplica recovered, Machine& kv)
    : ShardReplica(env, driver, std::move(recovered)),
      kv_(kv),
      depth_(context().depth()),
      tombstones_(context(), host().rows()),
      prefetcher_(host(), kv, tombstones_),
      cache_holders_(context().config().consensus.lease),
      writes_(host(), proposer(), kv, tombstones_, cache_holders_),
      recovery_(context(), host().replica(), kv, writes_),
      locks_(context(), host(), host().replica(), kv, writes_, recovery_),
      rows_(context(), host().rows(), kv, tombstones_),
      executor_(env, context().disk_health(),
                [this](ReadExecutor::Body body) { return rows_.ResponseOf(std::move(body)); }),
      publisher_(context(), host().replica(), host().rows(), kv, tombstones_, host().clock()),
      reads_(host(), kv, locks_, rows_, executor_, publisher_.state()),
      caches_(host(), kv, cache_holders_, writes_, reads_),
      compactions_(context(), host(), host().rows(), kv, host().damage()),
      watches_(context(), host(), kv, host().leadership(), writes_, reads_),
      split_compactor_(context(), host(), host().replica(), host().rows(), kv),
      recounter_(context(), host(), host().replica(), host().rows(), kv, writes_, split_compactor_),
      pinner_(host(), kv, writes_, reads_, split_compactor_) {
  DECREE_CHECK(&kv.facts() == &host().facts() && host().key().shard != kPlacementShard);
  kv_.DeferSummaryRows();
  if (env.head_budget()) kv_.UseHeadBudget(env.head_budget());
  split_compactor_.Advance();
}

// X5: no new transaction may prepare while a Split waits for the open ones.
void KvShard::Write(PendingWrite&& write) {
  if (host().membership().splitting() && IsPrepare(*write.command)) {
    return write.reply.Send(context().Busy("the shard is splitting; retry later"));
  }
  host().membership().OnRequest(write.command->key);
  locks_.Write(std::move(write));
}

bool KvShard::ReleaseReadLease() {
  if (publisher_.wants_lease()) host().Mark();
  return publisher_.wants_lease();
}

// ---- a pass of the host ----

void KvShard::OnTick() {
  recovery_.RunIfDue();
  locks_.RunIfDue();
  compactions_.RunIfDue(context().Now());
  recounter_.RunIfDue();
  if (ShouldHandOver()) host().HandOver();
  watches_.Serve();
  expiry_due_ = writes_.IsExpiryDue();
}

// The worker does not wait for reads, so a leader whose disk hangs would keep leading.
bool KvShard::ShouldHandOver() {
  const Instant now = context().Now();
  const bool waits = executor_.HasWaiting() || context().awaits_read();
  const bool hangs = waits && context().ReadsHang() && now >= next_stall_transfer_;
  if (hangs) next_stall_transfer_ = now + StallTimeout(context().config().consensus);
  return hangs || writes_.CheckStall();
}

void KvShard::Propose() {
  caches_.Run();
  if (context().closed()) return;
  const bool time_due = reads_.ResumeCurrent();
  const bool due = std::exchange(expiry_due_, false) || time_due || proposer().HasWaiting();
  if (due && !context().closed() && writes_.ProposeBatch()) {
    host().CarryOutAll();
    if (proposer().HasWaiting()) host().Mark();
  }
  if (context().closed()) return;
  if (publisher_.UpdateDemand(host().applied_writes(), host().damage().damaged())) {
    host().CarryOutAll();
  }
  pinner_.RunIfReady();
  caches_.Flush();
}

Instant KvShard::deadline() const {
  return std::min({watches_.deadline(), compactions_.deadline(), recovery_.deadline(),
                   locks_.deadline(), recounter_.deadline(), caches_.deadline()});
}

Instant KvShard::Reschedule() { return std::min(deadline(), writes_.ScheduleExpiry()); }

// ---- events ----

// Readers on other threads must see a write before its client gets the response.
void KvShard::OnApplied(const AppliedRun& run, Instant started, Instant ended) {
  prefetcher_.SearchExpiry();
  if (!DECREE_BUG(ANSWERED_BEFORE_PUBLISHED)) publisher_.Publish();
  compactions_.OnApplied(ended);
  for (PendingWrite& conflict : proposer().OnApplied(run, started, ended)) {
    locks_.Retry(std::move(conflict));
  }
  locks_.OnApplied();
  if (std::exchange(depth_, context().depth()) != context().depth())
    Refuse(context().SplitRefusal());
}

void KvShard::OnAppliedSlotAdvanced() {
  watches_.Serve();
  split_compactor_.Advance();
}

void KvShard::OnRoleChanged() {
  kv_.SetLeader(context().is_leader());
  if (!context().is_leader()) {
    const RpcResponse refusal = context().Refusal();
    if (proposer().OnNotLeader()) writes_.Refuse(refusal);
    caches_.Reset();
    watches_.Refuse(refusal);
    locks_.Refuse(refusal);
    pinner_.Resume();
    recovery_.OnNotLeader();
  }
  if (!host().AwaitsLeader()) reads_.ResubmitHeld();
}

void KvShard::Close() {
  publisher_.Withdraw();
  recounter_.Close();
  caches_.Reset();
  if (executor_.HasWaiting()) SOMETIMES(replica_closed_during_a_read);
  Refuse(ClosingAnswer(Errc::kUnavailable));
  proposer().FailProposed(ClosingAnswer(Errc::kOutcomeUnknown));
}

// After a split, a write would go to the wrong half, and a read may find its rows removed. An
// answer to a watcher would move its position past the events of the other half.
void KvShard::Refuse(const RpcResponse& answer) {
  const bool split = !context().closed();
  const bool keeps_writes = split && DECREE_BUG(HELD_WRITES_OUTLIVE_A_SPLIT);
  const bool keeps_reads = split && DECREE_BUG(HELD_READS_OUTLIVE_A_SPLIT);
  const bool keeps_polls = split && DECREE_BUG(POLL_SURVIVES_SPLIT);
  const auto for_each_queue = [&](const auto& visit) {
    if (!keeps_writes) visit(writes_);
    if (!keeps_reads) visit(locks_);
    if (!keeps_polls) visit(watches_);
    if (!keeps_reads) visit(reads_);
    visit(pinner_);
    visit(executor_);
  };
  for_each_queue([&answer](auto& part) { part.Refuse(answer); });
  // A response may call back into the shard, but must not leave a request there.
  for_each_queue([](const auto& part) { DECREE_CHECK(!part.HasWaiting()); });
}

// ---- state ----

bool KvShard::HasOpenTransactions() {
  const txn::ShardState& state = kv_.transactions();
  const WallMs time = host().leading() ? host().clock().Time() : kv_.facts().time_ms;
  return !state.locks().empty() || state.participant.IsFenced(time);
}

bool KvShard::HasTransactionOlderThan(Duration age) const {
  const auto age_ms = static_cast<WallMs>(age / 1ms);
  return std::ranges::any_of(kv_.transactions().locks().intents(), [&](const auto& intent) {
    return intent.second.prepared_at_ms + age_ms < kv_.facts().time_ms;
  });
}

ShardUsage KvShard::MeasureUsage() const {
  const std::uint64_t direct_reads = publisher_.direct_reads();
  return {.operations = writes_.operations() + reads_.operations() + direct_reads,
          .local_reads = publisher_.local_reads(),
          .direct_reads = direct_reads,
          .answer_bytes = kv_.Usage().answer_bytes,
          .compacted_depth = kv_.compacted_depth(),
          .limits = MeasureLimits()};
}

LimitPercents KvShard::MeasureLimits() const {
  const store::MachineFacts& facts = kv_.facts();
  const store::ShardQuotas& quotas = kv_.quotas();
  const store::QuotaUsage used = kv_.Usage();
  const store::Quota intents{quotas.scale * txn::kMaxIntentBytes};
  // A full history is normal, and a danger only if it reaches back less than a minute.
  constexpr WallMs kMinuteMs = 60'000;
  const WallMs first_ms = kv_.history().first_ms;  // watch time, so it may lie ahead
  const WallMs span_ms = std::max(facts.time_ms, first_ms + kMinuteMs) - first_ms;
  // Replicated time stands still in an idle shard.
  const WallMs now = AddMs(context().env().executor().WallNow(), facts.clock_offset_ms);
  return {
      quotas.answer_bytes.Percent(used.answer_bytes),
      std::max(quotas.sessions.Percent(kv_.sessions().RecentPart(used.sessions, now)),
               quotas.session_bytes.Percent(kv_.sessions().RecentPart(used.session_bytes, now))),
      quotas.history_bytes.Percent(used.history_bytes * kMinuteMs / span_ms),
      quotas.prefixes.Percent(used.prefixes),
      rows_.UsagePercent(executor_.pending()),
      locks_.UsagePercent(),
      intents.Percent(kv_.transactions().locks().bytes())};
}

}  // namespace decree::node
