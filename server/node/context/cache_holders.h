// A leader's record of which clients may serve which keys of its shard from their caches
// (docs/internals/cache.md). It has no I/O and reads no clock, and it lasts for one ballot.
//
// A key is *noted* for a registration from a fill until its revocation. A revocation *blocks* the
// key until the client has acknowledged it, or the lease that it had at that moment is over.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/api/cache.h"
#include "kv/base/flat_map.h"

namespace decree::node {

class CacheHolders {
 public:
  // Replicated time may gain this much on the leader's clock before entries with a TTL are
  // recalled.
  static constexpr std::int64_t kTimeSlackMs = 100;

  explicit CacheHolders(Duration lease) : lease_(lease) {}

  // ---- the requests of clients ----
  // False: there is no room, or a recall is under way.
  bool Register(RegistrationId id, std::string_view tenant, Instant now);
  // The calls below ignore an unknown id. Only this one checks the tenant.
  bool Exists(RegistrationId id, std::string_view tenant) const;
  bool IsOpen(RegistrationId id) const;  // it exists, and is not recalled
  // False: the key must not be cached. The caller checks that no change of it is in the log.
  bool Note(RegistrationId id, KeyHash key, Instant now);
  // A noted key expires. The ClockBase is that of the reading from which its validity was computed.
  void NoteExpiry(std::int64_t clock_base);
  bool MayGrant(RegistrationId id, Instant now) const;
  // Needs MayGrant. Returns how many revocations the client must have processed to use the lease.
  std::uint64_t Grant(RegistrationId id, Instant until);
  // False: the count is not one that the client can have reached since its last acknowledgement.
  bool Acknowledge(RegistrationId id, std::uint64_t processed, Instant now);
  CacheRevocations Unacknowledged(RegistrationId id) const;  // the first page of them
  void Release(RegistrationId id);

  // ---- changes ----
  // Revokes the key from its holders. True: it may change now.
  bool Revoke(KeyHash key, Instant now);
  // While the result exists, none of the keys is noted. It may outlive this object.
  std::shared_ptr<const void> KeepUncached(std::vector<KeyHash> keys);
  // Ends all registrations. True: each is released or has expired. Until then, nobody registers.
  bool Recall(Instant now);
  // Whether a batch may carry a time with this ClockBase. If the time has jumped, a key could
  // expire before its entries do. A new clock offset changes the expiry that they report. Both
  // recall all.
  bool PrepareTime(std::int64_t clock_base, bool changes_offset, Instant now);

  // ---- time and memory ----
  void Expire(Instant now);  // cheap before next_expiry()
  Instant next_expiry() const { return next_expiry_; }
  void SetLimit(std::size_t bytes) { limit_ = bytes; }
  // Call it regularly. It forgets idle clients, and revokes keys if the limit was reached.
  void Sweep(Instant now);
  void Clear();  // the ballot has ended

  bool empty() const { return registrations_.empty(); }
  std::size_t size() const { return registrations_.size(); }
  std::size_t bytes() const;

  // ---- what has happened since the last call of each ----
  bool TakeUnblocked() { return std::exchange(unblocked_, false); }
  // The registrations that have new revocations, or have ended.
  std::vector<RegistrationId> TakeChanged() { return std::exchange(changed_, {}); }
  std::uint64_t TakeRevocationCount() { return std::exchange(revocation_count_, 0); }
  bool HasNews() const { return unblocked_ || !changed_.empty(); }

 private:
  struct Revocation {
    KeyHash key = 0;
    Instant issued;
    Instant due;  // they never fall within a registration
  };
  struct Registration {
    std::uint64_t tenant = 0;  // its hash, because the client chooses its length
    Instant used;              // by a fill or a grant
    Instant lease_until;
    std::size_t notes = 0;
    std::uint64_t acknowledged = 0;
    std::deque<Revocation> revocations;  // those after `acknowledged`
    std::size_t unblocked = 0;           // so many at the front of them no longer block
    Duration penalty{};                  // for the last slow acknowledgement
    Instant barred_until;
  };
  using Counts = FlatMap<KeyHash, std::size_t>;

  void AddRevocation(RegistrationId id, Registration& holder, KeyHash key, Instant now);
  void RevokeFrom(const std::vector<RegistrationId>& holders, KeyHash key, Instant now);
  void UnblockNext(Registration& holder);
  void PenalizeIfSlow(Registration& holder, Instant now) const;
  template <class Predicate>
  void ReleaseIf(const Predicate& matches);
  void DropReleasedNotes();
  std::size_t NoteBytes() const;

  const Duration lease_;
  FlatMap<RegistrationId, std::unique_ptr<Registration>> registrations_;
  FlatMap<KeyHash, std::vector<RegistrationId>> notes_;  // may name released registrations
  Counts blocking_;                                      // revocations, by key
  const std::shared_ptr<Counts> uncached_ = std::make_shared<Counts>();
  std::size_t note_count_ = 0;
  std::size_t released_notes_ = 0;  // of those
  std::size_t queued_revocations_ = 0;
  std::optional<std::int64_t> lowest_clock_base_;  // of NoteExpiry
  bool recalling_ = false;
  Instant next_expiry_ = kNever;
  std::size_t limit_ = SIZE_MAX;
  bool reached_limit_ = false;
  std::uint64_t evictions_ = 0;

  bool unblocked_ = false;
  std::vector<RegistrationId> changed_;
  std::uint64_t revocation_count_ = 0;
};

}  // namespace decree::node
