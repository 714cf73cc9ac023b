#include "kv/txn/wait_order.h"

#include <algorithm>

#include "kv/base/bug.h"

namespace decree::txn {

WaitOrder::Verdict WaitOrder::Next(const AccessSet& access, Age age, bool takes_locks) {
  const std::vector<const Intent*> blockers = locks_.Blockers(access, now_);
  Verdict verdict;
  verdict.proceeds = blockers.empty() && !(takes_locks && IsReserved(access));
  bool stuck = false;
  for (const Intent* holder : blockers) {
    stuck = stuck || holder->IsOverdue(now_);
    // A holder of the same age is an earlier attempt of the same batch.
    const bool younger = holder->attempt.age >= age && !DECREE_BUG(HOLDER_NEVER_WOUNDED);
    if (younger) verdict.wounded.push_back(holder->attempt);
  }
  // An overdue holder's home may be down for long. Its waiters must not stop work on other keys.
  if (verdict.proceeds ? takes_locks : !stuck) Reserve(access);
  return verdict;
}

void WaitOrder::Reserve(const AccessSet& access) {
  for (const AccessSet::Key& key : access.keys) keys_[key.key] |= key.writes;
  for (const ScanRange& range : access.ranges) ranges_.push_back(&range);
}

bool WaitOrder::IsReserved(const AccessSet& access) const {
  for (const ScanRange& range : access.ranges) {
    auto older = keys_.lower_bound(range.lowest());
    for (; older != keys_.end() && range.Contains(older->first); ++older) {
      if (older->second) return true;
    }
  }
  return std::ranges::any_of(access.keys, [this](const AccessSet::Key& key) {
    const auto older = keys_.find(key.key);
    if (older != keys_.end() && (older->second || key.writes)) return true;
    const auto covers = [&](const ScanRange* range) { return range->Contains(key.key); };
    return key.writes && std::ranges::any_of(ranges_, covers);
  });
}

}  // namespace decree::txn
