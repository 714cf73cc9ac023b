// Leases: a leader that a majority promised to obey for a while serves reads without asking
// anybody.
//
// The grantor refuses other ballots until `received + L` on its clock; the holder serves until
// `sent + L(1 - rho) - epsilon` on its own, so that it stops first. A majority of grants meets
// every majority of promises: while one lease holds, no higher ballot gets its promises, and so
// none chooses anything. Grants do not keep an acceptor from voting in a higher ballot that has its
// promises already: that ballot waited for them.
//
// Followers and clients get leases from the same grants. The holder counts from the time at which
// it asked, and the leader answers once a majority has granted a round that began after the request
// arrived. So the leader's clock may pause: it only makes a grant last longer.
#include <algorithm>
#include <functional>
#include <utility>

#include "consensus/core.h"
#include "kv/base/bug.h"
#include "kv/base/mark.h"

namespace decree::consensus {

Duration LessClockAllowance(const Options& options, Duration span) {
  return span - span / 1'000'000 * options.lease_drift_ppm - options.lease_margin;
}

// ---- the grantor ----

// Asked for more than a restart of this replica would wait, it says no: leases of nodes with other
// settings are never longer than what everybody keeps. It grants also if it uses no leases itself,
// because a grant only gets longer if this clock stops.
bool Replica::Core::GrantLease(const Heartbeat& m) {
  const auto longest = static_cast<std::uint64_t>(options_.lease.count());
  if (options_.lease >= options_.election_min) return false;
  if (m.lease_ns == 0 || m.lease_ns > longest) return false;
  grant_ = LeaseGrant{m.ballot, now_ + Duration{static_cast<std::int64_t>(m.lease_ns)}};
  return true;
}

// A grant to a lower ballot than the promise is over: the higher one has a majority that waited.
bool Replica::Core::BoundByGrant() const {
  if (DECREE_BUG(GRANT_NOT_KEPT)) return false;
  return grant_.until > now_ && grant_.ballot == promised_;
}

// After a restart: the last promised ballot may hold a grant, which was not stored. A ballot of
// an epoch that is over got none. Its own counts only for the read leases that it may have granted.
void Replica::Core::RememberGrant() {
  const bool lends = options_.grants_read_leases && (!Alone() || options_.has_granted_alone) &&
                     !DECREE_BUG(RESTART_FORGETS_HOLDERS);
  const bool may_have =
      promised_ && promised_.epoch == config_.epoch && (promised_.replica != self_ || lends);
  if (DECREE_BUG(GRANT_FORGOTTEN_AT_RESTART)) return;
  if (may_have)
    grant_ = LeaseGrant{promised_, now_ + std::max(options_.lease, options_.earlier_lease)};
}

// Whoever led that ballot will never read by its lease again; lower ballots were over before it.
void Replica::Core::ReleaseGrant(const Ballot& ballot) {
  if (!BoundByGrant() || grant_.ballot > ballot) return;
  SOMETIMES(consensus_lease_released);
  grant_ = LeaseGrant{};
}

// ---- the holder ----

// Nothing any more once a Seal is proposed (step 7) or another was told to take over.
std::uint64_t Replica::Core::LeaseToAskFor() const {
  if ((!LeasesOn() && now_ >= lead_.requested_until) || lead_.lease_over) return 0;
  if (lead_.sealing && !DECREE_BUG(LEASE_KEPT_AT_SEAL)) return 0;
  return static_cast<std::uint64_t>(options_.lease.count());
}

// Only a heartbeat's moment is kept. An answer to a later round was granted after it, so that the
// lease counted from it ends early, never late.
void Replica::Core::StampLeaseRound() {
  if (!LeasesOn() || LeaseToAskFor() == 0) return;
  auto& rounds = lead_.lease_rounds;
  std::erase_if(rounds, [this](const LeaseRound& r) { return now_ - r.sent_at > options_.lease; });
  rounds.push_back(LeaseRound{heartbeat_round_, now_});
}

// A majority granted the lease of this round or of a later one; this replica grants itself all.
std::uint64_t Replica::Core::GrantedRound() {
  std::vector<std::uint64_t>& granted = lease_scratch_;
  granted.assign(1, heartbeat_round_);
  for (const Peer& peer : lead_.peers) {
    if (peer.voter) granted.push_back(peer.granted_round);
  }
  const auto nth = static_cast<std::ptrdiff_t>(config_.QuorumSize()) - 1;
  std::nth_element(granted.begin(), granted.begin() + nth, granted.end(), std::greater<>());
  return granted[static_cast<std::size_t>(nth)];
}

void Replica::Core::RenewLease() {
  const std::uint64_t round = GrantedRound();
  for (const LeaseRound& sent : lead_.lease_rounds) {
    if (sent.round > round) break;
    const Instant until = sent.sent_at + LessClockAllowance(options_, options_.lease);
    lead_.lease_until = std::max(lead_.lease_until, until);
    if (DECREE_BUG(LEASE_FROM_ANSWER)) lead_.lease_until = now_ + options_.lease;
  }
}

// Own barrier chosen, so that `chosen` here covers what earlier ballots chose; no Seal, no
// transfer.
std::optional<Instant> Replica::Core::LeaseUntil() const {
  if (!Ready() || LeaseToAskFor() == 0 || now_ >= lead_.lease_until) return std::nullopt;
  return lead_.lease_until;
}

std::optional<Instant> Replica::Core::ReadsUntil() const {
  if (!Alone()) return LeaseUntil();
  return Ready() && !lead_.sealing ? std::optional(kNever) : std::nullopt;
}

// ---- leases for followers and clients: the leader ----

bool Replica::Core::MayGrantLeases() const {
  return options_.grants_read_leases && options_.lease < options_.election_min && Ready() &&
         !lead_.sealing && !lead_.lease_over && !lead_.transfer;
}

LeaseRequest Replica::Core::RequestLease(Instant now) {
  now_ = now;
  // With leases on, the leader has renewed its ballot already when it gave the transfer up.
  if (role_ == Role::kLeader && lead_.lease_over && !lead_.transfer) RenewBallot();
  if (!MayGrantLeases()) return {};
  LeaseRequest request{lead_.ballot, heartbeat_round_ + 1, now_ + options_.lease};
  if (DECREE_BUG(LEASE_GRANTED_WITHOUT_A_ROUND)) request.round = 0;
  if (!LeasesOn()) lead_.requested_until = request.until;
  NoteActivity();
  return request;
}

LeaseVerdict Replica::Core::Decide(const LeaseRequest& request) {
  if (!MayGrantLeases() || request.ballot != lead_.ballot || now_ >= request.until) {
    return LeaseVerdict::kRefused;
  }
  if (!Alone() && GrantedRound() < request.round) return LeaseVerdict::kPending;
  // The leader is one of the quorum behind the lease. It could otherwise end that lease by stepping
  // down, and help to elect a successor while the holder still reads.
  if (!DECREE_BUG(STEP_DOWN_FORGETS_HOLDERS)) {
    grant_ = LeaseGrant{lead_.ballot, std::max(grant_.until, request.until)};
  }
  return LeaseVerdict::kGranted;
}

LeaseVerdict Replica::Core::DecideLease(Instant now, const LeaseRequest& request) {
  now_ = now;
  const LeaseVerdict verdict = Decide(request);
  if (verdict == LeaseVerdict::kGranted) lead_.clients_hold_leases = true;
  return verdict;
}

void Replica::Core::OnClientLeasesEnded(Instant now) {
  now_ = now;
  lead_.clients_hold_leases = false;
  Settle();
}

void Replica::Core::OnReadLeaseRequest(const Member& from, const ReadLeaseRequest& m) {
  if (!options_.grants_read_leases || role_ != Role::kLeader || m.ballot != lead_.ballot) return;
  const Peer* peer = FindPeer(from.id);
  if (peer == nullptr || !peer->voter) return;
  const LeaseRequest request = RequestLease(now_);
  if (!request.ballot) return;
  const auto same = std::ranges::find_if(lead_.lease_requests, [&](const auto& earlier) {
    return earlier.id == from.id && earlier.request.round == request.round;
  });
  if (same == lead_.lease_requests.end()) {
    lead_.lease_requests.push_back({from.id, m.asked, request});
  } else if (m.asked.ns > same->asked.ns) {
    *same = {from.id, m.asked, request};
  }
  GrantReadLeases();
}

void Replica::Core::GrantReadLeases() {
  const Duration lease = DECREE_BUG(READ_LEASE_IGNORES_DRIFT)
                             ? options_.lease
                             : LessClockAllowance(options_, options_.lease);
  std::erase_if(lead_.lease_requests, [&](const FollowerLeaseRequest& asking) {
    const LeaseVerdict verdict = Decide(asking.request);
    if (verdict == LeaseVerdict::kGranted &&
        lead_.holders.Add({asking.id, asking.asked, asking.request.until})) {
      Send(FindPeer(asking.id)->member,
           ReadLeaseGrant{lead_.ballot, asking.asked, lease.count(), chosen_});
    }
    return verdict != LeaseVerdict::kPending;
  });
}

void Replica::Core::OnReadLeaseRelease(const Member& from, const ReadLeaseRelease& m) {
  if (role_ != Role::kLeader || m.ballot != lead_.ballot) return;
  lead_.holders.Release(from.id, m.released);
  std::erase_if(lead_.lease_requests, [&](const FollowerLeaseRequest& asking) {
    return asking.id == from.id && asking.asked.ns <= m.released.ns;  // it would ignore the grant
  });
  CountVotes();
}

// ---- read leases: the follower ----

void Replica::Core::WantReadLease(Instant now, bool wanted) {
  now_ = now;
  if (std::exchange(wants_read_lease_, wanted) == wanted) return;
  if (wanted) return Wake(now);
  const ReadLeaseRelease release = read_lease_.Release(promised_, now);
  const Member* leader = config_.Find(promised_.replica);
  if (leader != nullptr && leader->id != self_) Send(*leader, release);
}

// Accepts normally arrive before the grant. If one was lost, a later grant will do.
void Replica::Core::OnReadLeaseGrant(const Member& from, const ReadLeaseGrant& m) {
  if (m.ballot != promised_ || !FromLeaderOf(m.ballot, from)) return;
  if (m.lease_ns <= 0 || Duration{m.lease_ns} > options_.lease) return;
  if (voted_to_ >= m.fence || DECREE_BUG(READ_LEASE_IGNORES_FENCE)) read_lease_.OnGrant(m, now_);
}

void Replica::Core::OnReadLeaseRevoke(const Member& from, const ReadLeaseRevoke& m) {
  if (m.ballot != promised_ || !FromLeaderOf(m.ballot, from)) return;
  Send(from, read_lease_.Release(m.ballot, now_));
}

// A Seal or Split needs no release: like any slot, it is chosen only once each holder has it.
std::optional<Instant> Replica::Core::ReadLeaseUntil() const {
  const Instant until = read_lease_.Until(promised_);
  if (now_ >= until || promised_.epoch != config_.epoch) return std::nullopt;
  const bool sealing = voted_to_ > chosen_ && EndsEpoch(log_.Find(voted_to_)->vote.decree.kind);
  return sealing && !DECREE_BUG(READ_LEASE_KEPT_AT_SEAL) ? std::nullopt : std::optional(until);
}

}  // namespace decree::consensus
