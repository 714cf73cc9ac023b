// What is sent, and what answers and silence mean. One rule keeps writes exactly-once: `unanswered`
// counts the attempts that may have been executed, and only an answer from the log, or certainty
// that there is no such attempt, ends a write with anything but kOutcomeUnknown.
#include <algorithm>
#include <utility>

#include "kv/api/bulk.h"
#include "kv/api/display_detail.h"
#include "kv/api/no_space.h"
#include "kv/api/split.h"
#include "kv/api/transaction.h"
#include "kv/base/bug.h"
#include "kv/base/mark.h"
#include "kv/routing/caller_impl.h"

namespace decree {
namespace {

constexpr unsigned kQuickAttempts = 4;  // in a row, before a pause
constexpr unsigned kMaxPatience = 8;    // times attempt_timeout
constexpr unsigned kMaxHedges = 2;      // of an operation
constexpr Duration kMinHedgeDelay = 25ms;

enum class Verdict { kFinal, kFollow, kStaleMap, kBusy, kElsewhere, kAmbiguous, kSessionLost };

Verdict Judge(Errc code) {
  switch (code) {
    case Errc::kNotLeader:
      return Verdict::kFollow;
    case Errc::kStaleMap:
      return Verdict::kStaleMap;
    case Errc::kBusy:
      return Verdict::kBusy;
    case Errc::kUnavailable:
    case Errc::kDeadlineExceeded:
      return Verdict::kElsewhere;
    case Errc::kSessionExpired:
      return Verdict::kSessionLost;
    // A node that stops or whose disk fails may have passed the command on before.
    case Errc::kOutcomeUnknown:
    case Errc::kShuttingDown:
    case Errc::kCancelled:
    case Errc::kCorruption:
    case Errc::kIo:
    case Errc::kNoSpace:
      return Verdict::kAmbiguous;
    default:
      return Verdict::kFinal;
  }
}

}  // namespace

bool IsFinal(Errc code) { return Judge(code) == Verdict::kFinal; }

namespace {

// A wait for a lock says nothing about the node's load.
SendWindow::Outcome WindowOutcome(const RpcResponse& response) {
  const Errc code = response.code;
  if (code == Errc::kBusy && response.detail != txn::kKeyIsLocked) {
    return SendWindow::Outcome::kTurnedAway;
  }
  if (code == Errc::kOutcomeUnknown) return SendWindow::Outcome::kSilence;
  const bool refused = code == Errc::kNotLeader || code == Errc::kStaleMap || code == Errc::kBusy ||
                       code == Errc::kUnavailable || code == Errc::kUnauthorized;
  return refused ? SendWindow::Outcome::kRefused : SendWindow::Outcome::kDone;
}

// What people read when nobody had more to say.
std::string ReasonOf(const CallerOp& op, const RpcResponse& response) {
  if (!response.detail.empty() || response.code != Errc::kNotLeader) return response.detail;
  return "shard " + ToString(op.operation.shard) +
         " has no leader: a quorum of its voters is not reachable";
}

// The limits were checked before sending, so a batch that a node calls invalid is one that release
// 0.1.0 cannot decode.
Error FinalRefusal(const CallerOp& op, RpcResponse response) {
  const bool needs_level_2 = op.crosses_shards || txn::NeedsFormatLevel2(op.operation.ops);
  if (needs_level_2 && response.code == Errc::kInvalidArgument) {
    return {Errc::kImpossible, std::string(txn::kNeedsFormatLevel2)};
  }
  return {RefusalCode(response), std::move(response.detail)};
}

CommandView BuildCommand(const CallerOp& op) {
  CommandView command;
  if (op.opens_session) {
    command.session.client = op.session->client;
    command.kind = CommandKind::kOpenSession;
    return command;
  }
  if (!op.reads_only) {
    command.session = {.client = op.session->client,
                       .sequence = op.sequence,
                       .acked_below = op.session->sequences.oldest(),
                       .opened = op.session->opened};
  }
  command.kind = op.crosses_shards ? CommandKind::kCrossShardBatch : KindOf(op.operation);
  command.ops = ViewOf(op.operation.ops);
  command.key = op.operation.key;
  command.value = op.operation.value;
  command.condition = op.bulk ? kBulkCondition : ViewOf(op.operation.condition);
  command.ttl_ms = op.operation.ttl_ms;
  command.once = op.once;
  return command;
}

// How long a shard may wait before it answers; 0 for all but watches. Half of the time is left to
// ask somebody else. The time of earlier attempts counts, so that a failover does not look like a
// node that is cut off.
std::uint64_t WatchWaitMs(const CallerOp& op, const RpcRequest& request) {
  if (!op.IsWatch()) return 0;
  const auto timeout_ms = static_cast<std::uint64_t>(op.operation.timeout / 1ms);
  const std::uint64_t spent_ms = timeout_ms - std::min(timeout_ms, request.timeout_ms);
  const std::uint64_t wait_ms = op.operation.watch.wait_ms;
  return std::min(wait_ms - std::min(wait_ms, spent_ms), request.timeout_ms / 2);
}

// Fills the part of the result that the operation asked for; false: the body does not decode.
bool DecodeBody(const CallerOp& op, const std::string& body, OperationResult* result) {
  const auto take = [&body](auto& into) {
    auto decoded = Decode<std::decay_t<decltype(into)>>(body);
    if (decoded) into = std::move(*decoded);
    return static_cast<bool>(decoded);
  };
  if (op.operation.kind == OperationKind::kGet && !op.opens_session) return take(result->read);
  if (op.operation.kind == OperationKind::kScan) return take(result->scan);
  if (op.operation.kind == OperationKind::kScanShards) return take(result->scan_shards);
  if (op.operation.kind == OperationKind::kGetMany) return take(result->many);
  if (op.IsWatch()) return take(result->watch);
  if (!take(result->command)) return false;
  if (op.operation.kind == OperationKind::kShardCall) return true;
  result->code = result->command.code;
  result->detail = DisplayDetail(result->command.detail);
  return true;
}

}  // namespace

void Caller::Impl::Advance(CallerOp& op) {
  if (!map) return NeedMap(op);
  const OperationKind kind = op.operation.kind;
  if (kind == OperationKind::kScanRange || kind == OperationKind::kCount) return StartScan(op);
  if (kind == OperationKind::kDeleteRange) return StartDelete(op);
  if (!Locate(op)) return;
  if (kind == OperationKind::kBatch && op.once && !op.claimed) return Claim(op);
  if (op.IsWrite() && !op.session) {
    if (Enqueue(op, shards[op.operation.shard].leader) || !BindSession(op)) return;
  }
  Send(op);
}

// Events carry expiries only if the request asks for them, which it may from level 3 on. Nothing
// else would tell a client that only watches that the level has risen.
void Caller::Impl::CheckFormatLevelForWatches() {
  constexpr Duration kInterval = 4s;
  if (fetcher->format_level() >= kFormatLevel3) return;
  const Instant now = executor.Now();
  if (now >= level_check_at) fetcher->FetchInBackground();
  if (now >= level_check_at || level_check_at == kNever) level_check_at = now + kInterval;
}

void Caller::Impl::Send(CallerOp& op) {
  const NodeId target = ChooseTarget(op);
  if (!target) {
    op.last = Error(Errc::kUnavailable, "the shard map lists no replica");
    fetcher->FetchInBackground();
    return Pause(op);
  }
  if (Enqueue(op, target)) return;
  op.phase = CallerPhase::kSent;
  op.queued_at = {};
  op.target = target;
  ++op.attempt;
  ++op.quick;
  ++op.unanswered;
  if (op.IsWatch()) CheckFormatLevelForWatches();
  RpcRequest request = BuildRequest(op);
  SetAlarm(op, executor.Now() + milliseconds(WatchWaitMs(op, request)) + AttemptTimeout(op));
  const CallerTicket ticket = TakeTicket(op, request);
  courier.Call(target, std::move(request),
               [weak = weak_from_this(), id = op.id, attempt = op.attempt, target,
                ticket](RpcResponse response) {
                 const auto self = weak.lock();
                 if (!self) return;
                 const SendWindow::Outcome outcome = WindowOutcome(response);
                 self->OnAnswer(id, attempt, target, std::move(response));
                 self->ReturnTicket(ticket, outcome);  // last, so that nothing overtakes the queue
               });
}

// An early second attempt would use up a limited RetryPolicy while the first one may still succeed.
Duration Caller::Impl::AttemptTimeout(const CallerOp& op) const {
  const RetryPolicy& retry = op.operation.retry;
  const bool hedges = options.hedge_first_contact && op.silences < kMaxHedges &&
                      !answered.contains(op.target) && retry.max_attempts == 0 &&
                      retry.when_outcome_unknown;
  if (!hedges) return options.attempt_timeout * std::min(1 + op.silences / 2, kMaxPatience);
  return std::min(std::max(op.operation.timeout / 10, kMinHedgeDelay), options.attempt_timeout);
}

RpcRequest Caller::Impl::BuildRequest(const CallerOp& op) const {
  RpcRequest request;
  request.shard = op.operation.shard;
  *request.depth = op.depth;
  const auto left = std::chrono::ceil<milliseconds>(op.deadline - executor.Now());
  request.timeout_ms = static_cast<std::uint64_t>(std::max<std::int64_t>(1, left.count()));
  if (op.IsWrite() || op.reads_only) {
    request.method = Method::kWrite;
    request.body = Encode(BuildCommand(op));
  } else if (op.operation.kind == OperationKind::kShardCall) {
    request.method = op.operation.method;
    request.body = op.operation.value;
  } else if (op.operation.kind == OperationKind::kGet) {
    request.method = Method::kRead;
    request.body = Encode(ReadRequest{op.operation.key, op.operation.consistency});
  } else if (op.operation.kind == OperationKind::kGetMany) {
    request.method = Method::kReadMany;
    request.body = Encode(ReadManyRequest{op.operation.keys, op.operation.consistency});
  } else if (op.operation.kind == OperationKind::kScanShards) {
    request.method = Method::kScanShards;
    request.body = Encode(*op.operation.scan_shards);
  } else if (op.IsWatch()) {
    request.method = Method::kWatch;
    WatchRequest watch = op.operation.watch;
    watch.wait_ms = WatchWaitMs(op, request);
    *watch.with_expiries = fetcher->format_level() >= kFormatLevel3;
    request.body = Encode(watch);
  } else {
    request.method = Method::kScan;
    ScanRequest scan = op.operation.scan;
    scan.consistency = op.operation.consistency;
    request.body = Encode(scan);
  }
  return request;
}

void Caller::Impl::OnAnswer(std::uint64_t id, std::uint64_t attempt, NodeId target,
                            RpcResponse response) {
  CallerOp* op = Find(id);
  if (op == nullptr) return;
  NoteAnswer(*op, target, response);
  if (response.code == Errc::kOk) return OnResult(*op, attempt, target, std::move(response));
  const Verdict verdict = Judge(response.code);
  if (op->silent == target) op->silent = NodeId{};
  if (verdict != Verdict::kAmbiguous || !op->IsWrite()) --op->unanswered;
  op->refuser = {response.served_by, response.epoch};
  const std::optional<ShardRange> split = RangeInRefusal(response);
  if (split) LearnSplit({split->shard, split->depth}, response.epoch);
  if (verdict == Verdict::kFinal) return Fail(*op, FinalRefusal(*op, std::move(response)));
  op->last = Error(response.code, ReasonOf(*op, response));
  if (op->opens_session) {
    session_pools[op->session_pool()].refusal = CauseOf(op->last);
    session_pools[op->session_pool()].refuser = op->refuser;
  }
  if (verdict == Verdict::kSessionLost && op->session) op->session->lost = true;
  op->redirects += verdict == Verdict::kFollow || verdict == Verdict::kStaleMap;
  // An attempt that was given up on does not steer any more: its successor does.
  if (attempt != op->attempt || op->phase != CallerPhase::kSent) {
    SOMETIMES(caller_late_refusal);
    return;
  }
  if (split && ranges->DepthOf(op->operation.shard) > op->depth) {
    SOMETIMES(caller_follows_a_split);
    fetcher->FetchInBackground();
    op->quick = 0;
    if (DECREE_BUG_REROUTED_IN_A_NEW_SESSION && !op->opens_session) ReleaseSequence(*op);
    return Advance(*op);
  }
  OnRefusal(*op, target, response);
}

void Caller::Impl::OnRefusal(CallerOp& op, NodeId target, const RpcResponse& response) {
  switch (Judge(response.code)) {
    case Verdict::kFollow:
      return Follow(op, response.leader);
    case Verdict::kStaleMap:
      ForgetLeader(op, target);
      if (response.leader) {
        SOMETIMES(caller_stale_map_with_a_hint);
        fetcher->FetchInBackground();
        return Follow(op, response.leader);
      }
      return NeedMap(op);
    case Verdict::kBusy:
      SOMETIMES(caller_waits_for_a_busy_node);
      op.blocked |= op.crosses_shards || response.detail == txn::kKeyIsLocked;
      if (op.NearsItsEnd(executor.Now())) return FailLate(op);
      return PauseOrEnd(op);
    case Verdict::kSessionLost:
      return op.session ? OnSessionLost(op) : PauseOrEnd(op);
    default:
      ForgetLeader(op, target);
      return TryElsewhere(op);
  }
}

void Caller::Impl::OnResult(CallerOp& op, std::uint64_t attempt, NodeId target,
                            RpcResponse response) {
  OperationResult result;
  if (!DecodeBody(op, response.body, &result)) {
    return Fail(op, Error(Errc::kCorruption, "malformed response from node " + ToString(target)));
  }
  --op.unanswered;
  if (op.IsWrite() && result.code == Errc::kSessionExpired) {
    op.last = Error(result.code, result.detail);
    op.session->lost = true;
    if (attempt == op.attempt && op.phase == CallerPhase::kSent) OnSessionLost(op);
    return;
  }
  if (op.IsWrite() && !op.opens_session) session_pools[op.session_pool()].reopened = 0;
  if (attempt != op.attempt) SOMETIMES(caller_late_answer_counted);
  op.others_active = response.detail == kOtherClientsActive;
  result.epoch = response.epoch;
  result.node = response.served_by ? response.served_by : target;
  Finish(op, std::move(result));
}

// The attempt may still be answered, and counts then; meanwhile another one tries elsewhere.
void Caller::Impl::OnSilence(CallerOp& op) {
  if (const Instant until = AwaitsItsTurnUntil(op); until > executor.Now()) {
    return SetAlarm(op, until);
  }
  SOMETIMES(caller_attempt_silent);
  op.silent = op.target;
  op.refuser = {};
  ++op.silences;
  op.quick = 0;
  if (op.opens_session) {
    session_pools[op.session_pool()].refusal = "no response from node " + ToString(op.target);
  }
  ForgetLeader(op, op.target);
  fetcher->FetchInBackground();
  if (!CountFailure(op)) return SetAlarm(op, kNever);  // until the deadline its answer may come
  Send(op);
}

void Caller::Impl::TryElsewhere(CallerOp& op) {
  if (op.quick >= Candidates(op).size() || op.quick >= kQuickAttempts) {
    SOMETIMES(caller_every_replica_tried);
    fetcher->FetchInBackground();
    return PauseOrEnd(op);
  }
  if (!CountFailure(op)) return FailLate(op);
  Send(op);
}

void Caller::Impl::Follow(CallerOp& op, NodeId hint) {
  CallerShard& shard = shards[op.operation.shard];
  if (!hint || hint == op.target || hint == op.silent || op.quick >= kQuickAttempts) {
    ForgetLeader(op, op.target);
    if (hint && hint == op.silent) SOMETIMES(caller_hint_to_a_silent_node);
    if (hint == op.silent) ForgetLeader(op, hint);
    return PauseOrEnd(op);
  }
  shard.leader = hint;
  Send(op);
}

bool Caller::Impl::CountFailure(CallerOp& op) {
  const RetryPolicy& retry = op.operation.retry;
  ++op.failures;
  if (op.IsWrite() && op.unanswered > 0 && !retry.when_outcome_unknown) return false;
  return retry.max_attempts == 0 || op.failures < retry.max_attempts;
}

void Caller::Impl::PauseOrEnd(CallerOp& op) {
  if (!CountFailure(op)) return FailLate(op);
  Pause(op);
}

void Caller::Impl::Pause(CallerOp& op) {
  op.phase = CallerPhase::kPaused;
  op.quick = 0;
  CallerOptions pace = options;
  pace.backoff_first = op.operation.retry.backoff_first;
  pace.backoff_max = op.operation.retry.backoff_max;
  SetAlarm(op, executor.Now() + FullJitter(executor, pace, op.pauses++));
}

}  // namespace decree
