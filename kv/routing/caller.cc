#include "kv/routing/caller.h"

#include <algorithm>
#include <utility>

#include "kv/api/display_detail.h"
#include "kv/api/limits.h"
#include "kv/base/mark.h"
#include "kv/routing/caller_impl.h"
#include "kv/routing/idempotency.h"

namespace decree {
namespace {

constexpr Duration kLongestTimeout = std::chrono::hours(24 * 365);  // of what cannot overflow

std::size_t SizeOf(const Operation& operation) {
  std::size_t bytes = operation.key.size() + operation.value.size() +
                      operation.condition.value.size() + operation.scan.prefix.size() +
                      operation.scan.after.size() + operation.idempotency_key.size() +
                      operation.watch.prefix.size() + sizeof(CallerOp);
  for (const BatchOp& op : operation.ops) bytes += SizeBound(op) + sizeof op;
  for (const std::string& key : operation.keys) bytes += key.size() + sizeof key;
  return bytes;
}

// What no node would take is refused before it costs a session, or a frame that cannot hold it.
Status CheckOperation(const Operation& operation) {
  if (const Status key = CheckIdempotencyKey(operation); !key) return key;
  switch (operation.kind) {
    case OperationKind::kGet:
      return CheckKey(operation.key);
    case OperationKind::kGetMany:
      return CheckReadKeys(operation.keys);
    case OperationKind::kScan:
      return CheckLimits(operation.scan);
    case OperationKind::kDeleteRange:
      if (operation.range->prefix.empty()) {
        return Error(Errc::kInvalidArgument, "a delete by prefix needs a prefix that is not empty");
      }
      [[fallthrough]];
    case OperationKind::kCount:
    case OperationKind::kScanRange:
      return CheckLimits(*operation.range);
    case OperationKind::kScanShards:
      return CheckLimits(*operation.scan_shards);
    case OperationKind::kWatch:
      return CheckLimits(operation.watch);
    case OperationKind::kShardCall:
      return {};
    case OperationKind::kBatch:
      return CheckBatchForDisplay(operation.ops);
    default:
      return DisplayLimits(CheckWriteLimits(KindOf(operation), operation.key, operation.value,
                                            ViewOf(operation.condition), operation.ttl_ms),
                           operation.ttl_ms);
  }
}

}  // namespace

CommandKind KindOf(const Operation& operation) {
  switch (operation.kind) {
    case OperationKind::kPut:
      return CommandKind::kPut;
    case OperationKind::kDelete:
      return CommandKind::kDelete;
    case OperationKind::kBatch:
      return CommandKind::kBatch;
    case OperationKind::kClaim:
      return CommandKind::kClaim;
    case OperationKind::kSkip:
      return CommandKind::kSkip;
    default:
      return CommandKind::kMark;
  }
}

Caller::Caller(Executor& executor, Courier& courier, CallerOptions options)
    : impl_(std::make_shared<Impl>(executor, courier, options)) {
  impl_->Wire();
}

Caller::~Caller() { impl_->Close(); }

std::uint64_t Caller::Start(Operation operation, OperationCallback done) {
  const bool writes =
      operation.kind == OperationKind::kPut || operation.kind == OperationKind::kBatch;
  const bool bulk =
      impl_->options.bulk && writes && operation.condition.kind == ConditionKind::kNone;
  return impl_->Start(std::move(operation), std::move(done), bulk);
}

void Caller::Cancel(std::uint64_t id) { impl_->Cancel(id); }

std::size_t Caller::under_way() const { return impl_->ops.size() - impl_->watches; }

void Caller::OfferMap(std::shared_ptr<const ShardMap> map) { impl_->OnMap(std::move(map)); }

void Caller::OfferFormatLevel(FormatLevel level) { impl_->fetcher->OfferFormatLevel(level); }

std::shared_ptr<const ShardMap> Caller::map() const { return impl_->map; }
const std::shared_ptr<const ShardRanges>& Caller::ranges() const { return impl_->ranges; }
void Caller::OfferSplit(ShardAtDepth shard, Epoch epoch) { impl_->LearnSplit(shard, epoch); }

void Caller::RefreshMap(Duration timeout, std::function<void(Errc)> done) {
  impl_->fetcher->Fetch(impl_->executor.Now() + timeout, std::move(done));
}

Caller::Impl::Impl(Executor& executor, Courier& courier, CallerOptions options)
    : executor(executor), courier(courier), options(options) {}

void Caller::Impl::Wire() {
  const std::weak_ptr<Impl> weak = weak_from_this();
  fetcher = std::make_shared<MapFetcher>(executor, courier, options,
                                         [weak](std::shared_ptr<const ShardMap> newer) {
                                           const auto self = weak.lock();
                                           if (self) self->OnMap(std::move(newer));
                                         });
}

// Answers what is pending. A callback may call into the Caller once more: it finds it closed.
void Caller::Impl::Close() {
  const auto self = shared_from_this();
  closed = true;
  while (!ops.empty()) {
    CallerOp& op = ops.begin()->second;
    Fail(op, Error(Errc::kCancelled, "the client is closing"));
  }
  fetcher->Close();
}

Instant Caller::Impl::DeadlineOf(const CallerOp& op) const {
  return executor.Now() + std::min(op.operation.timeout, kLongestTimeout);
}

std::uint64_t Caller::Impl::Start(Operation&& operation, OperationCallback done, bool bulk) {
  const std::uint64_t id = ++last_id;
  CallerOp& op = ops[id];
  op.id = id;
  op.operation = std::move(operation);
  op.done = std::move(done);
  op.bytes = SizeOf(op.operation);
  op_bytes += op.bytes;
  watches += op.IsWatch();
  op.deadline = DeadlineOf(op);
  op.bulk = bulk;
  const Status limits = CheckOperation(op.operation);
  if (limits) op.once = TokenOf(op.operation);
  op.reads_only = op.operation.kind == OperationKind::kBatch && !op.once &&
                  std::ranges::none_of(op.operation.ops, Writes, &BatchOp::kind);
  const bool full = ops.size() > kMaxOperations || op_bytes > kMaxOperationBytes;
  if (closed) {
    Fail(op, Error(Errc::kCancelled, "the client is closing"));
  } else if (!limits) {
    Refuse(op, limits.error().code(), limits.error().detail());
  } else if (op.IsWatch() && (full || watches > kMaxWatches)) {
    // Not at once: whoever watches asks again for as long as it lives.
    op.phase = CallerPhase::kRefused;
    op.last = Error(Errc::kBusy, "too many watches in progress");
    SetAlarm(op, kNever);
  } else if (full) {
    Refuse(op, Errc::kBusy, "too many operations in progress");
  } else if (bulk) {
    Pace(op);
  } else {
    Advance(op);
  }
  return id;
}

// What is refused at once is still answered later: no callback runs inside Start.
void Caller::Impl::Refuse(CallerOp& op, Errc code, std::string detail) {
  op.phase = CallerPhase::kRefused;
  op.last = Error(code, std::move(detail));
  op.alarm.Cancel();
  executor.Post([weak = weak_from_this(), id = op.id] {
    const auto self = weak.lock();
    CallerOp* refused = self ? self->Find(id) : nullptr;
    if (refused != nullptr) self->Fail(*refused, refused->last);
  });
}

CallerOp* Caller::Impl::Find(std::uint64_t id) {
  const auto at = ops.find(id);
  return at == ops.end() ? nullptr : &at->second;
}

void Caller::Impl::Cancel(std::uint64_t id) {
  const auto self = shared_from_this();
  if (CallerOp* op = Find(id)) Fail(*op, Error(Errc::kCancelled, "cancelled by the caller"));
}

void Caller::Impl::Fail(CallerOp& op, Error error) {
  OperationResult result;
  result.code = error.code();
  result.detail = error.detail();
  result.epoch = op.refuser.epoch;
  result.node = op.refuser.node;
  if (op.IsWrite() && op.unanswered > 0) {
    result.code = Errc::kOutcomeUnknown;
    result.detail = "a write was sent to node " + ToString(op.target) + " and got no response";
    if (!error.detail().empty()) result.detail += "; " + error.detail();
  }
  Finish(op, std::move(result));
}

// The deadline has passed, or the last attempt that it may have failed. Certain refusals of the
// last attempt say more than "late".
void Caller::Impl::FailLate(CallerOp& op) {
  if (op.phase == CallerPhase::kQueued && op.unanswered == 0) {
    return Fail(op, Error(Errc::kBusy, "the shard leader is overloaded"));
  }
  Error reason = op.last;
  if (reason.code() == Errc::kOk && op.phase == CallerPhase::kNeedsMap) {
    reason =
        Error(fetcher->last_code(), fetcher->last_error().empty()
                                        ? std::string("timed out waiting for the shard map")
                                        : "cannot fetch the shard map: " + fetcher->last_error());
  }
  if (reason.code() == Errc::kOk && op.phase == CallerPhase::kNeedsSession) {
    const SessionPool& pool = session_pools[op.session_pool()];
    if (!pool.refusal.empty()) reason = Error(Errc::kUnavailable, pool.refusal);
    op.refuser = pool.refuser;
  }
  // A read that was refused as busy before is most likely waiting for the same reason.
  if (op.attempt > 0 && op.unanswered > 0 && (op.IsWrite() || reason != Errc::kBusy)) {
    SOMETIMES(caller_unanswered_to_the_end);
    reason = Error(Errc::kUnavailable, "no response from node " + ToString(op.target));
  }
  switch (reason.code()) {
    case Errc::kOk:
      return Fail(op, Error(Errc::kDeadlineExceeded, "timed out before the request was sent"));
    case Errc::kUnavailable:
    case Errc::kBusy:
    case Errc::kCorruption:
    case Errc::kIo:
    case Errc::kNoSpace:
    case Errc::kUnauthorized:
      return Fail(op, reason);
    default:
      return Fail(op, Error(Errc::kUnavailable, CauseOf(reason)));
  }
}

void Caller::Impl::Finish(CallerOp& op, OperationResult result) {
  const auto self = shared_from_this();
  const OperationCallback done = std::move(op.done);
  const bool opens_session = op.opens_session;
  const SessionPoolId pool = op.session_pool();
  const SessionPoolId bound_in = op.sequence != 0 ? op.bound_in : pool;
  const bool writes = op.IsWrite();
  if (op.located) result.shard = pool.shard;
  result.attempts = op.attempt;
  result.redirects = op.redirects;
  if (result.code == Errc::kStaleMap) result.ranges = ranges;
  Dequeue(op);
  const bool bulk = op.bulk;
  if (op.phase == CallerPhase::kPaced) paced.erase(op.id);
  if (op.in_round) pacer.OnEnded(executor.Now(), op.others_active);
  ReleaseSequence(op);
  op_bytes -= op.bytes;
  watches -= op.IsWatch();
  const std::unique_ptr<CallerScan> scan = std::move(op.scan);
  const std::unique_ptr<CallerDelete> deletion = std::move(op.deletion);
  ops.erase(op.id);
  if (scan) {
    result.count = scan->keys.count();
    for (const std::uint64_t part : scan->parts) Cancel(part);
  }
  if (deletion) {
    deletion->Report(result);
    // The last first, so that none starts in the place of an earlier one.
    std::for_each(deletion->parts.rbegin(), deletion->parts.rend(),
                  [this](std::uint64_t part) { Cancel(part); });
  }
  if (opens_session) OnOpened(pool, result);
  if (writes) PumpWaiting(pool);
  if (bound_in != pool) PumpWaiting(bound_in);
  if (bulk) StartPaced();
  if (done) done(std::move(result));
}

void Caller::Impl::SetAlarm(CallerOp& op, Instant when) {
  if (op.phase != CallerPhase::kPaced) when = std::min(when, op.deadline);
  op.alarm.Set(executor, when, [this, id = op.id] { OnAlarm(id); });
}

void Caller::Impl::OnAlarm(std::uint64_t id) {
  const auto self = shared_from_this();
  CallerOp* op = Find(id);
  if (op == nullptr) return;
  if (op->phase == CallerPhase::kPaced) return StartPaced();
  if (executor.Now() >= op->deadline) return FailLate(*op);
  if (op->phase == CallerPhase::kSent) return OnSilence(*op);
  if (op->phase == CallerPhase::kQueued) return OnLongQueue(*op);
  if (op->phase == CallerPhase::kPaused) return Advance(*op);
  SetAlarm(*op, kNever);
}

}  // namespace decree
