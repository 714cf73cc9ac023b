#include "kv/txn/lock_table.h"

#include <algorithm>
#include <set>
#include <utility>

#include "kv/api/limits.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"

namespace decree::txn {
namespace {

std::size_t IntentBytes(const Intent& intent) {
  constexpr std::size_t kBytesPerLock = 256;
  std::size_t bytes = 0;
  for (const BatchOp& op : intent.ops) bytes += SizeBound(op) + kBytesPerLock;
  for (const KeyState& found : intent.found) bytes += found.value.size();
  for (const std::string& value : intent.answer.values) bytes += value.size();
  return bytes;
}

}  // namespace

void LockTable::Add(Intent intent) {
  DECREE_CHECK(intent.ops.size() == intent.found.size());
  const AttemptId id = intent.attempt.id;
  for (std::size_t i = 0; i < intent.ops.size(); ++i) {
    const bool writes = Writes(intent.ops[i].kind);
    if (!writes && DECREE_BUG_READ_LOCK_NOT_TAKEN) continue;
    Lock& lock = locks_[intent.ops[i].key];
    if (lock.holders.empty() || lock.holders.back() != id) lock.holders.push_back(id);
    lock.exclusive = lock.exclusive || writes;
    lock.expires_at_ms = intent.found[i].head.expires_at_ms;
    DECREE_CHECK(!lock.exclusive || lock.holders.size() == 1);
  }
  bytes_ += IntentBytes(intent);
  const bool added = intents_.emplace(id, std::move(intent)).second;
  DECREE_CHECK(added);
}

Intent LockTable::Remove(AttemptId id) {
  auto entry = intents_.extract(id);
  DECREE_CHECK(!entry.empty());
  for (const BatchOp& op : entry.mapped().ops) {
    const auto lock = locks_.find(op.key);
    if (lock == locks_.end()) continue;  // an earlier operation had the same key
    std::erase(lock->second.holders, id);
    if (lock->second.holders.empty()) locks_.erase(lock);
  }
  bytes_ -= IntentBytes(entry.mapped());
  DECREE_CHECK(!intents_.empty() || (locks_.empty() && bytes_ == 0));
  return std::move(entry.mapped());
}

const Intent* LockTable::Find(AttemptId id) const {
  const auto found = intents_.find(id);
  return found == intents_.end() ? nullptr : &found->second;
}

bool LockTable::Blocks(std::string_view key, bool writes, WallMs now) const {
  const auto lock = locks_.find(key);
  return lock != locks_.end() && lock->second.Blocks(writes, now);
}

bool LockTable::Blocks(const CommandView& command, WallMs now) const {
  if (locks_.empty()) return false;
  bool blocked = false;
  VisitKeys(command, [&](const KeyAccess& access) {
    blocked = blocked || Blocks(access.key, access.writes, now);
  });
  return blocked;
}

std::vector<const Intent*> LockTable::Blockers(const AccessSet& access, WallMs now) const {
  std::set<AttemptId> holders;
  const auto add = [&](const Lock& lock, bool writes) {
    if (lock.Blocks(writes, now)) holders.insert(lock.holders.begin(), lock.holders.end());
  };
  for (const AccessSet::Key& key : access.keys) {
    if (const auto lock = locks_.find(key.key); lock != locks_.end()) add(lock->second, key.writes);
  }
  if (const std::optional<ScanRange>& range = access.range) {
    auto lock = locks_.lower_bound(std::max(range->prefix, range->start));
    for (; lock != locks_.end() && range->Contains(lock->first); ++lock) add(lock->second, false);
  }
  std::vector<const Intent*> blockers;
  blockers.reserve(holders.size());
  for (const AttemptId& id : holders) blockers.push_back(&intents_.at(id));
  return blockers;
}

}  // namespace decree::txn
