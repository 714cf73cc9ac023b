#include "kv/state/range_heads.h"

#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::store {

bool RangeHeads::Begin(const RangeRead& read, Slot applied) {
  DECREE_CHECK(read.slot > applied);
  const auto [entry, is_new] =
      reads_.try_emplace({read.slot, read.op.key, read.op.value}, Read{applied});
  if (!is_new) return false;
  const auto check = txn::RangeCheck::Parse(read.op.key, read.op.value);
  const KeyHeads* cached = check ? cache_.Find(*check) : nullptr;
  if (cached == nullptr) return true;
  SOMETIMES(range_found_in_cache);
  entry->second.rows = RangeRows{*cached};  // a copy, because the cache may evict it meanwhile
  return false;
}

void RangeHeads::Finish(const RangeRead& read, RangeRows rows) {
  const auto found = reads_.find({read.slot, read.op.key, read.op.value});
  if (found != reads_.end()) found->second.rows = std::move(rows);
}

void RangeHeads::OnChange(std::string_view key, const RowHead& head, Slot slot) {
  cache_.OnChange(key, head);
  if (DECREE_BUG(RANGE_READ_MISSES_WRITES)) return;
  for (const std::weak_ptr<TrackedRange>& tracked : tracked_) {
    if (const auto range = tracked.lock()) range->OnChange(key, head);
  }
  if (!reads_.empty()) changes_.insert_or_assign(std::string(key), Change{head, slot});
}

std::optional<txn::RangeState> RangeHeads::Validate(Slot slot, const BatchOpView& op, WallMs now) {
  const auto found = reads_.find({slot, std::string(op.key), std::string(op.value)});
  if (found == reads_.end()) return std::nullopt;
  const std::optional<RangeRows>& rows = found->second.rows;
  if (!rows) return std::nullopt;
  const txn::RangeCheck check = txn::RangeCheck::Of(op);
  txn::RangeValidator validator(check, now);
  const bool caches = check.keys() <= RangeCache::kMaxKeys && cache_.Find(check) == nullptr;
  KeyHeads current;
  const auto add = [&](const std::string& key, const RowHead& head) {
    validator.Add(key, head);
    if (caches && head.exists && check.Covers(key)) current.emplace_back(key, head);
  };
  for (const auto& [key, head] : rows->heads) {
    if (!changes_.contains(key)) add(key, head);
  }
  auto change = changes_.lower_bound(check.range.lowest());
  for (;
       change != changes_.end() && check.range.Contains(change->first) && !validator.has_surplus();
       ++change) {
    SOMETIMES(range_changed_after_its_read);
    add(change->first, change->second.head);
  }
  if (!rows->complete && !validator.has_surplus()) return std::nullopt;
  if (caches && !validator.has_surplus()) cache_.Insert(check, std::move(current));
  return validator.Finish();
}

// Reads begin in the order of their slots, so the first one needs the oldest changes. Pruning
// visits all changes, so it waits until they have doubled.
void RangeHeads::Release(Slot applied, std::size_t cache_bytes) {
  cache_.Limit(cache_bytes);
  std::erase_if(tracked_, [](const auto& range) { return range.expired(); });
  if (reads_.empty()) return;
  reads_.erase(reads_.begin(), reads_.lower_bound({applied.Next(), {}, {}}));
  if (!reads_.empty() && changes_.size() < 2 * changes_after_pruning_) return;
  const Slot oldest = reads_.empty() ? applied : reads_.begin()->second.as_of;
  std::erase_if(changes_, [oldest](const auto& entry) { return entry.second.slot <= oldest; });
  changes_after_pruning_ = changes_.size();
  DECREE_CHECK(!reads_.empty() || changes_.empty());
}

void RangeHeads::Reset() { tracked_ = std::exchange(*this, {}).tracked_; }

std::shared_ptr<TrackedRange> RangeHeads::Track(const txn::RangeCheck& check) {
  auto range = std::make_shared<TrackedRange>(check);
  tracked_.push_back(range);
  return range;
}

std::shared_ptr<TrackedRange> RangeHeads::FindTracked(const txn::RangeCheck& check, WallMs now) {
  for (const std::weak_ptr<TrackedRange>& tracked : tracked_) {
    if (auto range = tracked.lock(); range && range->Serves(check, now)) return range;
  }
  return nullptr;
}

void RangeHeads::Cache(const txn::RangeCheck& check, const KeyHeads& heads) {
  if (heads.size() <= RangeCache::kMaxKeys && !cache_.Find(check)) cache_.Insert(check, heads);
}

}  // namespace decree::store
