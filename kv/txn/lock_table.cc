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

bool WritesOwnKey(const CommandView& command) {
  return command.kind == CommandKind::kPut || command.kind == CommandKind::kDelete;
}

}  // namespace

AccessSet AccessSetOf(const std::vector<BatchOpView>& ops) {
  AccessSet access;
  for (const BatchOpView& op : ops) {
    if (IsRange(op.kind)) {
      access.ranges.push_back(RangeCheck::Of(op).range);
    } else {
      access.keys.push_back({std::string(op.key), Writes(op.kind)});
    }
  }
  return access;
}

AccessSet AccessSetOf(const CommandView& command) {
  if (WritesOwnKey(command)) return {.keys = {{std::string(command.key), true}}};
  return AccessSetOf(command.ops);
}

void LockTable::Add(Intent intent) {
  DECREE_CHECK(intent.ops.size() == intent.found.size());
  const AttemptId id = intent.attempt.id;
  for (std::size_t i = 0; i < intent.ops.size(); ++i) {
    if (IsRange(intent.ops[i].kind)) {
      if (DECREE_BUG(RANGE_LOCK_NOT_TAKEN)) continue;
      RangeCheck check = RangeCheck::Of(intent.ops[i]);
      const WallMs expiry = DECREE_BUG(RANGE_KEY_EXPIRES) ? 0 : intent.found[i].head.expires_at_ms;
      ranges_.push_back({{check.span, std::move(check.range)}, {false, expiry, {id}}});
      continue;
    }
    const bool writes = Writes(intent.ops[i].kind);
    if (!writes && DECREE_BUG(READ_LOCK_NOT_TAKEN)) continue;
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
  std::erase_if(ranges_, [id](const RangeLock& range) { return range.lock.holders.front() == id; });
  for (const BatchOp& op : entry.mapped().ops) {
    if (IsRange(op.kind)) continue;
    const auto lock = locks_.find(op.key);
    if (lock == locks_.end()) continue;  // an earlier operation had the same key
    std::erase(lock->second.holders, id);
    if (lock->second.holders.empty()) locks_.erase(lock);
  }
  bytes_ -= IntentBytes(entry.mapped());
  DECREE_CHECK(!intents_.empty() || (locks_.empty() && ranges_.empty() && bytes_ == 0));
  return std::move(entry.mapped());
}

const Intent* LockTable::Find(AttemptId id) const {
  const auto found = intents_.find(id);
  return found == intents_.end() ? nullptr : &found->second;
}

// Keys that had expired before a range was locked are no part of it, and may be purged.
bool LockTable::DelaysExpiry(std::string_view key, WallMs expires_at_ms) const {
  return IsLocked(key) || std::ranges::any_of(ranges_, [&](const RangeLock& range) {
           return range.lock.Blocks(false, expires_at_ms) && range.check.Covers(key);
         });
}

bool LockTable::Blocks(std::string_view key, bool writes, WallMs now) const {
  const auto lock = locks_.find(key);
  if (lock != locks_.end() && lock->second.Blocks(writes, now)) return true;
  return std::ranges::any_of(ranges_, [&](const RangeLock& range) {
    return range.lock.Blocks(writes, now) && range.check.Covers(key);
  });
}

bool LockTable::Blocks(const std::vector<BatchOpView>& ops, WallMs now) const {
  return !empty() && std::ranges::any_of(ops, [&](const BatchOpView& op) {
    if (!IsRange(op.kind)) return Blocks(op.key, Writes(op.kind), now);
    if (DECREE_BUG(RANGE_IGNORES_INTENTS)) return false;
    return !Blockers({.ranges = {RangeCheck::Of(op).range}}, now).empty();
  });
}

bool LockTable::Blocks(const CommandView& command, WallMs now) const {
  if (empty()) return false;
  return WritesOwnKey(command) ? Blocks(command.key, true, now) : Blocks(command.ops, now);
}

std::vector<const Intent*> LockTable::Blockers(const AccessSet& access, WallMs now) const {
  std::set<AttemptId> holders;
  const auto add = [&](const Lock& lock, bool writes) {
    if (lock.Blocks(writes, now)) holders.insert(lock.holders.begin(), lock.holders.end());
  };
  for (const AccessSet::Key& key : access.keys) {
    if (const auto lock = locks_.find(key.key); lock != locks_.end()) add(lock->second, key.writes);
    for (const RangeLock& held : ranges_) {
      if (held.check.Covers(key.key)) add(held.lock, key.writes);
    }
  }
  for (const ScanRange& range : access.ranges) {
    auto lock = locks_.lower_bound(range.lowest());
    for (; lock != locks_.end() && range.Contains(lock->first); ++lock) add(lock->second, false);
    for (const RangeLock& held : ranges_) {
      if (held.check.range.Overlaps(range)) add(held.lock, false);
    }
  }
  std::vector<const Intent*> blockers;
  blockers.reserve(holders.size());
  for (const AttemptId& id : holders) blockers.push_back(&intents_.at(id));
  return blockers;
}

}  // namespace decree::txn
