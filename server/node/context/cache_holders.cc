#include "server/node/context/cache_holders.h"

#include <algorithm>
#include <ranges>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

// An idle client keeps its entries for so long, and gets the revocations when it returns.
constexpr Duration kIdleRegistrationKeptFor = 60s;
constexpr std::size_t kMaxRevocationsWithoutLease = 4096;
constexpr std::size_t kMaxRevocationsPerPage = 8192;
constexpr Duration kMaxCachePenalty = 30s;
constexpr std::uint64_t kEvictionSlices = 8;
// With the slack of the containers. A registration also has a deque's first block, and a poll.
constexpr std::size_t kBytesPerRegistration = 1200;
constexpr std::size_t kBytesPerNotedKey = 96;
constexpr std::size_t kBytesPerNote = 12;

void Decrement(FlatMap<KeyHash, std::size_t>& counts, KeyHash key) {
  const auto found = counts.find(key);
  DECREE_CHECK(found != counts.end());
  if (--found->second == 0) counts.erase(found);
}

}  // namespace

// ---- the requests of clients ----

bool CacheHolders::Register(RegistrationId id, std::string_view tenant, Instant now) {
  DECREE_CHECK(id != 0);
  if (recalling_ || registrations_.contains(id)) return false;
  if (bytes() >= limit_) {
    reached_limit_ = true;
    return false;
  }
  registrations_.emplace(id, std::make_unique<Registration>(Hash64(tenant), now));
  return true;
}

bool CacheHolders::Exists(RegistrationId id, std::string_view tenant) const {
  const auto found = registrations_.find(id);
  return found != registrations_.end() && found->second->tenant == Hash64(tenant);
}

bool CacheHolders::IsOpen(RegistrationId id) const {
  return !recalling_ && registrations_.contains(id);
}

bool CacheHolders::Note(RegistrationId id, KeyHash key, Instant now) {
  if (!IsOpen(id) || blocking_.contains(key) || uncached_->contains(key)) return false;
  if (bytes() >= limit_) {
    reached_limit_ = true;
    return false;
  }
  Registration& holder = *registrations_.at(id);
  holder.used = std::max(holder.used, now);
  std::vector<RegistrationId>& holders = notes_[key];
  if (std::ranges::contains(holders, id)) return true;
  holders.push_back(id);
  ++holder.notes;
  ++note_count_;
  return true;
}

void CacheHolders::NoteExpiry(std::int64_t clock_base) {
  DECREE_CHECK(!empty());
  lowest_clock_base_ = std::min(clock_base, lowest_clock_base_.value_or(clock_base));
}

bool CacheHolders::MayGrant(RegistrationId id, Instant now) const {
  return IsOpen(id) && now >= registrations_.at(id)->barred_until;
}

std::uint64_t CacheHolders::Grant(RegistrationId id, Instant until) {
  DECREE_CHECK(IsOpen(id));
  Registration& holder = *registrations_.at(id);
  holder.used = holder.lease_until = std::max(holder.lease_until, until);
  return holder.acknowledged + holder.revocations.size();
}

bool CacheHolders::Acknowledge(RegistrationId id, std::uint64_t processed, Instant now) {
  const auto found = registrations_.find(id);
  if (found == registrations_.end()) return false;
  Registration& holder = *found->second;
  if (processed < holder.acknowledged ||
      processed - holder.acknowledged > holder.revocations.size())
    return false;
  for (; holder.acknowledged < processed; ++holder.acknowledged) {
    if (holder.unblocked == 0) {
      PenalizeIfSlow(holder, now);
      UnblockNext(holder);
    }
    holder.revocations.pop_front();
    --holder.unblocked;
    --queued_revocations_;
  }
  return true;
}

CacheRevocations CacheHolders::Unacknowledged(RegistrationId id) const {
  const auto found = registrations_.find(id);
  if (found == registrations_.end()) return {};
  return {found->second->revocations | std::views::take(kMaxRevocationsPerPage) |
          std::views::transform(&Revocation::key) | std::ranges::to<std::vector>()};
}

void CacheHolders::Release(RegistrationId id) {
  const auto found = registrations_.find(id);
  if (found == registrations_.end()) return;
  Registration& holder = *found->second;
  while (holder.unblocked < holder.revocations.size()) UnblockNext(holder);
  queued_revocations_ -= holder.revocations.size();
  released_notes_ += holder.notes;
  registrations_.erase(found);
  changed_.push_back(id);
  if (!empty()) return;
  DECREE_CHECK(blocking_.empty() && queued_revocations_ == 0 && released_notes_ == note_count_);
  // New containers, because clear() keeps the memory.
  registrations_ = decltype(registrations_)();
  notes_ = decltype(notes_)();
  blocking_ = Counts();
  note_count_ = released_notes_ = 0;
  lowest_clock_base_.reset();
  next_expiry_ = kNever;
  reached_limit_ = false;
  if (std::exchange(recalling_, false)) unblocked_ = true;
}

template <class Predicate>
void CacheHolders::ReleaseIf(const Predicate& matches) {
  std::vector<RegistrationId> released;
  for (const auto& [id, holder] : registrations_) {
    if (matches(*holder)) released.push_back(id);
  }
  for (const RegistrationId id : released) Release(id);
}

void CacheHolders::Clear() {
  ReleaseIf([](const Registration& /*holder*/) { return true; });
}

// ---- changes ----

bool CacheHolders::Revoke(KeyHash key, Instant now) {
  if (const auto noted = notes_.find(key); noted != notes_.end()) {
    RevokeFrom(noted->second, key, now);
    notes_.erase(noted);
  }
  return !blocking_.contains(key) || DECREE_BUG(WRITE_IGNORES_CACHES);
}

void CacheHolders::RevokeFrom(const std::vector<RegistrationId>& holders, KeyHash key,
                              Instant now) {
  note_count_ -= holders.size();
  for (const RegistrationId id : holders) {
    const auto found = registrations_.find(id);
    if (found == registrations_.end()) {
      --released_notes_;
    } else {
      AddRevocation(id, *found->second, key, now);
    }
  }
}

void CacheHolders::AddRevocation(RegistrationId id, Registration& holder, KeyHash key,
                                 Instant now) {
  --holder.notes;
  if (holder.revocations.empty()) changed_.push_back(id);  // otherwise no poll waits
  holder.revocations.push_back({key, now, holder.lease_until});
  ++queued_revocations_;
  ++revocation_count_;
  if (holder.lease_until <= now && holder.unblocked + 1 == holder.revocations.size()) {
    ++holder.unblocked;
    return;
  }
  ++blocking_[key];
  next_expiry_ = std::min(next_expiry_, holder.lease_until);
}

void CacheHolders::UnblockNext(Registration& holder) {
  Decrement(blocking_, holder.revocations.at(holder.unblocked++).key);
  unblocked_ = true;
}

// Call it before the next revocation is unblocked. Those of one stall count once.
void CacheHolders::PenalizeIfSlow(Registration& holder, Instant now) const {
  const Instant issued = holder.revocations.at(holder.unblocked).issued;
  if (now - issued < lease_ / 2 || issued < holder.barred_until) return;
  SOMETIMES(slow_cache_gets_no_lease);
  if (now - holder.barred_until > kMaxCachePenalty) holder.penalty = {};
  holder.penalty = std::max(lease_, std::min<Duration>(2 * holder.penalty, kMaxCachePenalty));
  holder.barred_until = now + holder.penalty;
}

std::shared_ptr<const void> CacheHolders::KeepUncached(std::vector<KeyHash> keys) {
  for (const KeyHash key : keys) ++(*uncached_)[key];
  return {uncached_.get(), [counts = uncached_, keys = std::move(keys)](const void* /*counts*/) {
            for (const KeyHash key : keys) Decrement(*counts, key);
          }};
}

bool CacheHolders::Recall(Instant now) {
  if (!empty() && !std::exchange(recalling_, true)) {
    SOMETIMES(caches_recalled);
    for (const auto& [id, holder] : registrations_) changed_.push_back(id);
    next_expiry_ = now;
  }
  Expire(now);
  return empty();
}

bool CacheHolders::PrepareTime(std::int64_t clock_base, bool changes_offset, Instant now) {
  if (!lowest_clock_base_ || DECREE_BUG(TIME_JUMP_IGNORES_CACHES)) return true;
  if (!changes_offset && clock_base <= *lowest_clock_base_ + kTimeSlackMs) return true;
  SOMETIMES(caches_recalled_for_a_time_jump);
  return Recall(now);
}

// ---- time and memory ----

void CacheHolders::Expire(Instant now) {
  if (now < next_expiry_) return;
  if (recalling_) ReleaseIf([now](const Registration& one) { return one.lease_until <= now; });
  next_expiry_ = kNever;
  for (const auto& [id, holder] : registrations_) {
    const std::deque<Revocation>& revocations = holder->revocations;
    while (holder->unblocked < revocations.size() && revocations[holder->unblocked].due <= now) {
      SOMETIMES(cache_lease_outwaited);
      PenalizeIfSlow(*holder, now);
      UnblockNext(*holder);
    }
    if (holder->unblocked < revocations.size()) {
      next_expiry_ = std::min(next_expiry_, revocations[holder->unblocked].due);
    }
    if (recalling_) next_expiry_ = std::min(next_expiry_, holder->lease_until);
  }
}

void CacheHolders::Sweep(Instant now) {
  const bool full = std::exchange(reached_limit_, false) || bytes() > limit_;
  // A new registration has yet to get its first lease.
  const Duration kept_for = full ? lease_ : kIdleRegistrationKeptFor;
  ReleaseIf([&](const Registration& holder) {
    const bool overflows = holder.revocations.size() > kMaxRevocationsWithoutLease;
    return holder.lease_until <= now && (overflows || now - holder.used > kept_for);
  });
  if (released_notes_ > (full ? 0 : note_count_ / 2)) DropReleasedNotes();
  if (!full) return;
  // The leader cannot tell which keys the clients have evicted, so all keys take turns.
  const std::size_t wanted = limit_ - limit_ / kEvictionSlices;
  while (!notes_.empty() && NoteBytes() > wanted) {
    SOMETIMES(cache_notes_evicted);
    erase_if(notes_, [&, slice = evictions_++ % kEvictionSlices](const auto& noted) {
      if (noted.first % kEvictionSlices != slice) return false;
      RevokeFrom(noted.second, noted.first, now);
      return true;
    });
  }
  notes_.rehash(0);
}

void CacheHolders::DropReleasedNotes() {
  const auto is_released = [this](RegistrationId id) { return !registrations_.contains(id); };
  for (auto& [key, holders] : notes_) note_count_ -= std::erase_if(holders, is_released);
  erase_if(notes_, [](const auto& noted) { return noted.second.empty(); });
  released_notes_ = 0;
}

std::size_t CacheHolders::NoteBytes() const {
  return registrations_.size() * kBytesPerRegistration + notes_.size() * kBytesPerNotedKey +
         note_count_ * kBytesPerNote;
}

std::size_t CacheHolders::bytes() const {
  return NoteBytes() + queued_revocations_ * sizeof(Revocation);
}

}  // namespace decree::node
