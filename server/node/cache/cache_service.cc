#include "server/node/cache/cache_service.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "server/node/group/stored_leases.h"

namespace decree::node {
namespace {

constexpr Duration kCacheSweepInterval = 1s;
// Each fill searches them all, so a leader that is further behind lets nothing be cached.
constexpr std::uint64_t kMaxSlotsSearchedByFill = 64;

}  // namespace

// ---- fills ----

// The key is noted before it is read. So every change that the read may miss is revoked first.
void CacheService::Fill(CacheFill&& fill, RpcReply&& reply, Duration timeout) {
  // A follower could answer under its read lease, but then the client would never find the leader.
  if (!context_.is_leader() && !host_.AwaitsLeader()) return reply(host_.Redirect());
  const Instant now = context_.Now();
  CacheTerms terms;
  if (fill.registration == 0 && TakesRegistrations()) {
    const RegistrationId id = context_.env().executor().RandomWord() | 1;
    if (holders_.Register(id, fill.prefix, now)) terms.registration = id;
    next_sweep_ = std::min(next_sweep_, now + kCacheSweepInterval);
    host_.WakeAt(next_sweep_);
  } else if (holders_.Exists(fill.registration, fill.prefix) &&
             holders_.IsOpen(fill.registration)) {
    terms.registration = fill.registration;
  }
  terms.cacheable = terms.registration != 0 && !IsChanging(fill.key) &&
                    holders_.Note(terms.registration, CacheHashOf(fill.key), now);
  UpdateUsage();
  // The ReadQueue answers all its reads before the replica is destroyed.
  auto filled = [this, terms, offset_ms = kv_.facts().clock_offset_ms,
                 reply = std::move(reply)](RpcResponse response) {
    Result<ReadResult> row = ReadResult();
    if (response.code == Errc::kOk) row = Decode<ReadResult>(response.body);
    DECREE_CHECK(row.has_value());
    if (response.code == Errc::kOk || response.code == Errc::kNotFound) {
      const CacheTerms final_terms = TermsOf(terms, *row, offset_ms);
      response = context_.AnswerFrame();
      response.body = Encode(CacheFillResult{*std::move(row), final_terms});
    }
    reply(std::move(response));
  };
  reads_.Read({std::move(fill.key), Consistency::kLinearizable}, std::move(filled), timeout);
}

bool CacheService::TakesRegistrations() const {
  return host_.leading() && !host_.replica().HandingOver() && !host_.membership().ends_leases();
}

// Whether a change of the key is proposed or prepared. One that is queued is revoked later.
bool CacheService::IsChanging(std::string_view key) {
  if (kv_.transactions().locks().Blocks(key, false, kv_.facts().time_ms)) return true;
  if (DECREE_BUG(PROPOSED_KEY_IS_CACHED)) return false;
  const Slot applied = kv_.facts().applied;
  const Slot last = host_.replica().received();
  if (last.value > applied.value + kMaxSlotsSearchedByFill) return true;
  unapplied_.erase(unapplied_.begin(), unapplied_.upper_bound(applied));
  for (Slot slot = applied.Next(); slot <= last; slot = slot.Next()) {
    const auto entry = unapplied_.try_emplace(slot, host_.replica().ReceivedAt(slot)).first;
    if (entry->second.Contains(key)) return true;
  }
  return false;
}

// The client counts the validity from before its request, so this reading of the time is late
// enough.
CacheTerms CacheService::TermsOf(CacheTerms noted, const ReadResult& row,
                                 std::int64_t clock_offset_ms) {
  if (!noted.cacheable || row.expires_at_ms == 0) return noted;
  noted.cacheable = holders_.IsOpen(noted.registration) && host_.leading() &&
                    host_.clock().Start() && clock_offset_ms == kv_.facts().clock_offset_ms;
  if (!noted.cacheable) return noted;
  const WallMs time_ms = host_.clock().Time();
  const WallMs expiry_ms = AddMs(row.expires_at_ms, clock_offset_ms);
  // Both clocks are read in whole milliseconds.
  const WallMs latest_ms = AddMs(time_ms, CacheHolders::kTimeSlackMs + 2);
  const milliseconds left(expiry_ms - std::min(expiry_ms, latest_ms));
  noted.valid_ns = consensus::LessClockAllowance(context_.config().consensus, left).count();
  noted.cacheable = noted.valid_ns > 0;
  if (noted.cacheable) holders_.NoteExpiry(ClockBase(context_.Now(), time_ms));
  return noted;
}

// ---- revocations ----

void CacheService::Poll(const CachePoll& poll, RpcReply&& reply) {
  const RegistrationId id = poll.registration;
  if (!holders_.Exists(id, poll.prefix) ||
      !holders_.Acknowledge(id, poll.processed, context_.Now())) {
    return AnswerPoll(0, reply);
  }
  if (holders_.HasNews()) host_.Mark();
  if (!holders_.IsOpen(id) || !holders_.Unacknowledged(id).keys.empty()) {
    return AnswerPoll(id, reply);
  }
  const WaitingPoll replaced = std::exchange(polls_[id], {std::move(reply), context_.Now()});
  if (replaced.reply) AnswerPoll(id, replaced.reply);
}

void CacheService::AnswerPoll(RegistrationId id, const RpcReply& reply) const {
  if (!holders_.IsOpen(id)) return reply({Errc::kNotFound, "the registration has ended"});
  RpcResponse response = context_.AnswerFrame();
  response.body = Encode(holders_.Unacknowledged(id));
  reply(std::move(response));
}

void CacheService::Release(RegistrationId id, std::string_view tenant) {
  if (!holders_.Exists(id, tenant)) return;
  holders_.Release(id);
  host_.Mark();
}

// ---- leases ----

void CacheService::Renew(RegistrationId id, std::string_view tenant, GrantCallback done) {
  if (!holders_.Exists(id, tenant) || !holders_.MayGrant(id, context_.Now())) return done({});
  // The grant waits for a heartbeat anyway, so many clients can share one pass of the host.
  const Instant due = context_.Now() + context_.config().consensus.heartbeat / 8;
  arrived_.push_back({id, std::move(done), {.until = due}});
  host_.WakeAt(due);
}

void CacheService::RequestLeases() {
  if (arrived_.empty()) return;
  const consensus::LeaseRequest request = host_.replica().RequestLease(context_.Now());
  for (LeaseWaiter& waiter : std::exchange(arrived_, {})) {
    waiter.request = request;
    requested_.push_back(std::move(waiter));
  }
  host_.CarryOutAll();
}

void CacheService::DecideLeases() {
  using consensus::LeaseVerdict;
  const consensus::Options& options = context_.config().consensus;
  while (!requested_.empty()) {
    const LeaseWaiter& first = requested_.front();
    const Instant now = context_.Now();
    LeaseVerdict verdict = LeaseVerdict::kRefused;
    if (holders_.MayGrant(first.id, now) && now < first.request.until) {
      verdict = MayGrantAlone() ? host_.replica().DecideLease(now, first.request)
                                : LeaseVerdict::kPending;
    }
    if (verdict == LeaseVerdict::kPending) return;
    CacheGrant grant;
    if (verdict == LeaseVerdict::kGranted) {
      granted_ = true;
      grant = {consensus::LessClockAllowance(options, options.lease).count(),
               holders_.Grant(first.id, first.request.until)};
      if (DECREE_BUG(CACHE_LEASE_IGNORES_DRIFT)) grant.lease_ns = options.lease.count();
    }
    const GrantCallback done = std::move(requested_.front().done);
    requested_.pop_front();
    done(grant);
  }
}

// False: this is a sole voter, and its disk does not have the marker yet.
bool CacheService::MayGrantAlone() {
  if (has_marker_ || host_.replica().config().voters.size() > 1) return true;
  has_marker_ = HasLeaseMarker(context_.disk());
  if (has_marker_ || std::exchange(storing_marker_, true)) return has_marker_;
  // After a failure, the next request tries again.
  auto stored = context_.OnWorker([this](const Status& status) {
    storing_marker_ = false;
    if (status) host_.Mark();
  });
  context_.disk().RunMetadataJob(
      [&disk = context_.disk(), stored]() mutable { stored(StoreLeaseMarker(disk)); });
  return false;
}

// ---- a pass of the host ----

bool CacheService::EndLeases() {
  if (DECREE_BUG(SEAL_IGNORES_CACHES) || DECREE_BUG(TRANSFER_IGNORES_CACHES)) return true;
  return holders_.Recall(context_.Now()) && !granted_;
}

void CacheService::Run() {
  if (holders_.empty() && !holders_.HasNews() && !granted_ && arrived_.empty() &&
      requested_.empty()) {
    return;
  }
  const Instant now = context_.Now();
  if (host_.replica().HandingOver()) EndLeases();
  holders_.Expire(now);
  if (now >= next_sweep_) Sweep();
  RequestLeases();
  DecideLeases();
  if (holders_.empty() && std::exchange(granted_, false)) {
    host_.replica().OnClientLeasesEnded(now);
    host_.CarryOutAll();
    host_.Mark();  // for a change of members that has waited
  }
  if (!holders_.TakeUnblocked()) return;
  writes_.ResumeRevoked();
  if (holders_.empty()) host_.WakeAt(now);  // for a batch that only carries the time
}

void CacheService::Sweep() {
  const Instant now = context_.Now();
  next_sweep_ = now + kCacheSweepInterval;
  holders_.Sweep(now);
  std::vector<std::pair<RegistrationId, RpcReply>> old_polls;
  erase_if(polls_, [&](auto& poll) {
    if (now - poll.second.since < kMaxCachePollWait - kCacheSweepInterval) return false;
    old_polls.emplace_back(poll.first, std::move(poll.second.reply));
    return true;
  });
  for (const auto& [id, reply] : old_polls) AnswerPoll(id, reply);
}

void CacheService::Flush() {
  if (holders_.empty() && counted_.registrations == 0 && !holders_.HasNews()) return;
  for (const RegistrationId id : holders_.TakeChanged()) {
    const auto poll = polls_.find(id);
    if (poll == polls_.end()) continue;
    const RpcReply reply = std::move(poll->second.reply);
    polls_.erase(poll);
    AnswerPoll(id, reply);
  }
  context_.env().times().cache_revocations += holders_.TakeRevocationCount();
  UpdateUsage();
  if (holders_.empty()) {
    next_sweep_ = kNever;
    unapplied_.clear();
  }
  if (context_.closed()) return;
  if (holders_.HasNews()) host_.Mark();
  host_.WakeAt(deadline());
}

Instant CacheService::deadline() const {
  const Instant lease = requested_.empty() ? kNever : requested_.front().request.until;
  const Instant arrived = arrived_.empty() ? kNever : arrived_.front().request.until;
  return std::min({holders_.next_expiry(), next_sweep_, lease, arrived});
}

void CacheService::Reset() {
  holders_.Clear();
  granted_ = false;
  for (const LeaseWaiter& waiter : std::exchange(arrived_, {})) waiter.done({});
  for (const LeaseWaiter& waiter : std::exchange(requested_, {})) waiter.done({});
  Flush();
  DECREE_CHECK(polls_.empty() && counted_.registrations == 0);
}

void CacheService::UpdateUsage() {
  CacheUsage& node = context_.env().resources().cache_usage;
  const Usage now{holders_.size(), holders_.bytes()};
  const Usage before = std::exchange(counted_, now);
  if (now.bytes != before.bytes || now.registrations != before.registrations) {
    // The differences wrap around.
    node.shards += std::size_t{now.registrations != 0} - std::size_t{before.registrations != 0};
    node.registrations += now.registrations - before.registrations;
    node.bytes += now.bytes - before.bytes;
  }
  holders_.SetLimit(context_.config().memory.cache_holder_bytes /
                    std::max<std::size_t>(node.shards, 1));
}

}  // namespace decree::node
