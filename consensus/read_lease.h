// Read leases: a follower that holds one may answer linearizable reads. While it lasts, no slot is
// chosen that the follower has not received. These are the records of both sides; lease.cc sends
// their messages.
#pragma once

#include <cstdint>
#include <vector>

#include "consensus/messages.h"

namespace decree::consensus {

// A request for a lease, from its arrival at the leader until the grant.
struct LeaseRequest {
  Ballot ballot;
  std::uint64_t round = 0;  // the first one that began after the arrival
  Instant until;            // when the lease is certainly over, on the leader's clock
  DECREE_FIELDS(ballot, round, until.ns)
};

// The follower's side.
class ReadLease {
 public:
  explicit ReadLease(std::uint64_t incarnation) : incarnation_(incarnation) {}

  ReadLeaseRequest Request(const Ballot& ballot, Instant now) const;
  void OnGrant(const ReadLeaseGrant& grant, Instant now);
  // Ends the lease, and voids all requests so far.
  ReadLeaseRelease Release(const Ballot& ballot, Instant now);
  std::uint64_t incarnation() const { return incarnation_; }
  Instant Until(const Ballot& ballot) const { return ballot == ballot_ ? until_ : Instant{}; }

 private:
  std::uint64_t incarnation_;
  Ballot ballot_;
  Instant until_;
  Instant released_at_;

 public:
  DECREE_FIELDS(incarnation_, ballot_, until_.ns, released_at_.ns)
};

// The leader's side, for one ballot.
class ReadLeaseHolders {
 public:
  struct Holder {
    ReplicaId id;
    FollowerTime asked;  // the latest request that was granted
    Instant until;       // on the leader's clock
    DECREE_FIELDS(id, asked, until.ns)
  };

  // False: the request must not be granted.
  bool Add(const Holder& holder);
  void Release(ReplicaId id, const FollowerTime& released);
  // Returns whether a lease has ended.
  bool Expire(Instant now);
  Instant NextExpiry() const;
  bool Contains(ReplicaId id) const;
  const std::vector<Holder>& all() const { return holders_; }

 private:
  std::vector<Holder> holders_;  // by id

 public:
  DECREE_FIELDS(holders_)
};

}  // namespace decree::consensus
