#include "server/node/context/read_snapshot_table.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "kv/base/mark.h"

namespace decree::node {
namespace {

constexpr Duration kAttemptLifetime = 15s;  // longer than all its rounds
// Covers the time in which the news of a use reaches the other holders.
constexpr Duration kRenewalSlack = 250ms;
constexpr int kRenewalsPerTtl = 8;
constexpr Duration kCountInterval = 1s;
// A replica that has just moved away is still flushing its rows.
constexpr int kCountsOverLimit = 5;
constexpr std::uint64_t kViewBytes = 768;  // a PinnedView, and the engine's objects behind it

Duration TtlOf(const SnapshotLease& lease) { return milliseconds(lease.ttl_ms); }

bool IsOutdated(const PinnedView& view) { return view.rows->version() != view.rows_version; }

// Without later writes a view costs no space, and a full disk still serves reads.
bool HoldsNeededSpace(const PinnedViews::value_type& entry) {
  const PinnedView& view = *entry.second;
  return view.rows->DiskFull() && IsOutdated(view);
}

std::uint64_t BytesOf(const std::set<const PinnedViews*>& sets) {
  std::set<const store::PendingRows*> replicas;
  std::uint64_t bytes = 0;
  for (const PinnedViews* views : sets) {
    for (const auto& [shard, view] : *views) {
      bytes += kViewBytes + view->view->table_bytes();
      if (replicas.insert(view->rows).second) bytes += view->rows->RetiredBytes();
    }
  }
  return bytes;
}

Error LimitReached(const std::string& limit) {
  return {Errc::kBusy, limit + "; release some, or wait until they expire"};
}

}  // namespace

void ReadSnapshotTable::Pin(std::uint64_t attempt, std::shared_ptr<const PinnedView> view,
                            std::shared_ptr<store::RowCut> cut, Instant now) {
  const std::lock_guard lock(mutex_);
  Entry& entry = attempts_[attempt];
  entry.expires = now + kAttemptLifetime;
  const ShardId shard = view->shard;
  entry.views->emplace(shard, std::move(view));
  if (cut) entry.cuts.emplace(shard, std::move(cut));
}

std::vector<Status> ReadSnapshotTable::Keep(std::uint64_t attempt,
                                            const std::vector<SnapshotLease>& leases, Instant now) {
  Entries::node_type pinned;  // destroyed without the lock
  const std::lock_guard lock(mutex_);
  pinned = attempts_.extract(attempt);
  std::vector<Status> results;
  for (const SnapshotLease& lease : leases) {
    results.push_back(pinned ? CheckLimits(lease) : Error(Errc::kUnavailable, "a replica closed"));
    if (!results.back()) continue;
    Entry& entry = snapshots_[lease.number];
    entry = {lease, pinned.mapped().views, {}, now, now + TtlOf(lease) + kRenewalSlack, now};
    if (lease.for_backup) entry.cuts = std::exchange(pinned.mapped().cuts, {});
  }
  return results;
}

Status ReadSnapshotTable::Admit(const SnapshotLease& lease) {
  const std::lock_guard lock(mutex_);
  return CheckLimits(lease);
}

Status ReadSnapshotTable::CheckLimits(const SnapshotLease& lease) {
  std::size_t alike = 0;
  std::size_t of_owner = 0;
  for (const auto& [number, entry] : snapshots_) {
    if (entry.lease.for_backup != lease.for_backup) continue;
    ++alike;
    if (lease.owner != 0 && entry.lease.owner == lease.owner) ++of_owner;
  }
  if (lease.for_backup) {
    if (alike < kMaxBackupSnapshots) return {};
    return Error(Errc::kBusy, "too many backups are starting; retry later");
  }
  if (alike >= kMaxReadSnapshots) {
    return LimitReached("a node holds at most " + std::to_string(kMaxReadSnapshots) + " snapshots");
  }
  if (of_owner >= kMaxReadSnapshots / 4) {
    return LimitReached("a node holds at most " + std::to_string(kMaxReadSnapshots / 4) +
                        " snapshots for one token");
  }
  const auto fits = [&] {
    const auto owner = bytes_by_owner_.find(lease.owner);
    return bytes_ <= memory_limit_ &&
           (owner == bytes_by_owner_.end() || owner->second <= memory_limit_ / 2);
  };
  if (!fits()) CountMemory();  // some may have ended since the last count
  if (fits()) return {};
  return LimitReached("snapshots may keep " + std::to_string(memory_limit_ >> 20) +
                      " MiB of a node's memory, and those of one token half as much");
}

void ReadSnapshotTable::CountMemory() {
  std::set<const PinnedViews*> all;
  std::map<std::uint64_t, std::set<const PinnedViews*>> by_owner;
  for (const auto& [number, entry] : snapshots_) {
    all.insert(entry.views.get());
    if (entry.lease.owner != 0) by_owner[entry.lease.owner].insert(entry.views.get());
  }
  bytes_ = BytesOf(all);
  bytes_by_owner_.clear();
  for (const auto& [owner, sets] : by_owner) bytes_by_owner_[owner] = BytesOf(sets);
}

// What snapshots keep can grow after their admission. Those that keep the most end first.
std::vector<ReadSnapshotTable::Entries::node_type> ReadSnapshotTable::EnforceMemoryLimit() {
  std::vector<Entries::node_type> ended;
  const auto excess = [this] {
    std::set<const PinnedViews*> all;
    for (const auto& [number, entry] : snapshots_) {
      if (!entry.lease.for_backup) all.insert(entry.views.get());
    }
    return std::max(BytesOf(all), memory_limit_) - memory_limit_;
  };
  std::uint64_t to_free = bytes_ > memory_limit_ ? excess() : 0;
  counts_over_limit_ = to_free > 0 ? counts_over_limit_ + 1 : 0;
  if (counts_over_limit_ < kCountsOverLimit) return ended;
  std::vector<std::tuple<std::uint64_t, Instant, std::uint64_t>> order;  // the newest among equals
  for (const auto& [number, entry] : snapshots_) {
    if (entry.lease.for_backup) continue;
    order.emplace_back(BytesOf({entry.views.get()}), entry.taken, number);
  }
  std::ranges::sort(order, std::greater());
  for (const auto& [bytes, taken, number] : order) {
    if (to_free == 0) break;
    SOMETIMES(read_snapshot_ended_for_memory);
    ended.push_back(snapshots_.extract(number));
    // Views may be shared, so their sizes only say when to count again.
    to_free = bytes < to_free ? to_free - bytes : excess();
  }
  CountMemory();
  return ended;
}

ReadSnapshotTable::Entry* ReadSnapshotTable::FindAndRenew(std::uint64_t number, Instant now) {
  const auto found = snapshots_.find(number);
  if (found == snapshots_.end() || now >= found->second.expires) return nullptr;
  Entry& entry = found->second;
  entry.expires = std::max(entry.expires, now + TtlOf(entry.lease) + kRenewalSlack);
  return &entry;
}

std::shared_ptr<const PinnedViews> ReadSnapshotTable::Use(std::uint64_t number, Instant now) {
  const std::lock_guard lock(mutex_);
  Entry* const entry = FindAndRenew(number, now);
  if (entry == nullptr) return nullptr;
  entry->used = true;
  return entry->views;
}

void ReadSnapshotTable::Renew(std::uint64_t number, Instant now) {
  const std::lock_guard lock(mutex_);
  FindAndRenew(number, now);
}

std::shared_ptr<store::RowCut> ReadSnapshotTable::TakeCut(std::uint64_t number, ShardId shard) {
  const std::lock_guard lock(mutex_);
  const auto found = snapshots_.find(number);
  if (found == snapshots_.end()) return nullptr;
  const auto cut = found->second.cuts.extract(shard);
  return cut ? cut.mapped() : nullptr;
}

void ReadSnapshotTable::Release(std::uint64_t number, const std::string& prefix) {
  Entries::node_type released;  // destroyed without the lock
  const std::lock_guard lock(mutex_);
  const auto found = snapshots_.find(number);
  if (found != snapshots_.end() && found->second.lease.prefix == prefix) {
    released = snapshots_.extract(found);
  }
}

// Destroying a view takes a lock of its database, so readers of the table must not wait for that.
void ReadSnapshotTable::EndIf(const std::function<bool(const Entry&)>& ends) {
  std::vector<Entries::node_type> ended;
  const std::lock_guard lock(mutex_);
  for (Entries* entries : {&attempts_, &snapshots_}) {
    for (auto next = entries->begin(); next != entries->end();) {
      const auto entry = next++;
      if (ends(entry->second)) ended.push_back(entries->extract(entry));
    }
  }
}

void ReadSnapshotTable::EndViewsOf(const store::PendingRows& rows) {
  EndIf([&rows](const Entry& entry) {
    return std::ranges::any_of(*entry.views,
                               [&rows](const auto& view) { return view.second->rows == &rows; });
  });
}

void ReadSnapshotTable::Clear() {
  EndIf([](const Entry&) { return true; });
}

std::vector<SnapshotLease> ReadSnapshotTable::Maintain(Instant now) {
  const bool thorough = now >= next_count_;
  EndIf([=](const Entry& entry) {
    if (now >= entry.expires) SOMETIMES(read_snapshot_expired);
    const bool is_snapshot = entry.lease.number != 0 && !entry.lease.for_backup;
    return now >= entry.expires ||
           (thorough && is_snapshot && std::ranges::any_of(*entry.views, HoldsNeededSpace));
  });
  std::vector<Entries::node_type> ended;  // destroyed without the lock
  const std::lock_guard lock(mutex_);
  if (thorough) {
    next_count_ = now + kCountInterval;
    CountMemory();
    ended = EnforceMemoryLimit();
  }
  std::vector<SnapshotLease> used;
  for (auto& [number, entry] : snapshots_) {
    if (!entry.used || now - entry.announced < TtlOf(entry.lease) / kRenewalsPerTtl) continue;
    entry.used = false;
    entry.announced = now;
    used.push_back(entry.lease);
  }
  return used;
}

bool ReadSnapshotTable::empty() const {
  const std::lock_guard lock(mutex_);
  return attempts_.empty() && snapshots_.empty();
}

void ReadSnapshotTable::CountPause(Duration length) {
  const std::lock_guard lock(mutex_);
  ++pauses_;
  paused_ += length;
}

ReadSnapshotFigures ReadSnapshotTable::Figures(Instant now) const {
  const std::lock_guard lock(mutex_);
  ReadSnapshotFigures figures{
      snapshots_.size(), {}, snapshots_.empty() ? 0 : bytes_, pauses_, paused_};
  for (const auto& [number, entry] : snapshots_) {
    figures.oldest_age = std::max(figures.oldest_age, now - entry.taken);
  }
  if (!snapshots_.empty()) figures.limits = UsageOfLimits();
  return figures;
}

SnapshotLimitPercents ReadSnapshotTable::UsageOfLimits() const {
  std::uint64_t count = 0;
  std::map<std::uint64_t, std::uint64_t> count_by_owner;
  for (const auto& [number, entry] : snapshots_) {
    if (entry.lease.for_backup) continue;
    ++count;
    if (entry.lease.owner != 0) ++count_by_owner[entry.lease.owner];
  }
  const auto highest = [](const auto& by_owner) {
    std::uint64_t most = 0;
    for (const auto& [owner, used] : by_owner) most = std::max(most, used);
    return most;
  };
  const auto percent = [](std::uint64_t used, std::uint64_t limit) {
    return 100 * used / std::max<std::uint64_t>(limit, 1);
  };
  return {percent(count, kMaxReadSnapshots),
          percent(highest(count_by_owner), kMaxReadSnapshots / 4), percent(bytes_, memory_limit_),
          percent(highest(bytes_by_owner_), memory_limit_ / 2)};
}

std::vector<HeldSnapshot> ReadSnapshotTable::List(std::optional<ShardId> shard, Instant now) const {
  const auto is_outdated = [shard](const PinnedViews::value_type& view) {
    return (!shard || view.first == *shard) && IsOutdated(*view.second);
  };
  std::vector<HeldSnapshot> held;
  const std::lock_guard lock(mutex_);
  for (const auto& [number, entry] : snapshots_) {
    if (entry.lease.for_backup || now >= entry.expires) continue;
    if (shard && !entry.views->contains(*shard)) continue;
    const Duration age = std::max(now - entry.taken, Duration::zero());
    held.push_back({entry.lease, static_cast<std::uint64_t>(age / 1ms),
                    BytesOf({entry.views.get()}), std::ranges::any_of(*entry.views, is_outdated)});
  }
  return held;
}

}  // namespace decree::node
