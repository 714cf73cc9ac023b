#include "kv/state/row_heads.h"

#include <utility>

#include "kv/base/bug.h"
#include "kv/base/mark.h"

namespace decree::store {
namespace {

constexpr std::size_t kHeadBytes = 120;  // beside the key, roughly

}  // namespace

const RowHead* RowHeads::Find(std::string_view key) const {
  if (!prefetched_.empty()) {
    const auto found = prefetched_.find(key);
    if (found != prefetched_.end() && found->second.head) return &*found->second.head;
  }
  for (const Heads* heads : {&recent_, &former_}) {
    const auto found = heads->find(key);
    if (found != heads->end()) return &found->second;
  }
  return nullptr;
}

void RowHeads::Set(std::string_view key, const RowHead& head, const RowHead& replaced) {
  if (!prefetched_.empty() && !DECREE_BUG(STALE_PREFETCH_USED)) prefetched_.erase(key);
  ranges_.OnChange(key, head, slot_);
  changes_.Add(key, replaced, head);
  const auto known = recent_.find(key);
  if (known != recent_.end()) {
    known->second = head;
    return;
  }
  recent_.emplace(key, head);
  recent_bytes_ += key.size() + kHeadBytes;
}

void RowHeads::Reset(Slot applied) {
  const std::size_t limit = max_recent_bytes_;
  ranges_ = std::exchange(*this, {}).ranges_;
  ranges_.Reset();
  changes_ = ChangeLog(applied);
  SetLimit(limit);
  recent_after_ = former_after_ = applied;
}

void RowHeads::BeginSlot(Slot slot, Slot keep_after) {
  slot_ = slot;
  changes_.BeginSlot(slot, keep_after);
  if (recent_bytes_ <= max_recent_bytes_ || recent_after_ > keep_after) return;
  former_.swap(recent_);
  recent_.clear();
  recent_bytes_ = 0;
  former_after_ = std::exchange(recent_after_, slot.Prev());
}

bool RowHeads::KnowsChangesAfter(Slot slot) const {
  return slot >= former_after_ || DECREE_BUG(STALE_HINT_USED);
}

bool RowHeads::BeginPrefetch(std::string_view key, Slot slot) {
  if (recent_.contains(key) || former_.contains(key)) return false;
  return prefetched_.emplace(key, Prefetch{slot, std::nullopt}).second;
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
  ranges_.Release(applied, max_recent_bytes_);
  if (prefetched_.empty()) return;
  erase_if(prefetched_, [applied](const auto& entry) { return entry.second.slot <= applied; });
}

}  // namespace decree::store
