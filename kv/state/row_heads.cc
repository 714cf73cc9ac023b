#include "kv/state/row_heads.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::store {

void RowHeads::UseBudget(std::shared_ptr<HeadBudget> budget) {
  DECREE_CHECK(!leader_);
  budget_ = std::move(budget);
}

void RowHeads::SetLeader(bool leader) {
  if (std::exchange(leader_, leader) != leader) budget_->AddLeaders(leader ? 1 : -1);
}

void RowHeads::Trim() {
  constexpr std::size_t kBucketsPerCall = 8192;  // about 2 MiB, in a few milliseconds
  index_.Trim(budget_->LimitOf(leader_), kBucketsPerCall);
}

std::optional<RowHead> RowHeads::Find(std::string_view key) const {
  if (!prefetched_.empty()) {
    const auto found = prefetched_.find(key);
    if (found != prefetched_.end() && found->second.head) return found->second.head;
  }
  return index_.Find(key);
}

void RowHeads::Set(std::string_view key, const RowHead& head, const RowHead& replaced) {
  if (!prefetched_.empty() && !DECREE_BUG(STALE_PREFETCH_USED)) prefetched_.erase(key);
  ranges_.OnChange(key, head, slot_);
  changes_.Add(key, replaced, head);
  index_.SetChanged(key, head);
}

void RowHeads::Rest(Slot applied) {
  prefetched_ = FlatMap<std::string, Prefetch>();
  ranges_.Reset();
  changes_ = ChangeLog(applied);
  if (!leader_) index_ = HeadIndex(applied);
}

void RowHeads::Reset(Slot applied) {
  Rest(applied);
  index_ = HeadIndex(applied);
}

void RowHeads::BeginSlot(Slot slot, Slot keep_after) {
  slot_ = slot;
  changes_.BeginSlot(slot, keep_after);
  index_.BeginSlot(slot, keep_after);
  index_.Trim(budget_->LimitOf(leader_));
}

bool RowHeads::BeginPrefetch(std::string_view key, Slot slot) {
  return !index_.Find(key) && prefetched_.emplace(key, Prefetch{slot, std::nullopt}).second;
}

// An entry of another slot was made after a change, which this read may not have seen.
void RowHeads::FinishPrefetch(std::string_view key, Slot slot, const RowHead& head) {
  const auto found = prefetched_.find(key);
  if (found == prefetched_.end() || found->second.slot != slot) {
    SOMETIMES(prefetched_head_dropped);
    return;
  }
  found->second.head = head;
}

void RowHeads::ReleasePrefetched(Slot applied) {
  constexpr std::size_t kRangeCacheBytes = std::size_t{96} << 10;
  ranges_.Release(applied, std::min(kRangeCacheBytes, budget_->bytes()));
  if (prefetched_.empty()) return;
  erase_if(prefetched_, [applied](const auto& entry) { return entry.second.slot <= applied; });
}

}  // namespace decree::store
