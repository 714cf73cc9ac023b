// The intents of one shard, and the locks that they hold. An intent locks each key that it writes
// exclusively, and shares the lock of each key or range that it only reads or checks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "kv/api/transaction.h"
#include "kv/txn/batch.h"

namespace decree::txn {

// A participant's part of an attempt, from its Prepare to its Resolve. Locked rows do not change,
// so `found` stays true.
struct Intent {
  Attempt attempt;
  LogPosition position;
  WallMs prepared_at_ms = 0;
  std::uint64_t keep_ms = 0;
  std::vector<BatchOp> ops;
  std::vector<KeyState> found;
  CommandResult answer;
  bool IsOverdue(WallMs now) const {
    return now > prepared_at_ms && now - prepared_at_ms > attempt.lifetime_ms;
  }
  DECREE_FIELDS(attempt, position, prepared_at_ms, keep_ms, ops, found, answer)
};

// Everything that one request reads or writes.
struct AccessSet {
  struct Key {
    std::string key;
    bool writes = false;
  };
  std::vector<Key> keys;
  std::vector<ScanRange> ranges;  // only read
};
AccessSet AccessSetOf(const std::vector<BatchOpView>& ops);
AccessSet AccessSetOf(const CommandView& command);

class LockTable {
 public:
  void Add(Intent intent);
  Intent Remove(AttemptId id);  // it must exist
  const Intent* Find(AttemptId id) const;

  bool IsLocked(std::string_view key) const { return locks_.contains(key); }
  // Whether the row of a key with this expiry time has to stay although that has passed.
  bool DelaysExpiry(std::string_view key, WallMs expires_at_ms) const;
  // Whether an access at replicated time `now` must wait (T6). A locked key expires only when it is
  // released, so once it is overdue even a shared lock makes readers wait (T9).
  bool Blocks(std::string_view key, bool writes, WallMs now) const;
  bool Blocks(const std::vector<BatchOpView>& ops, WallMs now) const;
  bool Blocks(const CommandView& command, WallMs now) const;
  // The intents that the access must wait for, each once.
  std::vector<const Intent*> Blockers(const AccessSet& access, WallMs now) const;

  bool empty() const { return intents_.empty(); }
  const std::map<AttemptId, Intent>& intents() const { return intents_; }
  std::size_t bytes() const { return bytes_; }  // the same on every replica

 private:
  struct Lock {
    bool exclusive = false;
    WallMs expires_at_ms = 0;  // of the key
    std::vector<AttemptId> holders;
    bool Blocks(bool writes, WallMs now) const {
      return exclusive || writes || (expires_at_ms != 0 && expires_at_ms <= now);
    }
  };
  // It has one holder. Its expiry time is the first one within the range.
  struct RangeLock {
    RangeCheck check;  // without digests
    Lock lock;
  };

  std::vector<RangeLock> ranges_;
  std::map<AttemptId, Intent> intents_;
  std::map<std::string, Lock, std::less<>> locks_;
  std::size_t bytes_ = 0;
};

}  // namespace decree::txn
