#include "kv/state/range_cache.h"

#include <algorithm>
#include <iterator>

#include "kv/base/bug.h"
#include "kv/base/check.h"

namespace decree::store {

const KeyHeads* RangeCache::Find(const txn::RangeCheck& check) const {
  const auto found = entries_.find(check.range.lowest());
  if (found == entries_.end()) return nullptr;
  const txn::RangeCheck& scope = found->second.scope;
  return scope.span == check.span && scope.range == check.range ? &found->second.heads : nullptr;
}

void RangeCache::Insert(const txn::RangeCheck& check, KeyHeads heads) {
  const txn::ScanRange& range = check.range;
  if (heads.size() > kMaxKeys || !range.Contains(range.lowest())) return;
  auto next = entries_.lower_bound(range.lowest());
  if (next != entries_.begin() && std::prev(next)->second.scope.range.Overlaps(range)) --next;
  while (next != entries_.end() && next->second.scope.range.Overlaps(range))
    next = entries_.erase(next);
  added_bytes_ += sizeof(Entry) + 2 * (range.prefix.size() + range.start.size()) + range.end.size();
  for (const auto& row : heads) added_bytes_ += sizeof row + row.first.size();
  const bool added =
      entries_.emplace(range.lowest(), Entry{{check.span, range}, std::move(heads)}).second;
  DECREE_CHECK(added);
}

void RangeCache::OnChange(std::string_view key, const RowHead& head) {
  auto entry = entries_.upper_bound(key);
  if (entry == entries_.begin()) return;
  --entry;
  if (!entry->second.scope.Covers(key)) return;
  KeyHeads& heads = entry->second.heads;
  const auto known = std::ranges::find(heads, key, &KeyHeads::value_type::first);
  if (known != heads.end()) {
    known->second = head;
    if (!head.exists) heads.erase(known);
  } else if (head.exists && !DECREE_BUG(CACHED_RANGE_MISSES_INSERT)) {
    heads.emplace_back(key, head);
    added_bytes_ += sizeof heads.back() + key.size();
    if (heads.size() > kMaxKeys) entries_.erase(entry);
  }
}

void RangeCache::Limit(std::size_t bytes) {
  if (added_bytes_ > bytes) *this = {};
}

}  // namespace decree::store
