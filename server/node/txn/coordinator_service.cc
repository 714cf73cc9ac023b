#include "server/node/txn/coordinator_service.h"

#include <algorithm>
#include <string>
#include <utility>

#include "kv/api/implicit_session.h"
#include "kv/api/limits.h"
#include "kv/api/no_space.h"
#include "kv/api/request_hash.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

constexpr std::size_t kMaxTransactions = 4096;  // of a worker
constexpr std::size_t kMaxTransactionBytes = std::size_t{32} << 20;
constexpr std::size_t kLargeAnswerBytes = std::size_t{1} << 20;
// A dead coordinator's locks are released after about one lifetime. It doubles whenever an attempt
// outlasts it, so that a slow cluster still commits.
constexpr Duration kFirstLifetime = 1s;
constexpr Duration kMaxLifetime = 8s;
constexpr Duration kMaxCoordination = 30s;  // then the client has to ask again
constexpr Duration kResolveTimeout = 2s;
constexpr Duration kMaxRetryPause = 50ms;
constexpr Duration kKeepMargin = 10s;
// A call that fails sooner only shows that its client was in a hurry.
constexpr Duration kUnresponsiveAfter = 100ms;
// Below CallerOptions::attempt_timeout, so that the client learns that nothing was applied.
constexpr Duration kMaxPostponement = 400ms;

std::uint64_t WholeMs(Duration duration) { return static_cast<std::uint64_t>(duration / 1ms); }

// A request is repeated until its timeout, or with an idempotency key as long as that is kept. The
// timeout of a request in an HTTP session does not cover its repeats.
std::uint64_t KeepMs(const CommandView& batch, Duration timeout, const NodeConfig& config) {
  if (IsImplicit(batch.session.opened) && !batch.once) return txn::kKeepIfRoomMs;
  const std::uint64_t longest = config.sessions.idempotency.kept_ms;
  return (batch.once ? longest : std::min(WholeMs(timeout), longest)) + WholeMs(kKeepMargin);
}

txn::Answer DecideAnswer(const RpcResponse& response) {
  if (response.code != Errc::kOk) return Error(RefusalCode(response), response.detail);
  Result<CommandResult> result = Decode<CommandResult>(response.body);
  DECREE_CHECK(result.has_value());
  return result;
}

}  // namespace

void CoordinatorService::Start(ReplicaHost& home, Duration timeout, PendingWrite&& write) {
  if (home.replica().role() != consensus::Role::kLeader) return write.reply.Send(home.Redirect());
  const ShardId shard = home.key().shard;
  const CommandView& batch = *write.command;
  const Sequence sequence{shard, batch.session.client, batch.session.sequence,
                          RequestHashOf(batch)};
  if (const auto running = by_sequence_.find(sequence); running != by_sequence_.end()) {
    SOMETIMES(transaction_joined_by_its_retry);
    return transactions_.at(running->second).replies.push_back(std::move(write.reply));
  }
  // The client and the replica agree on the home's range, but this worker may know an earlier or a
  // later one.
  Router& router = worker_.router();
  router.OfferSplit({shard, home.context().depth()}, home.replica().config().epoch);
  if (router.ranges()->DepthOf(shard) != home.context().depth()) {
    return write.reply.Send(ResponseOf(shard, Error(Errc::kUnavailable, "the shard has split")));
  }
  const std::size_t bytes = txn::DividedSize(batch, *router.ranges());
  if (bytes > kMaxTransactionBytes) {
    return write.reply.Send(ResponseOf(
        shard,
        Error(Errc::kTooLarge,
              "the batch checks too many ranges in all shards; use fewer ranges, or a {tag}")));
  }
  if (transactions_.size() >= kMaxTransactions || bytes_ + bytes > kMaxTransactionBytes) {
    return write.reply.Send(ResponseOf(
        shard, Error(Errc::kBusy, "too many transactions are in progress; retry later")));
  }
  Executor& executor = worker_.executor();
  const Instant now = executor.Now();
  const std::int64_t wall_ms = worker_.cluster_clock().Read(now, executor.WallNow()).middle();
  const txn::CoordinatorOptions options{shard, KeepMs(batch, timeout, worker_.config()),
                                        worker_.config().memory.batch_get_bytes};
  Transaction transaction{
      .coordinator = {*Decode<Command>(write.command.bytes()), *router.ranges(), options},
      .replies = {write.reply},
      .bytes = bytes,
      .has_idempotency_key = batch.once.has_value(),
      .age = {AddMs(0, wall_ms), executor.RandomWord()},
      .arrived = write.reply.arrived,
      .give_up_at = write.reply.arrived + std::min(MaxWaitWithin(timeout), kMaxCoordination),
      .lifetime = kFirstLifetime};
  const Id id = ++last_id_;
  if (batch.session.client != 0) {
    transaction.sequence = sequence;
    by_sequence_.emplace(sequence, id);
  }
  bytes_ += bytes;
  ++worker_.times().transactions;
  transactions_.emplace(id, std::move(transaction));
  BeginAttempt(id);
}

void CoordinatorService::BeginAttempt(Id id) {
  const auto found = transactions_.find(id);
  if (found == transactions_.end()) return;
  Transaction& transaction = found->second;
  const ShardId shard = transaction.coordinator.home();
  const auto home = homes_.Find(shard);
  if (!home || !home->context().is_leader()) {
    Reply(transaction, ResponseOf(shard, Error(Errc::kNotLeader)));
    return Remove(id);
  }
  if (home->context().depth() != transaction.coordinator.home_depth() ||
      !transaction.coordinator.Follow(*worker_.router().ranges())) {
    Reply(transaction, ResponseOf(shard, Error(Errc::kStaleMap)));
    return Remove(id);
  }
  Executor& executor = worker_.executor();
  ++transaction.attempts;
  const std::optional<Error> blocked = FindUnresponsive(transaction.coordinator);
  // The home may hold an earlier answer for an idempotency key (T10), so it is asked once.
  const bool asks_home = transaction.has_idempotency_key && transaction.attempts == 1;
  if (blocked && !asks_home) {
    SOMETIMES(transaction_postponed_for_a_shard);
    return Postpone(id, *blocked);
  }
  if (!ReserveForAnswers(transaction)) {
    return Postpone(id, {Errc::kBusy, "too many batches are reading large values; retry later"});
  }
  transaction.attempt_began = executor.Now();
  const std::uint64_t lifetime_ms = WholeMs(transaction.lifetime);
  const txn::Attempt attempt{{executor.RandomWord(), executor.RandomWord()},
                             shard,
                             home->host().clock().Time() + lifetime_ms,
                             lifetime_ms,
                             transaction.age};
  txn::Output output = transaction.coordinator.Begin(attempt);
  if (blocked) {
    output =
        transaction.coordinator.OnRound(std::vector<txn::Answer>(output.round.size(), *blocked));
  }
  CarryOut(id, std::move(output));
}

std::size_t& CoordinatorService::AnswerPool(std::size_t bytes) {
  return bytes > kLargeAnswerBytes ? large_answer_bytes_ : small_answer_bytes_;
}

// A value is held as a response, as a part of the result, and in the encoding of that result. Large
// and small reservations have half of the memory each, so that neither kind keeps the other out.
bool CoordinatorService::ReserveForAnswers(Transaction& transaction) {
  DECREE_CHECK(transaction.answer_bytes == 0);
  const std::size_t bytes = 3 * transaction.coordinator.MaxValueBytes();
  std::size_t& pool = AnswerPool(bytes);
  if (bytes > 0 && pool > 0 && pool + bytes > worker_.config().memory.batch_answer_bytes / 2) {
    SOMETIMES(transaction_waits_for_memory);
    return false;
  }
  transaction.answer_bytes = bytes;
  pool += bytes;
  return true;
}

// The probe aborts an attempt that does not exist. Unlike a read, that needs the shard's log.
std::optional<Error> CoordinatorService::FindUnresponsive(const txn::Coordinator& coordinator) {
  for (auto& [shard, state] : unresponsive_) {
    if (shard == coordinator.home() || !coordinator.Involves(shard)) continue;
    if (!std::exchange(state.probing, true)) {
      Executor& executor = worker_.executor();
      const txn::Resolve probe{{executor.RandomWord(), executor.RandomWord()}, std::nullopt};
      Send({txn::Call::Kind::kStep, shard, Encode(txn::StepCommand(probe))}, kMaxLifetime,
           scope_.Guard([this, probed = shard](const txn::Answer&, RefusalCause) {
             const auto found = unresponsive_.find(probed);
             if (found != unresponsive_.end()) found->second.probing = false;
           }));
    }
    return Error(Errc::kUnavailable, "shard " + ToString(shard) + ": " + state.reason);
  }
  return std::nullopt;
}

void CoordinatorService::NoteResponse(ShardId shard, Instant sent, const txn::Answer& answer) {
  if (answer || answer.error() == Errc::kBusy || answer.error() == Errc::kNoSpace ||
      answer.error() == Errc::kStaleMap) {
    unresponsive_.erase(shard);
  } else if (worker_.executor().Now() - sent >= kUnresponsiveAfter) {
    unresponsive_[shard].reason = answer.error().detail();
  }
}

// The client retries after a refusal, and the batch occupies nothing here meanwhile. But its
// lifetime would start again, so a batch that needed a longer one stays while there is room.
void CoordinatorService::Postpone(Id id, const Error& reason) {
  Transaction& transaction = transactions_.at(id);
  const bool crowded =
      transactions_.size() > kMaxTransactions / 2 || bytes_ > kMaxTransactionBytes / 2;
  const bool stays = transaction.lifetime > kFirstLifetime ||
                     worker_.executor().Now() - transaction.arrived < kMaxPostponement;
  if (!crowded && stays && BeginAttemptLater(id)) return;
  Reply(transaction, ResponseOf(transaction.coordinator.home(), reason));
  Remove(id);
}

void CoordinatorService::CarryOut(Id id, txn::Output output) {
  Transaction& transaction = transactions_.at(id);
  const ShardId shard = transaction.coordinator.home();
  for (txn::Call& call : output.detached) {
    Send(std::move(call), kResolveTimeout, [](const txn::Answer&, RefusalCause) {});
  }
  if (output.resolved) {
    if (const auto home = recoveries_.Find(shard)) home->OnResolved(*output.resolved);
  }
  if (const std::optional<txn::Answer>& answer = output.answer) {
    const std::size_t reserved = std::exchange(transaction.answer_bytes, 0);
    AnswerPool(reserved) -= reserved;
    const RefusalCause cause = std::exchange(transaction.cause, RefusalCause::kNone);
    if (!*answer && ScheduleRetry(id, answer->error())) return;
    RpcResponse response = ResponseOf(shard, *answer);
    if (response.code == Errc::kBusy) response.info->cause = cause;
    Reply(transaction, response);
  }
  output.round.empty() ? Remove(id) : StartRound(id, std::move(output.round));
}

void CoordinatorService::StartRound(Id id, std::vector<txn::Call> calls) {
  Transaction& transaction = transactions_.at(id);
  const Duration left = transaction.give_up_at - worker_.executor().Now();
  const Duration timeout = transaction.coordinator.decided()
                               ? std::max(left, kResolveTimeout)
                               : std::clamp<Duration>(left, 1ms, transaction.lifetime);
  transaction.answers.assign(calls.size(), Error(Errc::kUnavailable));
  transaction.pending = calls.size();
  for (std::size_t i = 0; i < calls.size(); ++i) {
    Send(std::move(calls[i]), timeout,
         scope_.Guard([this, id, i](txn::Answer answer, RefusalCause cause) {
           OnAnswer(id, i, std::move(answer), cause);
         }));
  }
}

// `done` never runs inside this call.
void CoordinatorService::Send(txn::Call call, Duration timeout, Done done) {
  if (call.kind == txn::Call::Kind::kDecide) {
    return ProposeDecide(std::move(call), timeout, std::move(done));
  }
  const Method method = call.kind == txn::Call::Kind::kRead ? Method::kReadBatch : Method::kWrite;
  auto answered = [this, shard = call.shard, sent = worker_.executor().Now(),
                   done = std::move(done)](OperationResult&& result) {
    txn::Answer answer = std::move(result.command);
    if (result.code != Errc::kOk) answer = Error(result.code, std::move(result.detail));
    NoteResponse(shard, sent, answer);
    done(std::move(answer), result.cause);
  };
  worker_.router().Start(ShardCall(call.shard, method, std::move(call.body), timeout, call.depth),
                         scope_.Guard(std::move(answered)));
}

// Directly at the local replica, because a Caller could send it twice.
void CoordinatorService::ProposeDecide(txn::Call call, Duration timeout, Done done) {
  Executor& executor = worker_.executor();
  // In a later task, because a refusal comes inside this call.
  const RpcReply reply = [&executor, done = std::move(done)](const RpcResponse& response) mutable {
    executor.Post([done = std::move(done), answer = DecideAnswer(response),
                   cause = response.info->cause]() mutable { done(std::move(answer), cause); });
  };
  const auto home = homes_.Find(call.shard);
  if (!home) return reply({.code = Errc::kNotLeader});
  admission_.Write(
      *home, kResolveTimeout,
      {*EncodedCommand::Parse(std::move(call.body)),
       {.callback = reply, .arrived = executor.Now(), .timeout = timeout, .depth = call.depth}});
}

void CoordinatorService::OnAnswer(Id id, std::size_t index, txn::Answer answer,
                                  RefusalCause cause) {
  const auto found = transactions_.find(id);
  if (found == transactions_.end()) return;
  Transaction& transaction = found->second;
  DECREE_CHECK(transaction.pending > 0);
  if (cause != RefusalCause::kNone) transaction.cause = cause;
  transaction.answers.at(index) = std::move(answer);
  if (--transaction.pending > 0) return;
  CarryOut(id, transaction.coordinator.OnRound(std::exchange(transaction.answers, {})));
}

bool CoordinatorService::ScheduleRetry(Id id, const Error& reason) {
  if (reason != Errc::kBusy && reason != Errc::kUnavailable) return false;
  if (!BeginAttemptLater(id)) return false;
  SOMETIMES(transaction_retried);
  ++worker_.times().transaction_retries;
  Transaction& transaction = transactions_.at(id);
  if (worker_.executor().Now() - transaction.attempt_began >= transaction.lifetime) {
    transaction.lifetime = std::min(2 * transaction.lifetime, kMaxLifetime);
  }
  return true;
}

bool CoordinatorService::BeginAttemptLater(Id id) {
  const Transaction& transaction = transactions_.at(id);
  Executor& executor = worker_.executor();
  const Instant now = executor.Now();
  const Duration longest =
      std::min<Duration>(250us * (1U << std::min(transaction.attempts, 10U)), kMaxRetryPause);
  const Instant retry_at = now + longest * static_cast<int>(executor.RandomWord() % 128) / 128;
  if (retry_at >= transaction.give_up_at) return false;
  executor.RunAt(retry_at, scope_.Guard([this, id] { BeginAttempt(id); }));
  return true;
}

RpcResponse CoordinatorService::ResponseOf(ShardId home, const txn::Answer& answer) const {
  const auto replica = homes_.Find(home);
  RpcResponse response =
      replica ? replica->context().Refusal() : RpcResponse{.code = Errc::kStaleMap};
  if (!answer && answer.error() == Errc::kNotLeader) return response;
  if (!answer && answer.error() == Errc::kStaleMap && replica && replica->context().depth() != 0) {
    return replica->context().SplitRefusal();
  }
  response.code = answer ? Errc::kOk : answer.error().code();
  response.detail = answer ? "" : answer.error().detail();
  response.served_by = worker_.node();
  if (answer) response.body = Encode(*answer);
  return response.code == Errc::kNoSpace ? AsNoSpaceRefusal(std::move(response)) : response;
}

void CoordinatorService::Reply(Transaction& transaction, const RpcResponse& response) {
  if (const auto sequence = std::exchange(transaction.sequence, std::nullopt)) {
    by_sequence_.erase(*sequence);
  }
  for (const WriteReply& reply : std::exchange(transaction.replies, {})) reply.Send(response);
}

void CoordinatorService::Remove(Id id) {
  const auto entry = transactions_.extract(id);
  DECREE_CHECK(!entry.empty() && entry.mapped().replies.empty());
  DECREE_CHECK(entry.mapped().answer_bytes == 0);
  bytes_ -= entry.mapped().bytes;
}

void CoordinatorService::Close() {
  const RpcResponse unknown{.code = Errc::kOutcomeUnknown, .detail = "this node is stopping"};
  for (auto& [id, transaction] : std::exchange(transactions_, {})) Reply(transaction, unknown);
  bytes_ = 0;
  small_answer_bytes_ = large_answer_bytes_ = 0;
}

}  // namespace decree::node
