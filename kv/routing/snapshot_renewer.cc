#include "kv/routing/snapshot_renewer.h"

#include <algorithm>
#include <string>
#include <utility>

#include "kv/base/check.h"
#include "kv/routing/read_snapshots.h"

namespace decree {
namespace {

// Holders add more than this to every TTL.
constexpr Duration kShortestRenewalInterval = 100ms;

Duration RenewalInterval(Duration ttl) { return std::max(ttl / 4, kShortestRenewalInterval); }

// The key is unlikely to exist, so no value is read or sent.
ShardRequestPtr RenewalOf(const ReadSnapshotId& snapshot) {
  std::string key = (snapshot.prefix + "\xff renewal").substr(0, kMaxKeyBytes);
  const ShardId shard = snapshot.ranges.Locate(key);
  return AsOf(
      snapshot, shard,
      MakeGetRequest({.key = std::move(key), .retry = {.backoff_first = 50ms, .backoff_max = 1s}}));
}

}  // namespace

void SnapshotRenewer::Add(const std::shared_ptr<const ReadSnapshotId>& snapshot, Duration ttl) {
  DECREE_CHECK(snapshot != nullptr);
  // Most snapshots are dropped long before their first renewal would notice that.
  if (leases_.size() > prune_above_) {
    std::erase_if(leases_, [](const auto& lease) { return lease.second.snapshot.expired(); });
    prune_above_ = 2 * leases_.size();
  }
  Lease& lease = leases_[++last_id_];
  lease.snapshot = snapshot;
  lease.ttl = ttl;
  lease.renewed = runner_.executor().Now();
  RenewAt(last_id_, lease.renewed + RenewalInterval(ttl));
}

void SnapshotRenewer::RenewAt(std::uint64_t id, Instant when) {
  leases_.at(id).timer.Set(runner_.executor(), when, [this, id] { Renew(id); });
}

void SnapshotRenewer::Renew(std::uint64_t id) {
  const std::shared_ptr<const ReadSnapshotId> snapshot = leases_.at(id).snapshot.lock();
  if (!snapshot) {
    leases_.erase(id);
    return;
  }
  runner_.caller().Send(RenewalOf(*snapshot),
                        [this, id, sent = runner_.executor().Now()](OperationResult&& result) {
                          OnRenewal(id, sent, result.code);
                        });
}

// kSnapshotExpired is not final: it also stands for a holder that cannot be reached just now.
void SnapshotRenewer::OnRenewal(std::uint64_t id, Instant sent, Errc code) {
  const auto found = leases_.find(id);
  if (found == leases_.end()) return;
  Lease& lease = found->second;
  const Instant now = runner_.executor().Now();
  if (code == Errc::kOk || code == Errc::kNotFound) {
    lease.renewed = now;
    return RenewAt(id, sent + RenewalInterval(lease.ttl));
  }
  if (now - lease.renewed <= lease.ttl) return RenewAt(id, now + RenewalInterval(lease.ttl) / 4);
  leases_.erase(found);
}

}  // namespace decree
