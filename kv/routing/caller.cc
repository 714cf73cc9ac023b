#include "kv/routing/caller.h"

#include <algorithm>
#include <utility>

#include "kv/api/no_space.h"
#include "kv/api/split.h"
#include "kv/base/bug.h"
#include "kv/base/mark.h"
#include "kv/routing/next_server.h"
#include "kv/routing/verdict.h"

namespace decree {
namespace {

constexpr std::size_t kMaxPolls = kMaxOperations / 2;
constexpr unsigned kQuickAttempts = 4;     // in a row, before a pause
constexpr Duration kOpenSessionTimeout = 2s;  // then it starts again, if a write still waits

}  // namespace

// A node that is busy so shortly before the deadline will still be busy then.
bool Caller::Call::NearsItsDeadline(Instant now) const {
  return deadline - now < std::min<Duration>(50ms, delivery.timeout / 4);
}

std::uint64_t Caller::Send(ShardRequestPtr request, OperationCallback done) {
  DECREE_CHECK(request && request->delivery().mode != DeliveryMode::kOpenSession);
  Call& call = Add(std::move(request), std::move(done));
  const bool full = calls_.size() > kMaxOperations || bytes_ > kMaxOperationBytes;
  if (call.Is(DeliveryMode::kPoll) && (full || polls_ > kMaxPolls)) {
    // It fails only at its deadline, because a watch asks again for as long as it lives.
    call.phase = Phase::kRejected;
    call.refusal.error = Error(Errc::kBusy, "too many watches in progress");
    SetAlarm(call, kNever);
  } else if (full) {
    FailLater(call, {Errc::kBusy, "too many operations in progress"});
  } else {
    Advance(call);
  }
  return call.id;
}

std::uint64_t Caller::Reject(const Error& error, OperationCallback done) {
  Call& call = Add(nullptr, std::move(done));
  FailLater(call, error);
  return call.id;
}

void Caller::Cancel(std::uint64_t id, const Error& reason) {
  const auto self = shared_from_this();
  if (Call* call = Find(id)) Fail(*call, reason);
}

void Caller::Close(const Error& reason) {
  closed_ = true;
  while (!calls_.empty()) Fail(calls_.begin()->second, reason);
}

Caller::Call& Caller::Add(ShardRequestPtr request, OperationCallback done) {
  DECREE_CHECK(!closed_);
  Call& call = calls_[++last_id_];
  call.id = last_id_;
  if (request) call.delivery = request->delivery();
  call.request = std::move(request);
  call.done = std::move(done);
  call.deadline = DeadlineAfter(executor_.Now(), call.delivery.timeout);
  bytes_ += call.delivery.bytes;
  if (call.Is(DeliveryMode::kPoll)) ++polls_;
  return call;
}

Caller::Call* Caller::Find(std::uint64_t id) {
  const auto found = calls_.find(id);
  return found == calls_.end() ? nullptr : &found->second;
}

void Caller::SetAlarm(Call& call, Instant when) {
  call.alarm.Set(executor_, std::min(when, call.deadline), [this, id = call.id] { OnAlarm(id); });
}

void Caller::OnAlarm(std::uint64_t id) {
  const auto self = shared_from_this();
  Call& call = calls_.at(id);
  if (executor_.Now() >= call.deadline) return GiveUp(call);
  if (call.phase == Phase::kSent) return OnSilence(call);
  if (call.phase == Phase::kQueued) return OnLongWaitInQueue(call);
  // The deadline would cut off so late an attempt, and turn a refusal into an unknown outcome.
  const bool too_late =
      call.Writes() && call.attempts.unanswered == 0 && call.NearsItsDeadline(executor_.Now());
  if (call.phase == Phase::kPaused && !too_late) return Advance(call);
  SetAlarm(call, kNever);
}

// ---- sending ----

// A write queues before it takes a sequence number. Otherwise the shard would have to keep the
// results of all later writes while it waits.
void Caller::Advance(Call& call) {
  if (!table_.map()) return AwaitNewerMap(call);
  if (!Locate(call)) return;
  const NodeId holder = call.destination.holder;
  if (holder && table_.map()->Address(holder) == nullptr) return OnMissingHolder(call);
  if (call.Is(DeliveryMode::kWrite) && !call.session) {
    if (Enqueue(call, table_.LeaderOf(call.destination.shard).node) || !TakeSequence(call)) return;
  }
  SendAttempt(call);
}

bool Caller::Locate(Call& call) {
  call.destination = call.request->Locate(table_);
  const ShardId shard = call.destination.shard;
  call.depth = table_.ranges()->DepthOf(shard);
  call.located = call.destination.holder || table_.EntryOf(shard) != nullptr;
  if (call.located && !call.destination.has_split) return true;
  const std::string name = "shard " + ToString(shard);
  FailLater(call, call.destination.has_split ? Error(Errc::kStaleMap, name + " has split")
                                             : Error(Errc::kNotFound, name + " does not exist"));
  return false;
}

// A removed node never returns. But the map may be older than the node, so it is fetched once more.
void Caller::OnMissingHolder(Call& call) {
  call.refusal.error = Error(Errc::kUnavailable, "it was removed from the cluster");
  if (!std::exchange(call.holder_missed, true)) return AwaitNewerMap(call);
  FailLater(call, HolderUnreachable(call.destination.holder, call.refusal.error));
}

// A local replica first. Then the leader if one is known, else one replica after the other.
NodeId Caller::ChooseTarget(Call& call) {
  if (call.destination.holder) return call.destination.holder;
  if (call.attempts.sent == 0 && call.request->OnlyReadsRows()) {
    const bool stale = call.Is(DeliveryMode::kStaleRead);
    if (!stale) courier_.OnRead(call.destination.shard);
    call.attempts.local = courier_.LocalReplica(
        call.destination.shard, stale ? Consistency::kStale : Consistency::kLinearizable);
    if (call.attempts.local) return call.attempts.local;
  }
  const NodeId leader = table_.LeaderOf(call.destination.shard).node;
  if (leader && !call.Is(DeliveryMode::kStaleRead)) return leader;
  if (call.queued_at) return call.queued_at;
  const std::vector<NodeId> nodes = Candidates(call);
  if (nodes.empty()) return leader;
  const auto last = std::ranges::find(nodes, call.attempts.target);
  if (last != nodes.end()) return last + 1 == nodes.end() ? nodes.front() : last[1];
  return nodes[executor_.RandomWord() % nodes.size()];
}

// A learner may lag without limit, so a stale read turns to it only after its first attempt.
std::vector<NodeId> Caller::Candidates(const Call& call) const {
  const bool with_learners = call.Is(DeliveryMode::kStaleRead) && call.attempts.target;
  return table_.NodesOf(call.destination.shard, with_learners);
}

void Caller::SendAttempt(Call& call) {
  DECREE_CHECK(call.Is(DeliveryMode::kWrite) == (call.session != nullptr));
  NodeId target = ChooseTarget(call);
  if (call.attempts.sent == 0 && !call.queued_at && !call.destination.holder)
    target = table_.NearerThan(target, call.destination.shard);
  if (!target) {
    call.refusal.error = Error(Errc::kUnavailable, "the shard map lists no replica");
    table_.fetcher().FetchInBackground();
    return Pause(call);
  }
  if (AwaitOverdue(call, target) || Enqueue(call, target)) return;
  call.phase = Phase::kSent;
  call.queued_at = {};
  call.attempts.target = target;
  ++call.attempts.sent;
  ++call.attempts.since_pause;
  ++call.attempts.unanswered;
  const Instant now = executor_.Now();
  call.attempts.awaited = {call.attempts.sent, target, now};
  const milliseconds left = std::max(std::chrono::ceil<milliseconds>(call.deadline - now), 1ms);
  RpcRequest request{.shard = call.destination.shard,
                     .timeout_ms = static_cast<std::uint64_t>(left.count()),
                     .depth = {call.depth}};
  call.request->Encode(call.session ? call.session->RefOf(call.sequence) : SessionRef(), request);
  SetAlarm(call, now + call.request->HoldTime(request) + AttemptTimeout(call));
  const Ticket ticket{QueueOf(call, target), now, call.deadline,
                      SendWindow::PlacesOf(request.body.size())};
  if (ticket.queue != nullptr) ticket.queue->window().Sent(ticket.places);
  courier_.Call(target, std::move(request),
                [weak = weak_from_this(), id = call.id, attempt = call.attempts.sent, target,
                 ticket](RpcResponse response) {
                  const auto self = weak.lock();
                  if (!self) return;
                  const SendWindow::Outcome outcome = WindowOutcome(response);
                  self->OnResponse(id, attempt, target, std::move(response));
                  self->ReturnTicket(ticket, outcome);  // last, so that nothing overtakes the queue
                });
}

void Caller::AwaitNewerMap(Call& call) {
  call.phase = Phase::kNeedsMap;
  SetAlarm(call, kNever);
  auto fetched = [this, weak = weak_from_this(), id = call.id, refused = table_.map()](Errc code) {
    const auto self = weak.lock();
    Call* waiting = self && !closed_ ? Find(id) : nullptr;
    if (waiting == nullptr || waiting->phase != Phase::kNeedsMap) return;
    if (code == Errc::kWrongCluster || code == Errc::kUnauthorized) {
      return Fail(*waiting, table_.MapError());
    }
    if (code != Errc::kOk || !table_.map()) return;  // the deadline ends the call
    if (table_.map() != refused) return Advance(*waiting);
    SOMETIMES(caller_no_newer_map);
    PauseOrGiveUp(*waiting);
  };
  table_.fetcher().Fetch(call.deadline, std::move(fetched));
}

void Caller::Pause(Call& call) {
  call.phase = Phase::kPaused;
  call.attempts.since_pause = 0;
  const CallerOptions backoff{.backoff_first = call.delivery.retry.backoff_first,
                              .backoff_max = call.delivery.retry.backoff_max};
  SetAlarm(call, executor_.Now() + FullJitter(executor_, backoff, call.attempts.pauses++));
}

void Caller::FailLater(Call& call, Error error) {
  call.phase = Phase::kRejected;
  call.alarm.Cancel();
  executor_.Post([weak = weak_from_this(), id = call.id, error = std::move(error)] {
    if (const auto self = weak.lock()) self->Cancel(id, error);
  });
}

// ---- responses ----

void Caller::OnResponse(std::uint64_t id, std::uint64_t attempt, NodeId target,
                        RpcResponse&& response) {
  Call* call = Find(id);
  if (call == nullptr) return;
  Attempts& attempts = call->attempts;
  const ShardId shard = call->destination.shard;
  const bool is_latest = attempt == attempts.awaited.number && call->phase == Phase::kSent;
  std::erase_if(attempts.overdue, [attempt](const Attempt& one) { return one.number == attempt; });
  LearnFrom(*call, target, response);
  if (response.code == Errc::kOk) return OnResult(*call, is_latest, target, response);
  const Verdict verdict = VerdictOn(response.code);
  if (attempts.silent == target) attempts.silent = {};
  if (verdict != Verdict::kAmbiguous || !call->Writes()) --attempts.unanswered;
  if (response.detail.empty() && response.code == Errc::kNotLeader) {
    response.detail =
        "shard " + ToString(shard) + " has no leader: a quorum of its voters is not reachable";
  }
  call->refusal = {{RefusalCode(response), response.detail},
                   response.served_by,
                   response.epoch,
                   response.info->cause};
  const std::optional<ShardRange> split = RangeInRefusal(response);
  if (split) table_.LearnSplit({split->shard, split->depth}, response.epoch);
  if (verdict == Verdict::kFinal) return Fail(*call, Error(call->refusal.error));
  if (call->Is(DeliveryMode::kOpenSession)) SessionsOf(call->destination).refusal = call->refusal;
  if (verdict == Verdict::kSessionLost && call->session) call->session->MarkLost();
  if (verdict == Verdict::kFollow || verdict == Verdict::kStaleMap) ++attempts.redirects;
  if (!is_latest) {
    SOMETIMES(caller_late_refusal);
    return;
  }
  if (!split || table_.ranges()->DepthOf(shard) <= call->depth) return OnRefusal(*call, response);
  SOMETIMES(caller_follows_a_split);
  table_.fetcher().FetchInBackground();
  attempts.since_pause = 0;
  if (DECREE_BUG(REROUTED_IN_A_NEW_SESSION)) ReleaseSequence(*call);
  Advance(*call);
}

void Caller::LearnFrom(const Call& call, NodeId target, const RpcResponse& response) {
  const bool served = response.code == Errc::kOk || response.code == Errc::kNotFound;
  if (served && !call.Is(DeliveryMode::kStaleRead) && target != call.attempts.local) {
    LeaderHint& leader = table_.LeaderOf(call.destination.shard);
    const NodeId server = response.served_by ? response.served_by : target;  // it may have relayed
    // A follower may answer a read, and a slow one would keep replacing a newer hint.
    if (call.Writes() || !leader.node || leader.node == target)
      leader.node = NextServer(courier_, server, call.Writes() ? NodeId() : response.leader);
    if (leader.node == server) (call.Writes() ? leader.wrote_at : leader.read_at) = executor_.Now();
  }
  // The courier's own refusals have no map version.
  const bool from_node = served || response.map_version != 0;
  if (from_node) probes_.OnResponse(target);
  if (options_.hedge_first_contact && from_node) responded_.insert(target);
  if (response.map_version > table_.map()->version) table_.fetcher().FetchInBackground();
}

void Caller::OnResult(Call& call, bool is_latest, NodeId target, const RpcResponse& response) {
  OperationResult result;
  if (!call.request->Decode(response.body, result)) {
    return Fail(call, {Errc::kCorruption, "malformed response from node " + ToString(target)});
  }
  --call.attempts.unanswered;
  if (call.Is(DeliveryMode::kRelayedWrite) && result.code == Errc::kSessionExpired) {
    // Only the sender can change its session, and it must learn if another attempt may have run.
    if (call.attempts.unanswered > 0) return Fail(call, {result.code, result.detail});
  } else if (call.Writes() && result.code == Errc::kSessionExpired) {
    call.refusal.error = Error(result.code, result.detail);
    if (call.session) call.session->MarkLost();
    if (is_latest) OnSessionLost(call);
    return;
  }
  if (call.session) call.sessions->pool.OnWriteExecuted();
  if (!is_latest) SOMETIMES(caller_late_answer_counted);
  result.others_active = response.info->others_active;
  result.epoch = response.epoch;
  result.node = response.served_by ? response.served_by : target;
  Finish(call, std::move(result));
}

void Caller::OnRefusal(Call& call, const RpcResponse& response) {
  const Verdict verdict = VerdictOn(response.code);
  if (verdict == Verdict::kFollow) return Follow(call, response.leader);
  if (verdict == Verdict::kSessionLost) return OnSessionLost(call);
  if (verdict == Verdict::kBusy) {
    SOMETIMES(caller_waits_for_a_busy_node);
    call.attempts.blocked |=
        call.destination.crosses_shards || response.info->cause == RefusalCause::kKeyLocked;
    return call.NearsItsDeadline(executor_.Now()) ? GiveUp(call) : PauseOrGiveUp(call);
  }
  table_.ForgetLeader(call.destination.shard, call.attempts.target);
  if (verdict == Verdict::kStaleMap) {
    if (!response.leader) return AwaitNewerMap(call);
    SOMETIMES(caller_stale_map_with_a_hint);
    table_.fetcher().FetchInBackground();
    return Follow(call, response.leader);
  }
  if (call.attempts.since_pause < std::min<std::size_t>(Candidates(call).size(), kQuickAttempts)) {
    return CountFailure(call) ? SendAttempt(call) : GiveUp(call);
  }
  SOMETIMES(caller_every_replica_tried);
  table_.fetcher().FetchInBackground();
  PauseOrGiveUp(call);
}

void Caller::Follow(Call& call, NodeId hint) {
  const Attempts& attempts = call.attempts;
  const ShardId shard = call.destination.shard;
  if (hint && hint != attempts.target && hint != attempts.silent &&
      attempts.since_pause < kQuickAttempts) {
    table_.LeaderOf(shard).node = hint;
    return SendAttempt(call);
  }
  table_.ForgetLeader(shard, attempts.target);
  if (hint && hint == attempts.silent) {
    SOMETIMES(caller_hint_to_a_silent_node);
    table_.ForgetLeader(shard, hint);
  }
  PauseOrGiveUp(call);
}

// Returns whether the retry policy allows another attempt.
bool Caller::CountFailure(Call& call) {
  const RetryPolicy& retry = call.delivery.retry;
  ++call.attempts.failures;
  if (call.Writes() && call.attempts.unanswered > 0 && !retry.when_outcome_unknown) return false;
  return retry.max_attempts == 0 || call.attempts.failures < retry.max_attempts;
}

void Caller::PauseOrGiveUp(Call& call) { CountFailure(call) ? Pause(call) : GiveUp(call); }

// ---- the end of a call ----

void Caller::Fail(Call& call, const Error& error) {
  OperationResult result = FailedOperation(error);
  result.epoch = call.refusal.epoch;
  result.node = call.refusal.node;
  result.cause = call.refusal.cause;
  if (call.Writes() && call.attempts.unanswered > 0) {
    result.code = Errc::kOutcomeUnknown;
    result.detail =
        "a write was sent to node " + ToString(call.attempts.target) + " and got no response";
    if (!error.detail().empty()) result.detail += "; " + error.detail();
  }
  Finish(call, std::move(result));
}

void Caller::Finish(Call& call, OperationResult&& result) {
  if (call.located) result.shard = call.destination.shard;
  result.attempts = call.attempts.sent;
  result.redirects = call.attempts.redirects;
  if (result.code == Errc::kStaleMap) result.ranges = table_.ranges();
  if (call.phase == Phase::kQueued) Dequeue(call);
  if (call.phase == Phase::kNeedsSession) call.sessions->waiting.erase(call.id);
  ReleaseSequence(call);
  bytes_ -= call.delivery.bytes;
  if (call.Is(DeliveryMode::kPoll)) --polls_;
  Sessions* const sessions = call.sessions;
  const OperationCallback done = std::move(call.done);
  calls_.erase(call.id);
  if (sessions != nullptr) ResumeWaiting(*sessions);
  if (done) done(std::move(result));
}

// ---- waiting for room in a node's window ----

SendQueue* Caller::QueueOf(const Call& call, NodeId node) {
  const bool exempt = call.Is(DeliveryMode::kPoll) || call.Is(DeliveryMode::kOpenSession);
  if (options_.max_window == 0 || !node || exempt) return nullptr;
  TrafficClass traffic = call.Writes() ? TrafficClass::kWrite : TrafficClass::kRead;
  if (call.destination.crosses_shards) traffic = TrafficClass::kCrossShard;
  if (call.attempts.blocked) traffic = TrafficClass::kBlocked;
  return &queues_.try_emplace({node, traffic}, options_.max_window).first->second;
}

// Returns false if there is room.
bool Caller::Enqueue(Call& call, NodeId node) {
  SendQueue* const queue = QueueOf(call, node);
  if (queue == nullptr || !queue->window().full()) return false;
  call.phase = Phase::kQueued;
  call.queued_at = node;
  queue->Add(call.id, call.session != nullptr, call.deadline - call.delivery.timeout / 2);
  const int divisor = node == call.attempts.silent ? 10 : 1;  // to see soon if it still is silent
  SetAlarm(call, executor_.Now() + options_.attempt_timeout / divisor);
  return true;
}

void Caller::Dequeue(Call& call) {
  SendQueue* const queue = QueueOf(call, call.queued_at);
  DECREE_CHECK(call.phase == Phase::kQueued && queue != nullptr);
  queue->Remove(call.id);
}

void Caller::ReturnTicket(const Ticket& ticket, SendWindow::Outcome outcome) {
  if (ticket.queue == nullptr) return;
  SendQueue& queue = *ticket.queue;
  const Instant now = executor_.Now();
  queue.window().Ended(now, ticket.sent, ticket.deadline, outcome, ticket.places);
  if (outcome != SendWindow::Outcome::kSilence) queue.OnResponse(now);
  while (!closed_ && !queue.window().full() && !queue.empty()) {
    Call& call = calls_.at(queue.Next(now));
    if (call.NearsItsDeadline(now)) {
      GiveUp(call);
    } else {
      Dequeue(call);
      Advance(call);
    }
  }
}

// The window of a node that hangs stays full. By now another node may lead.
void Caller::OnLongWaitInQueue(Call& call) {
  const SendQueue* queue = QueueOf(call, call.queued_at);
  DECREE_CHECK(queue != nullptr);
  const Instant silent_at = queue->heard_at() + options_.attempt_timeout;
  if (executor_.Now() < silent_at) return SetAlarm(call, silent_at);
  Dequeue(call);
  table_.ForgetLeader(call.destination.shard, call.queued_at);
  table_.fetcher().FetchInBackground();
  call.attempts.since_pause = 0;
  call.attempts.silent = call.attempts.target = std::exchange(call.queued_at, NodeId{});
  Advance(call);
}

// ---- waiting for a session ----

// Batches across shards have sessions of their own. They may wait for a lost shard until their
// timeout, and each would then block a session of the other writes.
Caller::Sessions& Caller::SessionsOf(const Destination& destination) {
  return sessions_[{destination.shard, destination.crosses_shards}];
}

// Returns false if the call has to wait.
bool Caller::TakeSequence(Call& call) {
  call.sessions = &SessionsOf(call.destination);
  const std::shared_ptr<ClientSession>& session = call.sessions->pool.Current();
  if (session && session->HasRoom()) {
    call.session = session;
    call.sequence = session->Begin();
    return true;
  }
  call.phase = Phase::kNeedsSession;
  SetAlarm(call, kNever);
  call.sessions->waiting.insert(call.id);
  if (!session) OpenSession(*call.sessions);
  return false;
}

void Caller::ReleaseSequence(Call& call) {
  if (call.session) std::exchange(call.session, nullptr)->End(call.sequence);
}

void Caller::OpenSession(Sessions& sessions) {
  DECREE_CHECK(!sessions.waiting.empty());
  if (std::exchange(sessions.opening, true)) return;
  const Call& first = calls_.at(*sessions.waiting.begin());
  const Destination& to = first.destination;
  // A child has inherited its parent's sessions, so the configured id may be in use there.
  if (sessions.next_client == 0 && sessions.pool.is_new() && !to.crosses_shards &&
      to.shard.value < table_.ranges()->roots()) {
    sessions.next_client = options_.client_id;
  }
  while (sessions.next_client == 0) sessions.next_client = executor_.RandomWord();
  Call& call = Add(MakeOpenSessionRequest(to, sessions.next_client, first.delivery.timeout),
                   [this, &sessions](OperationResult&& result) { OnOpened(sessions, result); });
  call.deadline = executor_.Now() + kOpenSessionTimeout;
  if (sessions.pool.losses() <= 1) return Advance(call);
  call.attempts.pauses = sessions.pool.losses();  // they get lost as soon as they are open
  Pause(call);
}

void Caller::OnOpened(Sessions& sessions, const OperationResult& result) {
  const Error error(result.code, result.detail);
  sessions.refusal.error = error;
  if (error == Errc::kOk) {
    const std::uint64_t client = std::exchange(sessions.next_client, 0);
    sessions.pool.Add(std::make_shared<ClientSession>(client, result.command.version));
  } else {
    SOMETIMES(caller_session_not_opened);
    if (VerdictOn(result.code) == Verdict::kFinal) {
      for (const std::uint64_t id : std::set(sessions.waiting)) Cancel(id, error);
    }
  }
  sessions.opening = false;
  ResumeWaiting(sessions);
}

// The shard does not know the session, so this attempt was not executed. The write may be repeated
// in a new session only if no other attempt can have been executed either.
void Caller::OnSessionLost(Call& call) {
  if (!call.session) return PauseOrGiveUp(call);  // no correct node says that
  SOMETIMES(caller_session_lost);
  if (call.attempts.unanswered > 0 && !DECREE_BUG(RETRIED_IN_A_NEW_SESSION)) {
    SOMETIMES(caller_outcome_lost_with_its_session);
    return Fail(call, {Errc::kOutcomeUnknown, "the session expired before a response arrived"});
  }
  Sessions& sessions = *call.sessions;
  ReleaseSequence(call);
  call.attempts.since_pause = 0;
  Advance(call);
  ResumeWaiting(sessions);  // after a split, the call may have moved to other sessions
}

void Caller::ResumeWaiting(Sessions& sessions) {
  while (!closed_ && !sessions.waiting.empty()) {
    const std::shared_ptr<ClientSession>& session = sessions.pool.Current();
    if (!session) return OpenSession(sessions);
    if (!session->HasRoom()) return;
    Advance(calls_.at(sessions.waiting.extract(sessions.waiting.begin()).value()));
  }
}

}  // namespace decree
