#include "consensus/read_lease.h"

#include <algorithm>

#include "kv/base/bug.h"
#include "kv/base/check.h"

namespace decree::consensus {

ReadLeaseRequest ReadLease::Request(const Ballot& ballot, Instant now) const {
  return {ballot, {incarnation_, now.ns}};
}

// The grant may have been delayed for any time, but it was not made before the request.
void ReadLease::OnGrant(const ReadLeaseGrant& grant, Instant now) {
  DECREE_CHECK(grant.ballot >= ballot_);
  const Instant asked{grant.asked.ns};
  if (grant.asked.incarnation != incarnation_ && !DECREE_BUG(READ_REQUEST_SURVIVES_RESTART)) return;
  if (asked > now || (asked <= released_at_ && !DECREE_BUG(READ_REQUEST_SURVIVES_RELEASE))) return;
  const Instant start = DECREE_BUG(READ_LEASE_FROM_GRANT) ? now : asked;
  until_ = std::max(Until(grant.ballot), start + Duration{grant.lease_ns});
  ballot_ = grant.ballot;
}

ReadLeaseRelease ReadLease::Release(const Ballot& ballot, Instant now) {
  until_ = {};
  released_at_ = std::max(released_at_, now);
  return {ballot, {incarnation_, now.ns}};
}

// Incarnations have no order, so the leader cannot tell which of two is the running one. It serves
// one at a time.
bool ReadLeaseHolders::Add(const Holder& holder) {
  const auto known = std::ranges::lower_bound(holders_, holder.id, {}, &Holder::id);
  if (known == holders_.end() || known->id != holder.id) {
    holders_.insert(known, holder);
    return true;
  }
  if (known->asked.incarnation != holder.asked.incarnation) return false;
  known->asked.ns = std::max(known->asked.ns, holder.asked.ns);
  known->until = std::max(known->until, holder.until);
  return true;
}

// A delayed release must not end a lease that was requested after it.
void ReadLeaseHolders::Release(ReplicaId id, const FollowerTime& released) {
  std::erase_if(holders_, [&](const Holder& holder) {
    const bool covers =
        holder.asked.incarnation == released.incarnation && holder.asked.ns <= released.ns;
    return holder.id == id && (covers || DECREE_BUG(OLD_RELEASE_ENDS_READ_LEASE));
  });
}

bool ReadLeaseHolders::Expire(Instant now) {
  return std::erase_if(holders_, [now](const Holder& holder) { return holder.until <= now; }) != 0;
}

bool ReadLeaseHolders::Contains(ReplicaId id) const {
  return std::ranges::contains(holders_, id, &Holder::id);
}

Instant ReadLeaseHolders::NextExpiry() const {
  Instant next = kNever;
  for (const Holder& holder : holders_) next = std::min(next, holder.until);
  return next;
}

}  // namespace decree::consensus
