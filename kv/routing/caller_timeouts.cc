// What the Caller does when an attempt or a whole call runs out of time.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "kv/base/mark.h"
#include "kv/routing/caller.h"
#include "kv/routing/verdict.h"

namespace decree {
namespace {

constexpr unsigned kMaxTimeoutFactor = 8;  // times attempt_timeout
constexpr unsigned kMaxHedges = 2;         // of a call
constexpr Duration kMinHedgeDelay = 25ms;

// The deadline may fall into any attempt, also one that would have been refused like the last.
Error NoResponseFrom(NodeId node, const Error& last_refusal = {}) {
  std::string detail = "no response from node " + ToString(node);
  if (!last_refusal.detail().empty()) detail += "; the last refusal: " + last_refusal.detail();
  return {Errc::kUnavailable, std::move(detail)};
}

Error ReadTooSlow(NodeId node) {
  return {Errc::kUnavailable,
          "node " + ToString(node) +
              " is up, but did not finish the read in time; retry with a longer timeout"};
}

}  // namespace

// An early second attempt would use up a limited RetryPolicy while the first one may still succeed.
Duration Caller::AttemptTimeout(const Call& call) const {
  const RetryPolicy& retry = call.delivery.retry;
  const unsigned silences = call.attempts.silences;
  const bool hedges = options_.hedge_first_contact && silences < kMaxHedges &&
                      !responded_.contains(call.attempts.target) && retry.max_attempts == 0 &&
                      retry.when_outcome_unknown;
  if (!hedges) return options_.attempt_timeout * std::min(1 + silences / 2, kMaxTimeoutFactor);
  return std::min(std::max(call.delivery.timeout / 10, kMinHedgeDelay), options_.attempt_timeout);
}

// The attempt may still be answered, and counts then. Meanwhile another one tries elsewhere.
void Caller::OnSilence(Call& call) {
  Attempts& attempts = call.attempts;
  if (call.ReadsRows()) NoteOverdue(call);
  // A leader that serves similar requests is busy, not gone. Others would only redirect to it, and
  // a second attempt would lengthen the queue in which the first one waits.
  const LeaderHint& leader = table_.LeaderOf(call.destination.shard);
  const std::optional<Instant> served = call.Writes() ? leader.wrote_at : leader.read_at;
  if (served && leader.node == attempts.target && !call.Is(DeliveryMode::kPoll)) {
    const Instant until = *served + options_.attempt_timeout;
    if (until > executor_.Now()) return SetAlarm(call, until);
  }
  SOMETIMES(caller_attempt_silent);
  attempts.silent = attempts.target;
  ++attempts.silences;
  attempts.since_pause = 0;
  call.refusal = {.error = call.refusal.error, .cause = call.refusal.cause};
  if (call.Is(DeliveryMode::kOpenSession)) {
    SessionsOf(call.destination).refusal.error = NoResponseFrom(attempts.target);
  }
  table_.ForgetLeader(call.destination.shard, attempts.target);
  table_.fetcher().FetchInBackground();
  CountFailure(call) ? SendAttempt(call) : SetAlarm(call, kNever);
}

void Caller::NoteOverdue(Call& call) {
  Attempts& attempts = call.attempts;
  const NodeId node = attempts.awaited.node;
  std::erase_if(attempts.overdue, [node](const Attempt& other) { return other.node == node; });
  attempts.overdue.push_back(attempts.awaited);
  probes_.Probe(node);
}

// Waits for an earlier attempt instead of sending another, which would only slow both down. The
// wait is as long as that for a new one, so other nodes are asked no later. Returns false if the
// node has no attempt that it may still be working on.
bool Caller::AwaitOverdue(Call& call, NodeId node) {
  Attempts& attempts = call.attempts;
  const auto overdue = std::ranges::find(attempts.overdue, node, &Attempt::node);
  if (overdue == attempts.overdue.end() || probes_.IsSilent(node)) return false;
  // The probe may have taken a new route, after the old one has lost the attempt.
  const Instant now = executor_.Now();
  const bool may_be_lost = now - overdue->sent >= options_.attempt_timeout * kMaxTimeoutFactor;
  if (may_be_lost && node != courier_.self()) return false;
  call.phase = Phase::kSent;
  call.queued_at = {};
  attempts.target = node;
  attempts.awaited = *overdue;
  SetAlarm(call, now + AttemptTimeout(call));
  return true;
}

// A node that responds, and is still working on the read. 0: there is none.
NodeId Caller::SlowNodeOf(const Call& call) const {
  for (const Attempt& attempt : call.attempts.overdue) {
    if (probes_.Responds(attempt.node)) return attempt.node;
  }
  const bool runs_here = call.phase == Phase::kSent && call.attempts.target == courier_.self();
  return runs_here && call.ReadsRows() ? courier_.self() : NodeId();
}

// The time or the attempts are used up. The last refusal says more than a plain timeout would.
void Caller::GiveUp(Call& call) {
  if (call.phase == Phase::kQueued && call.attempts.unanswered == 0) {
    return Fail(call, {Errc::kBusy, "the shard leader is overloaded"});
  }
  Error reason = call.refusal.error;
  if (reason == Errc::kOk && call.phase == Phase::kNeedsMap) reason = table_.MapError();
  if (reason == Errc::kOk && call.phase == Phase::kNeedsSession) {
    call.refusal = call.sessions->refusal;
    if (call.refusal.error != Errc::kOk) reason = {Errc::kUnavailable, CauseOf(call.refusal.error)};
  }
  // A read that was refused as busy before is most likely waiting for the same reason.
  if (call.attempts.unanswered > 0 && (call.Writes() || reason != Errc::kBusy)) {
    SOMETIMES(caller_unanswered_to_the_end);
    if (const NodeId slow = SlowNodeOf(call)) return Fail(call, ReadTooSlow(slow));
    reason = NoResponseFrom(call.attempts.target, reason);
  }
  // A read that was merely in a hurry says nothing about its node.
  const bool unreachable = call.attempts.silences > 0 || call.attempts.unanswered == 0;
  const Error error = TimeoutError(reason);
  const bool lost = call.destination.holder && unreachable && error == Errc::kUnavailable;
  Fail(call, lost ? HolderUnreachable(call.destination.holder, error) : error);
}

}  // namespace decree
