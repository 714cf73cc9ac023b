#include "kv/routing/cache/cache_table.h"

#include <algorithm>
#include <mutex>
#include <shared_mutex>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree {
namespace {

constexpr std::uint8_t kLookedUp = 1;
constexpr std::uint8_t kRecent = 2;  // it survives the next sweep

}  // namespace

const CacheTable::Entry* CacheTable::EntryOf(std::string_view key) const {
  const KeyHash hash = CacheHashOf(key);
  const Partition& partition = partitions_[hash % kPartitions];
  const auto found = partition.find(hash);
  return found != partition.end() && found->second.key == key ? &found->second : nullptr;
}

// The lease is read under the lock too. A later one may have been granted after the revocation of
// this entry. The marks are written only if they change, so that readers share the cache lines.
std::optional<Instant> CacheTable::Copy(std::string_view key, ReadResult& row) const {
  const std::shared_lock reading(lock_);
  const Entry* const entry = EntryOf(key);
  if (entry == nullptr) return std::nullopt;
  constexpr auto kRelaxed = std::memory_order_relaxed;
  const std::atomic_ref marks(entry->marks);
  if (marks.load(kRelaxed) != (kLookedUp | kRecent)) marks.store(kLookedUp | kRecent, kRelaxed);
  if (!entry->lease->used.load(kRelaxed)) entry->lease->used.store(true, kRelaxed);
  row = entry->row;
  return std::min(entry->valid_until, entry->lease->until.load());
}

bool CacheTable::Holds(std::string_view key, Instant now) const {
  const Entry* const entry = EntryOf(key);
  return entry != nullptr && !entry->lease->ended && now < entry->valid_until;
}

void CacheTable::Insert(std::string key, const ReadResult& row, Instant valid_until,
                        std::shared_ptr<const CacheLease> lease) {
  DECREE_CHECK(lease && !lease->ended && !IsTooLarge(key.size() + row.value.size()));
  const KeyHash hash = CacheHashOf(key);
  Entry entry{std::move(key), row, valid_until, std::move(lease), kRecent};
  while (bytes_ + BytesOf(entry) > capacity_) SweepNextPartition();
  bytes_ += BytesOf(entry);
  const std::lock_guard writing(lock_);
  const auto [place, is_new] = partitions_[hash % kPartitions].try_emplace(hash);
  if (!is_new) bytes_ -= BytesOf(place->second);
  std::swap(place->second, entry);
}

CacheTable::Revoked CacheTable::Revoke(KeyHash hash) {
  ++revocations_;
  Partition& partition = partitions_[hash % kPartitions];
  const auto found = partition.find(hash);
  if (found == partition.end()) return Revoked::kNothing;
  bytes_ -= BytesOf(found->second);
  const std::lock_guard writing(lock_);
  const bool used = (found->second.marks & kLookedUp) != 0;
  partition.erase(found);
  return used ? Revoked::kUsed : Revoked::kUnused;
}

// The CLOCK algorithm, with a hand that moves by whole partitions.
void CacheTable::SweepNextPartition() {
  Partition& partition = partitions_[next_swept_++ % kPartitions];
  if (partition.empty()) return;
  SOMETIMES(cache_swept);
  const std::lock_guard writing(lock_);
  erase_if(partition, [this](const Partition::value_type& item) {
    const Entry& entry = item.second;
    const bool stays = (entry.marks & kRecent) != 0 && !entry.lease->ended;
    entry.marks &= kLookedUp;
    if (!stays) bytes_ -= BytesOf(entry);
    return !stays;
  });
  if (partition.size() < partition.bucket_count() / 4) partition.rehash(0);
}

std::uint64_t CacheTable::hits() const {
  std::uint64_t sum = 0;
  for (const Counter& slot : hits_) sum += slot.count.load(std::memory_order_relaxed);
  return sum;
}

}  // namespace decree
