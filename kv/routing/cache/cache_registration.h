// A client's registration at one shard's leader: it orders grants after revocations, and decides
// how long the lease is worth renewing. It has no I/O and reads no clock.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>

#include "kv/api/cache.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "kv/routing/cache/cache_table.h"

namespace decree {

class CacheRegistration {
 public:
  CacheRegistration(ShardRegistration name, NodeId node) : name_(name), node_(node) {}

  const ShardRegistration& name() const { return name_; }
  NodeId node() const { return node_; }
  std::shared_ptr<const CacheLease> lease() const { return lease_; }
  std::uint64_t processed() const { return processed_; }
  bool ended() const { return lease_->ended; }

  // The grant may have been delayed for any time, but it was not made before the request was sent.
  void OnGrant(const CacheGrant& grant, Instant asked) {
    if (ended() && !DECREE_BUG(GRANT_REVIVES_RELEASED_CACHE)) return;
    if (grant.lease_ns <= 0) return;
    pending_ = Pending{asked + Duration{grant.lease_ns}, grant.revocations};
    if (grant.revocations > processed_) SOMETIMES(cache_grant_overtakes_a_revocation);
    TakeGrantIfDue();
  }
  // Call it once the entries of the next `count` revocations are gone.
  void OnRevoked(std::uint64_t count) {
    DECREE_CHECK(!ended());
    processed_ += count;
    TakeGrantIfDue();
  }
  // None of its entries is served after this call.
  void End() {
    if (!DECREE_BUG(CACHE_SURVIVES_ITS_REGISTRATION)) lease_->until = Instant{};
    lease_->ended = true;
  }

  // ---- policy ----
  void Activate(Instant now) { active_until_ = now + kLinger; }
  // A single read after a long pause would not pay for the renewals. A second one does.
  void OnReadWithoutLease(Instant now) {
    if (now < second_read_by_) Activate(now);
    second_read_by_ = now + kLinger;
  }
  // Call it for each round of renewals. False: its entries have not been used for a while.
  bool WantsRenewal(Instant now) {
    if (lease_->used.exchange(false) && IsActive(now)) Activate(now);
    return IsActive(now);
  }
  bool IsActive(Instant now) const { return now < active_until_; }
  // Whether a write may still wait for this client, which must then keep a poll at the leader.
  bool MayBlockWrites(Instant now) const {
    return now < std::max(active_until_, lease_->until.load()) + kLinger;
  }

  bool polling = false;

 private:
  static constexpr Duration kLinger = 1s;
  struct Pending {
    Instant until;
    std::uint64_t revocations = 0;
  };

  void TakeGrantIfDue() {
    if (!pending_) return;
    if (pending_->revocations > processed_ && !DECREE_BUG(GRANT_BEFORE_REVOCATIONS)) return;
    lease_->until = std::max(lease_->until.load(), pending_->until);
    pending_.reset();
  }

  const ShardRegistration name_;
  const NodeId node_;
  const std::shared_ptr<CacheLease> lease_ = std::make_shared<CacheLease>();
  std::uint64_t processed_ = 0;
  std::optional<Pending> pending_;
  Instant active_until_;
  Instant second_read_by_;
};

}  // namespace decree
