#include "server/node/context/flush_scheduler.h"

#include <algorithm>
#include <bit>
#include <utility>
#include <vector>

#include "kv/base/check.h"
#include "kv/base/process_exit.h"

namespace decree::node {
namespace {

// One early flush may start each time the fills have grown by this much in all. So flushes come at
// most 4/3 times as often as they must on average, and none starts below a quarter of its size.
constexpr double kFillPerFlush = 0.75;

}  // namespace

void FlushScheduler::Add(ReplicaKey key, Callbacks callbacks) {
  Remove(key);
  entries_[key].callbacks = std::move(callbacks);
}

void FlushScheduler::Remove(ReplicaKey key) {
  const auto found = entries_.find(key);
  if (found == entries_.end()) return;
  SetUsage(found->second, {});
  entries_.erase(found);
  std::erase(waiting_, key);
  if (total_.bytes <= Limit()) ResumeWaiting();
}

// Flushes start at two thirds of the limit. The rest is for the writes that arrive meanwhile.
void FlushScheduler::Update(ReplicaKey key, Usage usage) {
  DECREE_CHECK(usage.flushable_bytes <= usage.bytes && usage.fill >= 0);
  Entry& entry = entries_.at(key);
  const bool shrank = usage.bytes < entry.usage.bytes;
  filled_ += std::max(0.0, usage.fill - entry.usage.fill);
  SetUsage(entry, usage);
  if (filled_ >= kFillPerFlush) Stagger();
  const auto flushable = [](const auto& each) { return each.second.usage.flushable_bytes; };
  while (total_.flushable_bytes > Limit() / 3 * 2) {
    StartFlush(std::ranges::max_element(entries_, {}, flushable)->second);
  }
  if (total_.bytes <= Limit()) return ResumeWaiting();
  if (shrank && entry.waiting) entry.callbacks.resume();
}

// Hashing fills all replicas equally fast, so they would flush together and take most of the node's
// CPU time for seconds. Suppose that they flush in turns, the fullest first. If one would pass its
// flush size before its turn, the first starts now. Replicas that are already apart, or few of
// which are written, are left alone, so only the flushes after a common start are smaller.
void FlushScheduler::Stagger() {
  filled_ = 0;
  std::vector<std::pair<double, ReplicaKey>> queue;  // the key makes the order of ties definite
  for (const auto& [key, entry] : entries_) {
    if (entry.usage.fill > 0) queue.emplace_back(entry.usage.fill, key);
  }
  std::ranges::sort(queue, std::greater());
  const double growth_per_turn = kFillPerFlush / static_cast<double>(entries_.size());
  for (std::size_t turn = 1; turn < queue.size(); ++turn) {
    if (queue[turn].first + (static_cast<double>(turn) * growth_per_turn) > 1) {
      return StartFlush(entries_.at(queue.front().second));
    }
  }
}

bool FlushScheduler::AdmitProposal(ReplicaKey key, std::uint64_t bytes) {
  if (total_.bytes <= Limit()) return true;
  Entry& entry = entries_.at(key);
  if (AdmitOverLimit(entry, bytes)) return true;
  if (!std::exchange(entry.waiting, true)) waiting_.push_back(key);
  return false;
}

bool FlushScheduler::AdmitReplication(ReplicaKey key, std::uint64_t bytes) {
  return total_.bytes / 5 * 4 <= Limit() || AdmitOverLimit(entries_.at(key), bytes);
}

// A replica may always use half of an equal share, so that one whose disk hangs does not stop all
// the others. A flush brings it back below that. A larger write needs an empty replica, and may not
// take the worker far beyond what the hanging ones can hold.
bool FlushScheduler::AdmitOverLimit(Entry& entry, std::uint64_t bytes) {
  const std::uint64_t guaranteed = Limit() / entries_.size() / 2;
  if (entry.usage.bytes + bytes <= guaranteed) return true;
  if (entry.usage.bytes == 0 && total_.bytes / 3 * 2 <= Limit()) return true;
  if (entry.usage.flushable_bytes > 0) StartFlush(entry);
  return false;
}

// Larger flushes save compactions, but a restart replays up to two of them. A write is held twice,
// as a row and in the log, so a fifth of the limit lets the next flush fill while one is running.
std::uint64_t FlushScheduler::FlushBytes(std::uint64_t smallest, std::uint64_t data_bytes) const {
  constexpr std::uint64_t kMaxGrowth = 16;
  // A few replicas may share what 32 small ones would hold. More than that needs a budget.
  const std::uint64_t share = 2 * kMaxGrowth * smallest / std::max<std::size_t>(entries_.size(), 1);
  std::uint64_t wanted = std::min(std::bit_floor(data_bytes / 2), share);
  if (budget_.unflushed_bytes != kUnlimitedBytes) {
    wanted = std::max(wanted, std::bit_floor(data_bytes / 4));
  }
  return std::max(smallest, std::min({wanted, kMaxGrowth * smallest, Limit() / 5}));
}

// With less than half, flushes would become too small to keep up.
std::uint64_t FlushScheduler::Limit() const {
  const std::uint64_t charged = entries_.size() * budget_.unflushed_charge_bytes;
  const std::uint64_t limit =
      budget_.unflushed_bytes - std::min(charged, budget_.unflushed_bytes / 2);
  // Late in `exit`, no flush finishes any more. The program's last handlers get room
  // however small the buffers are, and however full they were by then.
  constexpr std::uint64_t kExitBytes = std::uint64_t{32} << 20;
  return HasMaintenanceEnded() ? limit + std::min(kExitBytes, kUnlimitedBytes - limit) : limit;
}

void FlushScheduler::SetUsage(Entry& entry, Usage usage) {
  DECREE_CHECK(total_.bytes >= entry.usage.bytes);
  total_.bytes = total_.bytes - entry.usage.bytes + usage.bytes;
  total_.flushable_bytes =
      total_.flushable_bytes - entry.usage.flushable_bytes + usage.flushable_bytes;
  entry.usage = usage;
}

void FlushScheduler::StartFlush(Entry& entry) {
  SetUsage(entry, {entry.usage.bytes, 0});
  entry.callbacks.flush();
}

void FlushScheduler::ResumeWaiting() {
  for (const ReplicaKey& key : waiting_) {
    Entry& entry = entries_.at(key);
    entry.waiting = false;
    entry.callbacks.resume();
  }
  waiting_.clear();
}

}  // namespace decree::node
